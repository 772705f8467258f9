//! Gitea's REST routes for tracked times and stopwatches.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path};
use axum::response::Response;
use domain::permissions::{AccessLevel, Reason, privileged_user};
use domain::tokens::{Category, Level};
use domain::{AccountId, Action, Repository, Unit, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::signed_in;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::Read;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::{parse_rfc3339, rfc3339};
use http::StatusCode;
use http::request::Parts;
use platform_db::{Statement, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tracker_api::{Caller, Context, Participate, PeriodQuery, Target, find_user};
use tracker_core::query::{concat, distinct};
use tracker_core::{Kind, TrackerError, authorize, models};
use utoipa::ToSchema;

use crate::stopwatch::Stopwatch;
use crate::times::{self, Entry, Timekeeper};

type ApiResult<T = Response> = Result<T, ApiError>;

pub(crate) fn routes() -> ApiRouter {
    let routes = [
        routes!(list_of_issue, add, reset),
        routes!(delete),
        routes!(list_of_repository),
        routes!(list_of_user),
        routes!(list_own),
        routes!(start),
        routes!(stop),
        routes!(cancel),
        routes!(list_stopwatches),
    ];
    tracker_api::router(routes.into_iter())
}

/// Time that a user spent on an issue.
#[derive(Debug, Serialize, ToSchema)]
struct TrackedTime {
    id: i64,
    created: String,
    /// The time in seconds.
    time: u64,
    user_id: i64,
    user_name: String,
    /// The id of the issue, not its number.
    issue_id: i64,
    issue: models::Issue,
}

/// Time to add to an issue.
#[derive(Debug, Deserialize, ToSchema)]
struct AddTimeOption {
    /// The time in seconds.
    time: i64,
    /// When the work was done, in RFC 3339; by default the present.
    #[serde(default)]
    created: String,
    /// The user who spent it; by default the caller. Only administrators may name another.
    #[serde(default)]
    user_name: String,
}

/// A running stopwatch.
#[derive(Debug, Serialize, ToSchema)]
struct StopWatch {
    created: String,
    seconds: u64,
    /// The seconds in words, such as `1 hour 5 minutes`.
    duration: String,
    issue_index: u64,
    issue_title: String,
    repo_owner_name: String,
    repo_name: String,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct UserQuery {
    /// Only the time of this user. Without write access, only one's own is listed.
    user: Option<String>,
}

/// A request by an account that may track time on the issue. It is refused before its body is read.
struct Tracking(Timekeeper, Target<Participate>);

impl FromRequestParts<Arc<AppState>> for Tracking {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> ApiResult<Self> {
        let cx = Target::<Participate>::from_request_parts(parts, state).await?;
        let keeper = Timekeeper::authorize(&cx.tracker, &cx.viewer, &cx.repo, cx.issue()).await?;
        Ok(Self(keeper, cx))
    }
}

/// Builds the models of entries, without those whose issue was just deleted or hidden.
async fn describe(caller: &Caller, entries: &[Entry]) -> ApiResult<Vec<TrackedTime>> {
    let ids = distinct(entries.iter().map(|it| it.issue_id));
    let issues = caller.tracker.readable_issues(&caller.viewer, &ids).await?;
    let accounts = distinct(entries.iter().map(|it| it.account_id));
    let accounts = caller.tracker.accounts(accounts).await?;
    let models = entries.iter().filter_map(|entry| {
        let issue = issues.iter().find(|it| it.issue.id == entry.issue_id)?;
        let user = accounts.get(entry.account_id);
        Some(TrackedTime {
            id: entry.id,
            created: rfc3339(entry.created),
            time: entry.seconds,
            user_id: user.id.0,
            user_name: user.name,
            issue_id: entry.issue_id.0,
            issue: models::Issue::new(issue, &caller.base),
        })
    });
    Ok(models.collect())
}

/// Responds with a page of the entries `t` that meet a condition.
async fn respond(
    caller: &Caller,
    [subject, user]: [Statement; 2],
    period: &PeriodQuery,
    paging: &Paging,
) -> ApiResult {
    let condition = concat([subject, user, period.period()?.conditions("t.created")]);
    let page = times::list(
        &caller.tracker.db,
        &caller.viewer,
        condition,
        paging.slice(),
    )
    .await?;
    Ok(paging.respond(&describe(caller, &page.items).await?, page.total))
}

async fn named_user(caller: &Caller, repo: &Repository, name: &str) -> ApiResult<AccountId> {
    let found = find_user(&caller.tracker, &caller.viewer, Some(repo), name.trim()).await?;
    let message = || format!("the user {name:?} does not exist");
    found.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, message()))
}

/// Returns the condition on the user of the listed entries. Seeing those of others needs a level
/// of access to a unit.
async fn user_condition(
    caller: &Caller,
    repo: &Repository,
    name: Option<&str>,
    (level, unit): (AccessLevel, Unit),
) -> ApiResult<Statement> {
    let own = caller.viewer.user().ok_or(TrackerError::SignIn)?.id;
    // The account's rights count here, so that a token needs only a scope for reading.
    let sees_all = privileged_user(&caller.viewer)
        .is_some_and(|user| repo.rights_of(user).level_on(unit) >= level);
    let user = match name {
        Some(name) => named_user(caller, repo, name).await?,
        None if sees_all => return Ok(sql!("")),
        None => own,
    };
    match sees_all || user == own {
        true => Ok(sql!("AND t.account_id = $1", user)),
        false => Err(ApiError::forbidden(Reason::NotPermitted)),
    }
}

/// Returns the caller of a route that lists from all repositories.
fn own_account(viewer: &Viewer) -> ApiResult<AccountId> {
    signed_in(viewer, Level::Read, Category::User)?;
    signed_in(viewer, Level::Read, Category::Issue)?;
    let user = privileged_user(viewer).ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))?;
    Ok(user.id)
}

