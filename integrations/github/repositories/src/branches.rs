//! Branches and tags.

use axum::Extension;
use domain::Repository;
use domain::protection::BranchProtection;
use frontend_content::tags_newest_first;
use frontend_core::Committer;
use frontend_core::permission::{Read, Repo, Write};
use git_id::{ObjectId, RefName};
use git_store::View;
use github_core::{Body, Context, NodeId, Paging, Query, Result, Routes, created, encode_path, ok};
use github_models::commit::{Commit, ObjectLink};
use review_merge::rename_branch;
use review_protection::Protection;
use review_pulls::Pulls;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::commits::no_commit;
use crate::protection::summary;
use crate::request::{Param, find_commit, missing};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/branches", list)
        .get("/repos/{owner}/{repo}/branches/{*branch}", show)
        .post("/repos/{owner}/{repo}/branches/{*branch}/rename", rename)
        .get(
            "/repos/{owner}/{repo}/commits/{commit_sha}/branches-where-head",
            where_head,
        )
        .get("/repos/{owner}/{repo}/tags", tags)
}

/// A branch with its tip and its rules.
struct Branch<'a> {
    name: &'a str,
    tip: ObjectId,
    rules: Option<BranchProtection>,
}

impl<'a> Branch<'a> {
    async fn load(
        cx: &Context,
        repo: &Repository,
        tips: Vec<(&'a str, ObjectId)>,
    ) -> Result<Vec<Self>> {
        let names = Vec::from_iter(tips.iter().map(|(name, _)| *name));
        let rules = cx
            .state
            .forge
            .protected_branches
            .describe(&cx.viewer, repo, &names)
            .await?;
        Ok(tips
            .into_iter()
            .zip(rules)
            .map(|((name, tip), rules)| Self { name, tip, rules })
            .collect())
    }

    fn model(&self, cx: &Context, repo: &Repository) -> Value {
        json!({
            "name": self.name,
            "commit": ObjectLink::new(cx, repo, "commits", &self.tip),
            "protected": self.rules.is_some(),
            "protection": summary(self.rules.as_ref()),
            "protection_url": format!("{}/protection", branch_url(cx, repo, self.name)),
        })
    }
}

pub(crate) fn branch_url(cx: &Context, repo: &Repository, name: &str) -> String {
    cx.urls
        .repo_api(repo, format!("/branches/{}", encode_path(name)))
}

/// Returns the tip of a branch, or fails with 404.
pub(crate) fn find_tip(view: &View, name: &str) -> Result<ObjectId> {
    let entry = RefName::branch(name)
        .ok()
        .and_then(|name| view.refs().get(&name));
    Ok(entry.ok_or_else(|| missing("Branch not found"))?.id)
}

fn tips(view: &View) -> Vec<(&str, ObjectId)> {
    let refs = view.refs().beginning_with("refs/heads/").iter();
    refs.filter_map(|entry| Some((entry.name.as_branch()?, entry.id)))
        .collect()
}

#[derive(Deserialize)]
struct BranchQuery {
    protected: Option<bool>,
}

async fn list(
    cx: Context,
    repo: Repo<Read>,
    Query(query): Query<BranchQuery>,
    paging: Paging,
) -> Result {
    let view = View::open(&cx.state.git, &repo).await?;
    let (page, total) = if let Some(is_protected) = query.protected {
        let mut all = Branch::load(&cx, &repo, tips(&view)).await?;
        all.retain(|branch| branch.rules.is_some() == is_protected);
        paging.cut(all)
    } else {
        let (page, total) = paging.cut(tips(&view));
        (Branch::load(&cx, &repo, page).await?, total)
    };
    Ok(paging.respond(
        &Vec::from_iter(page.iter().map(|it| it.model(&cx, &repo))),
        total,
    ))
}

async fn where_head(cx: Context, repo: Repo<Read>, Param(name): Param) -> Result {
    let view = View::open(&cx.state.git, &repo).await?;
    let commit = find_commit(&view, &name)
        .await?
        .ok_or_else(|| no_commit(&name))?
        .tip;
    let mut tips = tips(&view);
    tips.retain(|(_, tip)| *tip == commit);
    let branches = Branch::load(&cx, &repo, tips).await?;
    Ok(ok(&Vec::from_iter(
        branches.iter().map(|it| it.model(&cx, &repo)),
    )))
}

#[boxed::future]
async fn detailed(cx: &Context, repo: &Repository, name: &str) -> Result<Value> {
    let view = View::open(&cx.state.git, repo).await?;
    let tip = find_tip(&view, name)?;
    let commit = Commit::load(cx, repo, &view, vec![tip]).await?.pop();
    let mut model = Branch::load(cx, repo, vec![(name, tip)]).await?[0].model(cx, repo);
    model["commit"] = json!(commit);
    model["_links"] =
        json!({ "self": branch_url(cx, repo, name), "html": cx.urls.tree_html(repo, name, "") });
    Ok(model)
}

async fn show(cx: Context, repo: Repo<Read>, Param(name): Param) -> Result {
    // Workflows pass `github.ref`.
    let name = name.strip_prefix("refs/heads/").unwrap_or(&name);
    Ok(ok(&detailed(&cx, &repo, name).await?))
}

#[derive(Deserialize)]
struct Rename {
    new_name: String,
}

async fn rename(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Param(name): Param,
    Extension(pulls): Extension<Pulls>,
    Extension(protection): Extension<Protection>,
    Body(body): Body<Rename>,
) -> Result {
    rename_branch(
        &pulls,
        &protection,
        &committer,
        &repo,
        name,
        body.new_name.clone(),
    )
    .await?;
    Ok(created(&detailed(&cx, &repo, &body.new_name).await?))
}

#[derive(Serialize)]
struct Tag<'a> {
    name: &'a str,
    node_id: NodeId,
    commit: ObjectLink,
    zipball_url: String,
    tarball_url: String,
}

async fn tags(cx: Context, repo: Repo<Read>, paging: Paging) -> Result {
    let view = View::open(&cx.state.git, &repo).await?;
    let (page, total) = paging.cut(tags_newest_first(&view).await?);
    let models = page.iter().map(|tag| {
        let encoded = encode_path(tag.name.as_str());
        Tag {
            name: tag.name.as_tag().unwrap_or_default(),
            node_id: NodeId::Ref(repo.key, tag.name.to_string()),
            commit: ObjectLink::new(&cx, &repo, "commits", &tag.peeled.unwrap_or(tag.id)),
            zipball_url: cx.urls.repo_api(&repo, format!("/zipball/{encoded}")),
            tarball_url: cx.urls.repo_api(&repo, format!("/tarball/{encoded}")),
        }
    });
    Ok(paging.respond(&Vec::from_iter(models), total))
}
