//! The users that an account has blocked.

use axum::extract::Path;
use axum::response::Response;
use domain::AccountId;
use domain::accounts::Owner;
use domain::permissions::{Reason, privileged_user};
use domain::social::BlockedUser;
use domain::tokens::Level;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, Query, lookup};
use frontend_core::permission::{Org, Owners};
use http::StatusCode;
use serde::Deserialize;

use crate::api::call::{Call, found_if};

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct BlockQuery {
    /// A private note on the reason.
    note: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct BlockPath {
    username: String,
}

impl Call {
    /// Returns the signed-in user. Blocks are private, so a `public-only` token is refused.
    fn blocker(&self, level: Level) -> Result<Owner, ApiError> {
        self.user(level)?;
        let user = privileged_user(&self.viewer);
        user.map(Owner::from)
            .ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))
    }

    async fn list_blocked(
        &self,
        blocker: AccountId,
        paging: &Paging,
    ) -> Result<Response, ApiError> {
        let page = self.social.blocked(blocker, paging.slice()).await?;
        let model = |entry: &BlockedUser| User::owner(&entry.user, &self.base);
        Ok(paging.respond(&Vec::from_iter(page.items.iter().map(model)), page.total))
    }

    async fn block(&self, blocker: &Owner, name: &str, note: &str) -> Result<StatusCode, ApiError> {
        let user = lookup::user(&self.state, &self.viewer, name).await?;
        self.social.block(blocker, &user, note).await?;
        Ok(StatusCode::NO_CONTENT)
    }

    async fn unblock(&self, blocker: AccountId, name: &str) -> Result<StatusCode, ApiError> {
        let Some(user) = self.social.find_blocked(blocker, name).await? else {
            lookup::user(&self.state, &self.viewer, name).await?;
            return Err(ApiError::invalid("the user is not blocked"));
        };
        found_if(self.social.unblock(blocker, &user).await?)
    }
}

/// Lists the users that the signed-in user has blocked.
#[utoipa::path(
    get,
    path = "/user/blocks",
    tag = "user",
    operation_id = "userListBlocks",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn list(call: Call, paging: Paging) -> Result<Response, ApiError> {
    call.list_blocked(call.blocker(Level::Read)?.id, &paging)
        .await
}

/// Checks whether the signed-in user has blocked a user.
#[utoipa::path(
    get,
    path = "/user/blocks/{username}",
    tag = "user",
    operation_id = "userCheckUserBlock",
    params(("username" = String, Path, description = "The name of the blocked user")),
    responses((status = 204)),
)]
pub(super) async fn check(call: Call, Path(path): Path<BlockPath>) -> Result<StatusCode, ApiError> {
    let found = call
        .social
        .find_blocked(call.blocker(Level::Read)?.id, &path.username);
    found_if(found.await?.is_some())
}

/// Blocks a user for the signed-in user.
#[utoipa::path(
    put,
    path = "/user/blocks/{username}",
    tag = "user",
    operation_id = "userBlockUser",
    params(("username" = String, Path, description = "The name of the blocked user"), BlockQuery),
    responses((status = 204)),
)]
pub(super) async fn block(
    call: Call,
    Path(path): Path<BlockPath>,
    Query(query): Query<BlockQuery>,
) -> Result<StatusCode, ApiError> {
    call.block(&call.blocker(Level::Write)?, &path.username, &query.note)
        .await
}

/// Unblocks a user for the signed-in user.
#[utoipa::path(
    delete,
    path = "/user/blocks/{username}",
    tag = "user",
    operation_id = "userUnblockUser",
    params(("username" = String, Path, description = "The name of the blocked user")),
    responses((status = 204), (status = 422, description = "The user is not blocked")),
)]
pub(super) async fn unblock(
    call: Call,
    Path(path): Path<BlockPath>,
) -> Result<StatusCode, ApiError> {
    call.unblock(call.blocker(Level::Write)?.id, &path.username)
        .await
}

/// Lists the users that an organization has blocked.
#[utoipa::path(
    get,
    path = "/orgs/{org}/blocks",
    tag = "organization",
    operation_id = "organizationListBlocks",
    params(("org" = String, Path, description = "The organization name"), PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn list_for_org(
    call: Call,
    paging: Paging,
    org: Org<Owners>,
) -> Result<Response, ApiError> {
    call.list_blocked(org.owner.id, &paging).await
}

/// Checks whether an organization has blocked a user.
#[utoipa::path(
    get,
    path = "/orgs/{org}/blocks/{username}",
    tag = "organization",
    operation_id = "organizationCheckUserBlock",
    params(("username" = String, Path, description = "The name of the blocked user"), ("org" = String, Path, description = "The organization name")),
    responses((status = 204)),
)]
pub(super) async fn check_for_org(
    call: Call,
    org: Org<Owners>,
    Path(path): Path<BlockPath>,
) -> Result<StatusCode, ApiError> {
    let found = call.social.find_blocked(org.owner.id, &path.username);
    found_if(found.await?.is_some())
}

/// Blocks a user for an organization.
#[utoipa::path(
    put,
    path = "/orgs/{org}/blocks/{username}",
    tag = "organization",
    operation_id = "organizationBlockUser",
    params(("username" = String, Path, description = "The name of the blocked user"), ("org" = String, Path, description = "The organization name"), BlockQuery),
    responses((status = 204)),
)]
pub(super) async fn block_for_org(
    call: Call,
    org: Org<Owners>,
    Path(path): Path<BlockPath>,
    Query(query): Query<BlockQuery>,
) -> Result<StatusCode, ApiError> {
    call.block(&org.owner, &path.username, &query.note).await
}

/// Unblocks a user for an organization.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/blocks/{username}",
    tag = "organization",
    operation_id = "organizationUnblockUser",
    params(("username" = String, Path, description = "The name of the blocked user"), ("org" = String, Path, description = "The organization name")),
    responses((status = 204), (status = 422, description = "The user is not blocked")),
)]
pub(super) async fn unblock_for_org(
    call: Call,
    org: Org<Owners>,
    Path(path): Path<BlockPath>,
) -> Result<StatusCode, ApiError> {
    call.unblock(org.owner.id, &path.username).await
}
