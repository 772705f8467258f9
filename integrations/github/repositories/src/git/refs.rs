//! Reading, creating, moving and deleting refs.

use axum::http::StatusCode;
use domain::{Repository, Unit};
use frontend_core::Committer;
use frontend_core::permission::{Read, Repo, Write};
use frontend_git_data::{GitData, GitDataError};
use git_id::{ObjectId, RefName};
use git_pack::Kind;
use git_store::{RefUpdate, View};
use github_core::{
    Body, Context, Error, NodeId, Paging, Query, Result, Routes, created, encode_path, no_content,
    ok,
};
use serde::{Deserialize, Serialize};

use super::Target;
use crate::limits::MAX_UNPAGED_REFS;
use crate::request::{OptionalPaging, Param, object_id, open_nonempty};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/git/ref/{*ref}", show)
        .get("/repos/{owner}/{repo}/git/matching-refs/{*ref?}", matching)
        .get("/repos/{owner}/{repo}/git/refs", show_or_list)
        .get("/repos/{owner}/{repo}/git/refs/{*ref}", show_or_list)
        .post("/repos/{owner}/{repo}/git/refs", create)
        .patch("/repos/{owner}/{repo}/git/refs/{*ref}", update)
        .delete("/repos/{owner}/{repo}/git/refs/{*ref}", delete)
}

#[derive(Serialize)]
struct GitRef {
    r#ref: String,
    node_id: NodeId,
    url: String,
    object: Target,
}

#[derive(Deserialize)]
struct NewRef {
    r#ref: String,
    sha: String,
}

#[derive(Deserialize)]
struct RefChange {
    sha: String,
    #[serde(default)]
    force: bool,
}

type Entry = (RefName, ObjectId);

/// Completes a name from a path. Clients send it with and without `refs/`.
fn full_name(name: &str) -> String {
    format!("refs/{}", name.strip_prefix("refs/").unwrap_or(name))
}

fn find(view: &View, name: &str) -> Option<Entry> {
    let entry = view.refs().get(&RefName::new(&full_name(name)).ok()?)?;
    Some((entry.name.clone(), entry.id))
}

#[boxed::future]
async fn models(
    cx: &Context,
    repo: &Repository,
    view: &View,
    refs: Vec<Entry>,
) -> Result<Vec<GitRef>> {
    let ids = Vec::from_iter(refs.iter().map(|(_, id)| *id));
    let kinds: Vec<Kind> = if refs.iter().all(|(name, _)| name.as_branch().is_some()) {
        vec![Kind::Commit; ids.len()]
    } else {
        let read = view.read(move |objects| {
            let kind = |id| {
                Ok(objects
                    .header(id)?
                    .map_or(Kind::Commit, |header| header.kind))
            };
            ids.iter().map(kind).collect()
        });
        read.await?
    };
    let model = |((name, id), kind): (Entry, Kind)| GitRef {
        r#ref: name.to_string(),
        node_id: NodeId::Ref(repo.key, name.to_string()),
        url: cx
            .urls
            .repo_api(repo, format!("/git/{}", encode_path(name.as_str()))),
        object: Target::new(cx, repo, kind, &id),
    };
    Ok(refs.into_iter().zip(kinds).map(model).collect())
}

async fn list(
    cx: &Context,
    repo: &Repository,
    view: &View,
    prefix: &str,
    paging: Option<Paging>,
) -> Result {
    let found = view.refs().beginning_with(&full_name(prefix));
    let (page, total) = match &paging {
        Some(paging) => paging.cut(Vec::from_iter(found)),
        None if found.len() <= MAX_UNPAGED_REFS => (Vec::from_iter(found), 0),
        None => {
            return Err(Error::unprocessable(
                "too many refs match; page through them with per_page",
            ));
        }
    };
    let refs = page.iter().map(|it| (it.name.clone(), it.id)).collect();
    let models = models(cx, repo, view, refs).await?;
    Ok(paging.map_or_else(|| ok(&models), |paging| paging.respond(&models, total)))
}

async fn show(cx: Context, repo: Repo<Read>, Param(name): Param) -> Result {
    let view = open_nonempty(&cx, &repo).await?;
    let entry = find(&view, &name).ok_or_else(Error::not_found)?;
    Ok(ok(&models(&cx, &repo, &view, vec![entry]).await?.pop()))
}

async fn matching(
    cx: Context,
    repo: Repo<Read>,
    Param(prefix): Param,
    Query(query): Query<OptionalPaging>,
    paging: Paging,
) -> Result {
    let view = open_nonempty(&cx, &repo).await?;
    list(
        &cx,
        &repo,
        &view,
        &prefix,
        query.is_requested().then_some(paging),
    )
    .await
}

/// GitHub no longer describes this route, but `gh` and PyGithub use it, and it is every ref's `url`.
async fn show_or_list(
    cx: Context,
    repo: Repo<Read>,
    Param(name): Param,
    Query(query): Query<OptionalPaging>,
    paging: Paging,
) -> Result {
    let view = open_nonempty(&cx, &repo).await?;
    if let Some(entry) = find(&view, &name) {
        return Ok(ok(&models(&cx, &repo, &view, vec![entry]).await?.pop()));
    }
    if view.refs().beginning_with(&full_name(&name)).is_empty() {
        return Err(Error::not_found());
    }
    list(
        &cx,
        &repo,
        &view,
        &name,
        query.is_requested().then_some(paging),
    )
    .await
}

async fn create(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Body(body): Body<NewRef>,
) -> Result {
    let target = object_id("Reference", "sha", &body.sha)?;
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let result = GitData::new(&cx.state)
        .create_ref(&writer, &body.r#ref, target)
        .await;
    Ok(created(
        &describe(&cx, &writer.repository, result.map_err(refusal)?).await?,
    ))
}

async fn update(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Param(name): Param,
    Body(body): Body<RefChange>,
) -> Result {
    let (name, target) = (full_name(&name), object_id("Reference", "sha", &body.sha)?);
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let result = GitData::new(&cx.state)
        .update_ref(&writer, &name, target, body.force)
        .await;
    Ok(ok(&describe(
        &cx,
        &writer.repository,
        result.map_err(refusal)?,
    )
    .await?))
}

async fn delete(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Param(name): Param,
) -> Result {
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let result = GitData::new(&cx.state)
        .delete_ref(&writer, &full_name(&name))
        .await;
    result.map_err(refusal)?;
    Ok(no_content())
}

async fn describe(cx: &Context, repo: &Repository, update: RefUpdate) -> Result<Option<GitRef>> {
    let view = View::open(&cx.state.git, repo).await?;
    let refs = Vec::from_iter(update.new.map(|id| (update.name, id)));
    Ok(models(cx, repo, &view, refs).await?.pop())
}

/// Reports every refusal, also that of a push check, as 422 with its own text as the message.
fn refusal(error: GitDataError) -> Error {
    let error = Error::from(error);
    match error.status() {
        StatusCode::FORBIDDEN | StatusCode::UNPROCESSABLE_ENTITY => {
            Error::unprocessable(error.to_string())
        }
        _ => error,
    }
}