/// Lists the time tracked on an issue.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/times", operation_id = "issueTrackedTimes",
    params(UserQuery, PeriodQuery, PageQuery), responses((status = 200, body = [TrackedTime])),
)]
async fn list_of_issue(
    cx: Target<Read>,
    caller: Caller,
    Query(query): Query<UserQuery>,
    Query(period): Query<PeriodQuery>,
    paging: Paging,
) -> ApiResult {
    let right = (AccessLevel::Write, cx.issue().kind().unit());
    let user = user_condition(&caller, &cx.repo, query.user.as_deref(), right).await?;
    let subject = sql!("t.issue_id = $1", cx.issue().id);
    respond(&caller, [subject, user], &period, &paging).await
}

/// Lists the time tracked in a repository.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/times", tag = "repository", operation_id = "repoTrackedTimes",
    params(UserQuery, PeriodQuery, PageQuery), responses((status = 200, body = [TrackedTime])),
)]
async fn list_of_repository(
    cx: Context<Read>,
    caller: Caller,
    Query(query): Query<UserQuery>,
    Query(period): Query<PeriodQuery>,
    paging: Paging,
) -> ApiResult {
    authorize(&cx.viewer, &cx.repo, Kind::Issue, Action::Read)?;
    let right = (AccessLevel::Write, Unit::Issues);
    let user = user_condition(&caller, &cx.repo, query.user.as_deref(), right).await?;
    let subject = sql!("t.repository_id = $1", cx.repo.key);
    respond(&caller, [subject, user], &period, &paging).await
}

/// Lists the time that one user tracked in a repository. Only administrators may name another user.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/times/{user}", tag = "repository",
    operation_id = "userTrackedTimes",
    params(PeriodQuery, PageQuery), responses((status = 200, body = [TrackedTime])),
)]
async fn list_of_user(
    cx: Context<Read>,
    caller: Caller,
    Path((.., name)): Path<(String, String, String)>,
    Query(period): Query<PeriodQuery>,
    paging: Paging,
) -> ApiResult {
    authorize(&cx.viewer, &cx.repo, Kind::Issue, Action::Read)?;
    let right = (AccessLevel::Admin, Unit::Issues);
    let user = user_condition(&caller, &cx.repo, Some(&name), right).await?;
    let subject = sql!("t.repository_id = $1", cx.repo.key);
    respond(&caller, [subject, user], &period, &paging).await
}

/// Lists the time that the signed-in user tracked.
#[utoipa::path(
    get, path = "/user/times", tag = "user", operation_id = "userCurrentTrackedTimes",
    params(PeriodQuery, PageQuery), responses((status = 200, body = [TrackedTime])),
)]
async fn list_own(caller: Caller, Query(period): Query<PeriodQuery>, paging: Paging) -> ApiResult {
    let subject = sql!("t.account_id = $1", own_account(&caller.viewer)?);
    respond(&caller, [subject, sql!("")], &period, &paging).await
}

