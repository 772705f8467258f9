//! Branch protection, which shows all of the repository's rules for a branch and changes the one of its name.

mod input;
mod model;
mod parts;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use domain::Repository;
use frontend_core::AppState;
use frontend_core::permission::{Administer, Repo};
use git_store::View;
use github_core::{Context, Error, Patch, Result, Routes, no_content, ok};
use review_protection::BranchEditor;
use review_pulls::Pulls;

pub use model::requires_reviews;
pub(crate) use model::summary;

use crate::branches::{branch_url, find_tip};
use crate::request::{Param, missing};

const PATH: &str = "/repos/{owner}/{repo}/branches/{*branch}/protection";

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get(PATH, show)
        .put(PATH, replace)
        .delete(PATH, delete)
        .merge(parts::routes())
}

/// The rule of the branch in a request's path, which may not exist yet. It requires an administrator.
struct Rule {
    cx: Context,
    pulls: Pulls,
    repo: Repository,
    url: String,
    editor: BranchEditor,
}

impl Rule {
    #[boxed::future]
    async fn load(parts: &mut Parts, state: &Arc<AppState>) -> Result<Box<Self>> {
        let repo = Repo::<Administer>::from_request_parts(parts, state).await?;
        let Ok(cx) = Context::from_request_parts(parts, state).await;
        let Param(branch) = Param::from_request_parts(parts, state).await?;
        find_tip(&View::open(&state.git, &repo).await?, &branch)?;
        Ok(Box::new(Self {
            editor: BranchEditor::load(
                state,
                parts.extensions.get().unwrap_or(&domain::Viewer::Anonymous),
                &repo,
                &branch,
            )
            .await?,
            pulls: parts
                .extensions
                .get()
                .cloned()
                .ok_or_else(Error::not_found)?,
            url: format!("{}/protection", branch_url(&cx, &repo, &branch)),
            repo: repo.into_inner(),
            cx,
        }))
    }
}

/// Extracts the rule of any branch.
struct AnyBranch(Box<Rule>);

impl FromRequestParts<Arc<AppState>> for AnyBranch {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        Rule::load(parts, state).await.map(Self)
    }
}

/// Extracts the rule of a protected branch.
struct Protected(Box<Rule>);

impl FromRequestParts<Arc<AppState>> for Protected {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let rule = Rule::load(parts, state).await?;
        rule.editor
            .is_protected()
            .then_some(Self(rule))
            .ok_or_else(|| missing("Branch not protected"))
    }
}

async fn show(Protected(rule): Protected) -> Result {
    Ok(ok(&rule.model().await?))
}

async fn replace(
    AnyBranch(mut rule): AnyBranch,
    Patch(body, nulls): Patch<input::Protection>,
) -> Result {
    body.check_complete(&nulls)?;
    body.apply(&mut rule.editor).await?;
    rule.editor.save().await?;
    Ok(ok(&rule.model().await?))
}

async fn delete(Protected(rule): Protected) -> Result {
    rule.editor.delete().await?;
    Ok(no_content())
}

/// Applies settings in the form of the REST API to a rule, without saving it.
#[boxed::future]
pub async fn apply_protection(
    editor: &mut BranchEditor,
    settings: &serde_json::Value,
) -> Result<()> {
    let settings: input::Protection =
        frontend_core::api::json::parse(settings.to_string().as_bytes())?;
    settings.apply(editor).await
}
