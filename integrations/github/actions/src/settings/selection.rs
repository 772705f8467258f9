//! The repositories that are selected for an organisation's secret or variable.

use axum::Extension;
use axum::extract::Path;
use ci_engine::VariableKind;
use ci_management::Selection;
use domain::RepositoryKey;
use domain::tokens::{Category, Level};
use frontend_core::api::lookup::signed_in;
use github_core::models::Repository;
use github_core::{Body, Context, Paging, Result, Routes, no_content};
use serde::Deserialize;

use super::variables::Kind;
use super::{Administer, ORGANIZATION};

pub(super) fn routes() -> Routes {
    let of_kind = |kind: VariableKind, name: &str| {
        let all = format!("{ORGANIZATION}/{}s/{name}/repositories", kind.as_str());
        let one = format!("{all}/{{repository_id}}");
        Routes::new()
            .get(&all, list)
            .put(&all, replace)
            .put(&one, add)
            .delete(&one, remove)
            .with(kind)
    };
    of_kind(VariableKind::Secret, "{secret_name}").merge(of_kind(VariableKind::Variable, "{name}"))
}

#[derive(Deserialize)]
struct Replacement {
    selected_repository_ids: Vec<i64>,
}

#[derive(Deserialize)]
struct RepositoryPath {
    repository_id: RepositoryKey,
}

async fn list(
    Administer(settings): Administer,
    Extension(kind): Kind,
    cx: Context,
    paging: Paging,
) -> Result {
    signed_in(&cx.viewer, Level::Read, Category::Repository)?;
    let variable = settings.variable(kind).await?;
    let (keys, total) = paging.cut(settings.selected_repositories(&variable).await?);
    let repositories = cx
        .state
        .forge
        .repositories
        .visible(&cx.viewer, &keys)
        .await?;
    let models = Repository::load_all(&cx, &repositories).await?;
    Ok(paging.respond_counted("repositories", &models, total))
}

async fn replace(
    Administer(settings): Administer,
    Extension(kind): Kind,
    Body(body): Body<Replacement>,
) -> Result {
    let keys = body.selected_repository_ids.into_iter().map(RepositoryKey);
    let change = Selection::Replace(keys.collect());
    settings.change_selection(kind, change).await?;
    Ok(no_content())
}

async fn add(
    Administer(settings): Administer,
    Extension(kind): Kind,
    Path(path): Path<RepositoryPath>,
) -> Result {
    let change = Selection::Add(path.repository_id);
    settings.change_selection(kind, change).await?;
    Ok(no_content())
}

async fn remove(
    Administer(settings): Administer,
    Extension(kind): Kind,
    Path(path): Path<RepositoryPath>,
) -> Result {
    let change = Selection::Remove(path.repository_id);
    settings.change_selection(kind, change).await?;
    Ok(no_content())
}
