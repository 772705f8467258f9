//! Deploy keys.

use axum::http::StatusCode;
use domain::keys::{Key, NewKey};
use domain::{KeyId, Repository};
use frontend_core::permission::{Administer, Repo};
use frontend_repositories::{add_deploy_key, deploy_key_owner};
use github_core::{Body, Context, Error, Paging, Result, Routes, Time, created, no_content, ok};
use serde::{Deserialize, Serialize};

use crate::request::Param;

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/keys", list)
        .post("/repos/{owner}/{repo}/keys", add)
        .get("/repos/{owner}/{repo}/keys/{key_id}", show)
        .delete("/repos/{owner}/{repo}/keys/{key_id}", remove)
}

#[derive(Serialize)]
struct DeployKey {
    id: i64,
    url: String,
    title: String,
    key: String,
    read_only: bool,
    verified: bool,
    /// False while it is paused because the user who added it lost access.
    enabled: bool,
    created_at: Time,
    last_used: Option<Time>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct NewDeployKey {
    title: String,
    key: String,
    read_only: bool,
}

async fn models(cx: &Context, repo: &Repository, keys: Vec<Key>) -> Result<Vec<DeployKey>> {
    let ids = Vec::from_iter(keys.iter().map(|key| key.id.0));
    let pauses = cx.state.forge.automations.pauses(&ids).await?;
    let model = |key: Key| DeployKey {
        id: key.id.0,
        url: cx.urls.repo_api(repo, format!("/keys/{}", key.id.0)),
        title: key.title,
        key: key.content,
        read_only: key.read_only,
        verified: true,
        enabled: !pauses.contains_key(&key.id.0),
        created_at: key.created.into(),
        last_used: key.last_used.map(Time::from),
    };
    Ok(keys.into_iter().map(model).collect())
}

fn key_id(text: &str) -> Result<KeyId> {
    text.parse().map(KeyId).map_err(|_| Error::not_found())
}

async fn list(cx: Context, repo: Repo<Administer>, paging: Paging) -> Result {
    let owner = deploy_key_owner(&repo, &cx.viewer)?;
    let page = cx.state.forge.keys.list(owner, paging.slice()).await?;
    Ok(paging.respond(&models(&cx, &repo, page.items).await?, page.total))
}

async fn show(cx: Context, repo: Repo<Administer>, Param(id): Param) -> Result {
    let owner = deploy_key_owner(&repo, &cx.viewer)?;
    let key = cx
        .state
        .forge
        .keys
        .get(owner, key_id(&id)?)
        .await?
        .ok_or_else(Error::not_found)?;
    Ok(ok(&models(&cx, &repo, vec![key]).await?.pop()))
}

async fn add(cx: Context, repo: Repo<Administer>, Body(body): Body<NewDeployKey>) -> Result {
    let new = NewKey {
        title: &body.title,
        text: &body.key,
        read_only: body.read_only,
    };
    let key = match add_deploy_key(&cx.state, &cx.viewer, &repo, new).await {
        Err(error) if error.status() == StatusCode::CONFLICT => {
            return Err(Error::custom("PublicKey", error.message()));
        }
        result => result?,
    };
    Ok(created(&models(&cx, &repo, vec![key]).await?.pop()))
}

async fn remove(cx: Context, repo: Repo<Administer>, Param(id): Param) -> Result {
    let owner = deploy_key_owner(&repo, &cx.viewer)?;
    cx.state.forge.keys.remove(owner, key_id(&id)?).await?;
    Ok(no_content())
}
