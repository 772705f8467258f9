//! Who follows whom.

use axum::extract::Path;
use domain::AccountId;
use domain::permissions::{authorize_account_permission, authorize_browsing};
use domain::tokens::{Category, Level, TokenPermission};
use github_core::{Context, Error, Paging, Result, Routes, no_content};
use http::{Method, Uri};
use serde::Deserialize;

use crate::shared::respond_with_users;

pub(crate) fn routes() -> Routes {
    let own = "/user/following/{username}";
    Routes::new()
        .get("/user/followers", list)
        .get("/user/following", list)
        .get("/users/{username}/followers", list)
        .get("/users/{username}/following", list)
        .get("/users/{username}/following/{target_user}", check)
        .get(own, check)
        .put(own, set)
        .delete(own, set)
}

#[derive(Deserialize)]
struct Names {
    username: Option<String>,
    target_user: Option<String>,
}

/// Finds the named account, or else the caller's own.
async fn account(cx: &Context, name: Option<String>, level: Level) -> Result<AccountId> {
    let Some(name) = name else {
        Error::require(authorize_account_permission(
            &cx.viewer,
            level,
            TokenPermission::Followers,
        ))?;
        return Ok(cx.user()?.id);
    };
    Error::require(authorize_browsing(&cx.viewer, Category::User))?;
    Ok(cx
        .state
        .forge
        .organizations
        .namespace(&cx.viewer, &name)
        .await?
        .ok_or_else(Error::not_found)?
        .owner
        .id)
}

async fn list(cx: Context, uri: Uri, Path(names): Path<Names>, paging: Paging) -> Result {
    let (social, id) = (
        cx.state.forge.social(),
        account(&cx, names.username, Level::Read).await?,
    );
    let page = match uri.path().ends_with("/followers") {
        true => social.followers(&cx.viewer, id, paging.slice()).await?,
        false => social.following(&cx.viewer, id, paging.slice()).await?,
    };
    Ok(respond_with_users(&cx, &page, &paging))
}

async fn check(cx: Context, Path(mut names): Path<Names>) -> Result {
    let target = names.target_user.or_else(|| names.username.take());
    let (user, target) = (
        account(&cx, names.username, Level::Read).await?,
        account(&cx, target, Level::Read).await?,
    );
    cx.state
        .forge
        .social()
        .is_following(user, target)
        .await?
        .then(no_content)
        .ok_or_else(Error::not_found)
}

async fn set(cx: Context, method: Method, Path(names): Path<Names>) -> Result {
    let (user, target) = (
        account(&cx, None, Level::Write).await?,
        account(&cx, names.username, Level::Read).await?,
    );
    cx.state
        .forge
        .social()
        .set_following(user, target, method == Method::PUT)
        .await?;
    Ok(no_content())
}
