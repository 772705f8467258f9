//! Subscriptions to an issue.

use axum::Json;
use axum::extract::Path;
use domain::permissions::Reason;
use domain::tokens::{Level, TokenPermission};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, lookup};
use frontend_core::permission::Read;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use tracker_core::TrackerError;
use utoipa::ToSchema;

use crate::context::{ApiResult, Target, paged};

pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![
        routes!(list),
        routes!(check),
        routes!(subscribe, unsubscribe),
    ]
}

/// Your subscription to an issue.
#[derive(Debug, Serialize, ToSchema)]
struct IssueWatchInfo {
    /// Whether you are notified, which watching the repository implies.
    subscribed: bool,
    /// Whether you have unsubscribed.
    ignored: bool,
    created_at: String,
    url: String,
    repository_url: String,
}

#[derive(Deserialize)]
struct UserPath {
    user: String,
}

/// Lists the users who are notified about an issue.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/subscriptions", operation_id = "issueSubscriptions",
    params(PageQuery), responses((status = 200, body = [User])),
)]
async fn list(cx: Target<Read>, paging: Paging) -> ApiResult {
    let page = cx
        .tracker
        .subscribers(&cx.viewer, &cx.repo, cx.issue(), paging.slice())
        .await?;
    Ok(paged(&paging, &page, |it| User::owner(it, &cx.base)))
}

/// Gets your subscription to an issue.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/subscriptions/check",
    operation_id = "issueCheckSubscription", responses((status = 200, body = IssueWatchInfo)),
)]
async fn check(cx: Target<Read>) -> ApiResult<Json<IssueWatchInfo>> {
    let (issue, user) = (cx.issue(), cx.viewer.user().ok_or(TrackerError::SignIn)?);
    let subscription = cx.tracker.subscription(&cx.repo, issue, user.id).await?;
    let repository_url = format!("{}/api/v1/repos/{}", cx.base.as_str(), cx.repo.full_name());
    Ok(Json(IssueWatchInfo {
        subscribed: subscription.is_subscribed,
        ignored: subscription.is_explicit && !subscription.is_subscribed,
        created_at: rfc3339(subscription.created),
        url: format!("{repository_url}/issues/{}/subscriptions", issue.number),
        repository_url,
    }))
}

impl Target<Read> {
    async fn subscribe(&self, name: &str, is_subscribed: bool) -> ApiResult<StatusCode> {
        let own = lookup::permitted(&self.viewer, Level::Write, TokenPermission::Issues)?;
        let account = match own.name.eq_ignore_ascii_case(name) {
            true => own.id,
            false if own.is_admin => {
                lookup::user(&self.tracker.state, &self.viewer, name)
                    .await?
                    .id
            }
            false => return Err(ApiError::forbidden(Reason::NotPermitted)),
        };
        let changed = self.tracker.subscribe(
            &self.viewer,
            &self.repo,
            self.issue(),
            account,
            is_subscribed,
        );
        Ok(if changed.await? {
            StatusCode::CREATED
        } else {
            StatusCode::OK
        })
    }
}

/// Subscribes you to an issue. A site administrator may name any user.
#[utoipa::path(
    put, path = "/repos/{owner}/{repo}/issues/{index}/subscriptions/{user}", operation_id = "issueAddSubscription",
    responses((status = 200, description = "Already subscribed"), (status = 201)),
)]
async fn subscribe(cx: Target<Read>, Path(path): Path<UserPath>) -> ApiResult<StatusCode> {
    cx.subscribe(&path.user, true).await
}

/// Unsubscribes you from an issue. A site administrator may name any user.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/subscriptions/{user}",
    operation_id = "issueDeleteSubscription",
    responses((status = 200, description = "Already unsubscribed"), (status = 201)),
)]
async fn unsubscribe(cx: Target<Read>, Path(path): Path<UserPath>) -> ApiResult<StatusCode> {
    cx.subscribe(&path.user, false).await
}
