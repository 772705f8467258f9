//! Following.

use axum::extract::Path;
use axum::response::Response;
use domain::tokens::Level;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use http::StatusCode;

use crate::api::call::{Call, found_if};

/// Lists the signed-in user's followers.
#[utoipa::path(
    get,
    path = "/user/followers",
    tag = "user",
    operation_id = "userCurrentListFollowers",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn own_followers(call: Call, paging: Paging) -> Result<Response, ApiError> {
    let id = call.follower(Level::Read)?.id;
    let page = call.social.followers(&call.viewer, id, paging.slice());
    Ok(call.users(&page.await?, &paging))
}

/// Lists an account's followers.
#[utoipa::path(
    get,
    path = "/users/{name}/followers",
    tag = "user",
    operation_id = "userListFollowers",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn followers(
    call: Call,
    paging: Paging,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let id = call.account(&name).await?.id;
    let page = call.social.followers(&call.viewer, id, paging.slice());
    Ok(call.users(&page.await?, &paging))
}

/// Lists the accounts that the signed-in user follows.
#[utoipa::path(
    get,
    path = "/user/following",
    tag = "user",
    operation_id = "userCurrentListFollowing",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn own_following(call: Call, paging: Paging) -> Result<Response, ApiError> {
    let id = call.follower(Level::Read)?.id;
    let page = call.social.following(&call.viewer, id, paging.slice());
    Ok(call.users(&page.await?, &paging))
}

/// Lists the accounts that a user follows.
#[utoipa::path(
    get,
    path = "/users/{name}/following",
    tag = "user",
    operation_id = "userListFollowing",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn following(
    call: Call,
    paging: Paging,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let id = call.account(&name).await?.id;
    let page = call.social.following(&call.viewer, id, paging.slice());
    Ok(call.users(&page.await?, &paging))
}

/// Checks whether a user follows an account.
#[utoipa::path(
    get,
    path = "/users/{name}/following/{target}",
    tag = "user",
    operation_id = "userCheckFollowing",
    params(("name" = String, Path, description = "The user name"), ("target" = String, Path, description = "The name of the followed account")),
    responses((status = 204)),
)]
pub(super) async fn check(
    call: Call,
    Path((name, target)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    let (user, target) = (call.account(&name).await?, call.account(&target).await?);
    found_if(call.social.is_following(user.id, target.id).await?)
}

/// Checks whether the signed-in user follows an account.
#[utoipa::path(
    get,
    path = "/user/following/{name}",
    tag = "user",
    operation_id = "userCurrentCheckFollowing",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 204)),
)]
pub(super) async fn check_own(
    call: Call,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    let (user, target) = (call.follower(Level::Read)?, call.account(&name).await?);
    found_if(call.social.is_following(user.id, target.id).await?)
}

/// Follows a user or an organization.
#[utoipa::path(
    put,
    path = "/user/following/{name}",
    tag = "user",
    operation_id = "userCurrentPutFollow",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 204)),
)]
pub(super) async fn follow(call: Call, Path(name): Path<String>) -> Result<StatusCode, ApiError> {
    let (user, target) = (call.follower(Level::Write)?, call.account(&name).await?);
    call.social.set_following(user.id, target.id, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Stops following an account.
#[utoipa::path(
    delete,
    path = "/user/following/{name}",
    tag = "user",
    operation_id = "userCurrentDeleteFollow",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 204)),
)]
pub(super) async fn unfollow(call: Call, Path(name): Path<String>) -> Result<StatusCode, ApiError> {
    let (user, target) = (call.follower(Level::Write)?, call.account(&name).await?);
    call.social.set_following(user.id, target.id, false).await?;
    Ok(StatusCode::NO_CONTENT)
}