/// Parses the field `created`. An empty text and Go's zero time mean none.
fn parse_created(text: &str) -> ApiResult<Option<Timestamp>> {
    if text.is_empty() || text.starts_with("0001-01-01") {
        return Ok(None);
    }
    let seconds = parse_rfc3339(text).and_then(|(seconds, _)| u64::try_from(seconds).ok());
    let message = "invalid `created`: expected a time after 1969, such as 2030-01-31T12:00:00Z";
    let seconds = seconds.ok_or_else(|| ApiError::invalid(message))?;
    Ok(Some(Timestamp(seconds.saturating_mul(1000))))
}

/// Adds time to an issue. You must be a writer, its author or an assignee.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/times", operation_id = "issueAddTime",
    request_body = AddTimeOption, responses((status = 200, body = TrackedTime)),
)]
async fn add(
    Tracking(keeper, cx): Tracking,
    caller: Caller,
    Body(input): Body<AddTimeOption>,
) -> ApiResult<Json<TrackedTime>> {
    let account = match input.user_name.as_str() {
        "" => keeper.account,
        name => named_user(&caller, &cx.repo, name).await?,
    };
    if account != keeper.account {
        cx.issue()
            .authorize(&cx.viewer, &cx.repo, Action::Administer)?;
    }
    let seconds = u64::try_from(input.time).unwrap_or(0);
    let entry = keeper
        .add(account, seconds, parse_created(&input.created)?)
        .await?;
    let model = describe(&caller, &[entry]).await?.pop();
    model.map(Json).ok_or_else(ApiError::not_found)
}

/// Deletes all of your time on an issue.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/times", operation_id = "issueResetTime",
    responses((status = 204)),
)]
async fn reset(Tracking(keeper, _): Tracking) -> ApiResult<StatusCode> {
    keeper.reset().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes an entry of yours. A site administrator may delete any.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/times/{time_id}",
    operation_id = "issueDeleteTime", responses((status = 204)),
)]
async fn delete(
    Tracking(keeper, _): Tracking,
    Path((.., id)): Path<(String, String, String, String)>,
) -> ApiResult<StatusCode> {
    keeper
        .delete(id.parse().map_err(|_| ApiError::not_found())?)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Starts your stopwatch on an issue, and stops it on any other.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/stopwatch/start",
    operation_id = "issueStartStopWatch",
    responses((status = 201), (status = 409, description = "It is running on this issue")),
)]
async fn start(Tracking(keeper, _): Tracking) -> ApiResult<StatusCode> {
    keeper.start().await?;
    Ok(StatusCode::CREATED)
}

/// Stops your stopwatch, and adds its time to the issue.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/stopwatch/stop",
    operation_id = "issueStopStopWatch",
    responses((status = 201), (status = 409, description = "It is not running on this issue")),
)]
async fn stop(Tracking(keeper, _): Tracking) -> ApiResult<StatusCode> {
    keeper.stop().await?;
    Ok(StatusCode::CREATED)
}

/// Discards your stopwatch.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/stopwatch/delete",
    operation_id = "issueDeleteStopWatch",
    responses((status = 204), (status = 409, description = "It is not running on this issue")),
)]
async fn cancel(Tracking(keeper, _): Tracking) -> ApiResult<StatusCode> {
    keeper.cancel().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the signed-in user's running stopwatch, if there is one.
#[utoipa::path(
    get, path = "/user/stopwatches", tag = "user", operation_id = "userGetStopWatches",
    params(PageQuery), responses((status = 200, body = [StopWatch])),
)]
async fn list_stopwatches(caller: Caller, paging: Paging) -> ApiResult {
    let (tracker, viewer) = (&caller.tracker, &caller.viewer);
    let running = Stopwatch::of(&tracker.db, own_account(viewer)?).await?;
    let ids = Vec::from_iter(running.map(|it| it.issue_id));
    let issues = tracker.readable_issues(viewer, &ids).await?;
    let models = issues.into_iter().zip(running).map(|(details, stopwatch)| {
        let seconds = stopwatch.seconds(tracker.db.now());
        StopWatch {
            created: rfc3339(stopwatch.started),
            seconds,
            duration: models::format_duration(seconds),
            issue_index: details.issue.number,
            issue_title: details.issue.title,
            repo_owner_name: details.repository.owner.name.clone(),
            repo_name: details.repository.name.clone(),
        }
    });
    let (items, total) = paging.cut(models.collect());
    Ok(paging.respond(&items, total))
}
