//! Stars and watches.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use domain::AccountId;
use domain::social::Mark;
use domain::tokens::{Category, Level};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::{browsing, signed_in};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::{Repository, describe_all};
use frontend_core::api::user::User;
use frontend_core::permission::{AnyUnit, Read, Repo};
use frontend_core::time::rfc3339;
use http::StatusCode;
use runtime::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::call::{Call, found_if};

/// The signed-in user's subscription to a repository.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct WatchInfo {
    subscribed: bool,
    ignored: bool,
    reason: Option<String>,
    created_at: String,
    url: String,
    repository_url: String,
}

impl Call {
    async fn marked(
        &self,
        mark: Mark,
        account: AccountId,
        paging: &Paging,
    ) -> Result<Response, ApiError> {
        self.browse(Category::Repository)?;
        let page = self
            .social
            .marked(&self.viewer, mark, account, paging.slice())
            .await?;
        let models = describe_all(&self.state, &page.items, &self.viewer, &self.base).await?;
        Ok(paging.respond(&models, page.total))
    }

    async fn marked_since(
        &self,
        mark: Mark,
        account: AccountId,
        repo: &domain::Repository,
    ) -> Result<Option<Timestamp>, ApiError> {
        let mut marks = self.social.marks(account, repo.key).await?.into_iter();
        Ok(marks.find_map(|(found, time)| (found == mark).then_some(time)))
    }

    async fn watch_info(
        &self,
        account: AccountId,
        repo: &domain::Repository,
    ) -> Result<Json<WatchInfo>, ApiError> {
        let since = self.marked_since(Mark::Watch, account, repo).await?;
        let repository_url = format!("{}/api/v1/repos/{}", self.base.as_str(), repo.full_name());
        Ok(Json(WatchInfo {
            subscribed: true,
            ignored: false,
            reason: None,
            created_at: rfc3339(since.ok_or_else(ApiError::not_found)?),
            url: format!("{repository_url}/subscription"),
            repository_url,
        }))
    }
}

/// Lists the repositories that the signed-in user has starred.
#[utoipa::path(
    get,
    path = "/user/starred",
    tag = "user",
    operation_id = "userCurrentListStarred",
    params(PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn own_starred(call: Call, paging: Paging) -> Result<Response, ApiError> {
    call.marked(Mark::Star, call.user(Level::Read)?.id, &paging)
        .await
}

/// Lists the repositories that a user has starred.
#[utoipa::path(
    get,
    path = "/users/{name}/starred",
    tag = "user",
    operation_id = "userListStarred",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn starred(
    call: Call,
    paging: Paging,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let account = call.account(&name).await?;
    call.marked(Mark::Star, account.id, &paging).await
}

/// Lists the repositories that the signed-in user watches.
#[utoipa::path(
    get,
    path = "/user/subscriptions",
    tag = "user",
    operation_id = "userCurrentListSubscriptions",
    params(PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn own_watched(call: Call, paging: Paging) -> Result<Response, ApiError> {
    call.marked(Mark::Watch, call.user(Level::Read)?.id, &paging)
        .await
}

/// Lists the repositories that a user watches.
#[utoipa::path(
    get,
    path = "/users/{name}/subscriptions",
    tag = "user",
    operation_id = "userListSubscriptions",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn watched(
    call: Call,
    paging: Paging,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let account = call.account(&name).await?;
    call.marked(Mark::Watch, account.id, &paging).await
}

/// Lists the users who have starred a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/stargazers",
    tag = "repository",
    operation_id = "repoListStargazers",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn stargazers(
    call: Call,
    paging: Paging,
    repo: Repo<Read, AnyUnit>,
) -> Result<Response, ApiError> {
    let page = call
        .social
        .marked_by(&call.viewer, Mark::Star, repo.key, paging.slice());
    Ok(call.users(&page.await?, &paging))
}

/// Lists the users who watch a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/subscribers",
    tag = "repository",
    operation_id = "repoListSubscribers",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn subscribers(
    call: Call,
    paging: Paging,
    repo: Repo<Read, AnyUnit>,
) -> Result<Response, ApiError> {
    let page = call
        .social
        .marked_by(&call.viewer, Mark::Watch, repo.key, paging.slice());
    Ok(call.users(&page.await?, &paging))
}

/// Checks whether the signed-in user has starred a repository.
#[utoipa::path(
    get,
    path = "/user/starred/{owner}/{repo}",
    tag = "user",
    operation_id = "userCurrentCheckStarring",
    responses((status = 204)),
)]
pub(super) async fn check_star(
    call: Call,
    repo: Repo<Read, AnyUnit>,
) -> Result<StatusCode, ApiError> {
    let user = call.user(Level::Read)?;
    found_if(
        call.marked_since(Mark::Star, user.id, &repo)
            .await?
            .is_some(),
    )
}

/// Stars a repository.
#[utoipa::path(
    put,
    path = "/user/starred/{owner}/{repo}",
    tag = "user",
    operation_id = "userCurrentPutStar",
    responses((status = 204)),
)]
pub(super) async fn star(call: Call, repo: Repo<Read, AnyUnit>) -> Result<StatusCode, ApiError> {
    let user = call.user(Level::Write)?;
    call.social
        .set_mark(Mark::Star, user.id, &repo, true)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Removes a star.
#[utoipa::path(
    delete,
    path = "/user/starred/{owner}/{repo}",
    tag = "user",
    operation_id = "userCurrentDeleteStar",
    responses((status = 204)),
)]
pub(super) async fn unstar(call: Call, repo: Repo<Read, AnyUnit>) -> Result<StatusCode, ApiError> {
    let user = call.user(Level::Write)?;
    call.social
        .set_mark(Mark::Star, user.id, &repo, false)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Checks whether the signed-in user watches a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/subscription",
    tag = "repository",
    operation_id = "userCurrentCheckSubscription",
    responses((status = 200, body = WatchInfo)),
)]
pub(super) async fn check_watch(
    call: Call,
    repo: Repo<Read, AnyUnit>,
) -> Result<Json<WatchInfo>, ApiError> {
    let user = browsing(&call.viewer, Category::Repository)?;
    call.watch_info(user.id, &repo).await
}

/// Watches a repository.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/subscription",
    tag = "repository",
    operation_id = "userCurrentPutSubscription",
    responses((status = 200, body = WatchInfo)),
)]
pub(super) async fn watch(
    call: Call,
    repo: Repo<Read, AnyUnit>,
) -> Result<Json<WatchInfo>, ApiError> {
    let user = signed_in(&call.viewer, Level::Write, Category::Repository)?;
    call.social
        .set_mark(Mark::Watch, user.id, &repo, true)
        .await?;
    call.watch_info(user.id, &repo).await
}

/// Stops watching a repository.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/subscription",
    tag = "repository",
    operation_id = "userCurrentDeleteSubscription",
    responses((status = 204)),
)]
pub(super) async fn unwatch(call: Call, repo: Repo<Read, AnyUnit>) -> Result<StatusCode, ApiError> {
    let user = signed_in(&call.viewer, Level::Write, Category::Repository)?;
    call.social
        .set_mark(Mark::Watch, user.id, &repo, false)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
