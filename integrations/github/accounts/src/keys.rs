//! The SSH keys of users.

use axum::extract::Path;
use domain::KeyId;
use domain::keys::{AddKeyError, Key, KeyOwner, NewKey};
use domain::tokens::Level;
use frontend_accounts::{authorize_new_key, profile_reader};
use frontend_core::api::lookup::{self};
use github_core::{Body, Context, Error, Paging, Result, Routes, Time, created, no_content, ok};
use serde::{Deserialize, Serialize};
use serde_json::json;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/user/keys", list_own)
        .post("/user/keys", add)
        .get("/user/keys/{key_id}", show)
        .delete("/user/keys/{key_id}", remove)
        .get("/users/{username}/keys", list_public)
}

#[derive(Serialize)]
struct OwnKey {
    id: i64,
    key: String,
    url: String,
    title: String,
    verified: bool,
    read_only: bool,
    created_at: Time,
    last_used: Option<Time>,
}

impl OwnKey {
    fn new(cx: &Context, key: Key) -> Self {
        Self {
            id: key.id.0,
            key: key.content,
            url: cx.urls.api(format_args!("/user/keys/{}", key.id)),
            title: key.title,
            // On GitHub, an unverified key is one that cannot be used.
            verified: true,
            read_only: key.read_only,
            created_at: key.created.into(),
            last_used: key.last_used.map(Time::from),
        }
    }
}

fn own_account(cx: &Context, level: Level) -> Result<KeyOwner> {
    Ok(KeyOwner::Account(
        frontend_accounts::key_holder(&cx.viewer, level)?.id,
    ))
}

async fn list_own(cx: Context, paging: Paging) -> Result {
    let owner = own_account(&cx, Level::Read)?;
    let page = cx.state.forge.keys.list(owner, paging.slice()).await?;
    let keys = page.items.into_iter().map(|key| OwnKey::new(&cx, key));
    Ok(paging.respond(&keys.collect::<Vec<_>>(), page.total))
}

async fn list_public(cx: Context, Path(name): Path<String>, paging: Paging) -> Result {
    let user = lookup::user(&cx.state, profile_reader(&cx.viewer), &name).await?;
    let owner = KeyOwner::Account(user.id);
    let page = cx.state.forge.keys.list(owner, paging.slice()).await?;
    let keys = page
        .items
        .iter()
        .map(|key| json!({ "id": key.id.0, "key": key.content }));
    Ok(paging.respond(&keys.collect::<Vec<_>>(), page.total))
}

async fn show(cx: Context, Path(id): Path<i64>) -> Result {
    let owner = own_account(&cx, Level::Read)?;
    let key = cx.state.forge.keys.get(owner, KeyId(id)).await?;
    Ok(ok(&OwnKey::new(&cx, key.ok_or_else(Error::not_found)?)))
}

#[derive(Deserialize)]
struct KeyBody {
    #[serde(default)]
    title: String,
    key: String,
}

async fn add(cx: Context, Body(body): Body<KeyBody>) -> Result {
    let owner = own_account(&cx, Level::Write)?;
    authorize_new_key(&cx.viewer)?;
    let new = NewKey {
        title: &body.title,
        text: &body.key,
        read_only: false,
    };
    match cx.state.forge.keys.add(owner, new).await {
        Err(AddKeyError::InUse) => Err(Error::custom("PublicKey", "key is already in use")),
        added => Ok(created(&OwnKey::new(&cx, added?))),
    }
}

async fn remove(cx: Context, Path(id): Path<i64>) -> Result {
    let owner = own_account(&cx, Level::Write)?;
    cx.state.forge.keys.remove(owner, KeyId(id)).await?;
    Ok(no_content())
}
