//! REST routes for notifications, as in Gitea's API.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path};
use axum::response::Response;
use domain::tokens::{Category, Level};
use domain::{AccountId, Repository, RepositoryKey, Slice, Viewer};
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, lookup, repository};
use frontend_core::limits::PAGE_MAX;
use frontend_core::permission::path_parameters;
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::{parse_rfc3339, rfc3339};
use http::StatusCode;
use http::request::Parts;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tracker_core::Period;
use utoipa::ToSchema;

use crate::inbox::{Filter, Inbox, Notification, Status};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, mark))
        .routes(routes!(list_of_repository, mark_of_repository))
        .routes(routes!(count))
        .routes(routes!(get, mark_one))
}

/// A notification about an issue, a pull request or the security findings of a repository.
#[derive(Debug, Serialize, ToSchema)]
struct NotificationThread {
    id: i64,
    repository: repository::Repository,
    subject: NotificationSubject,
    unread: bool,
    pinned: bool,
    /// `watching`, `subscribed`, `author`, `assign`, `review_requested`, `mention` or `security_alert`.
    /// Gitea has no such field.
    reason: &'static str,
    updated_at: String,
    url: String,
}

/// An issue, a pull request or a repository.
#[derive(Debug, Serialize, ToSchema)]
struct NotificationSubject {
    title: String,
    url: String,
    html_url: String,
    latest_comment_url: String,
    latest_comment_html_url: String,
    /// `Issue`, `Pull` or `Repository`.
    #[serde(rename = "type")]
    kind: &'static str,
    /// `open`, `closed` or `merged`.
    state: &'static str,
}

/// The number of unread notifications.
#[derive(Debug, Serialize, ToSchema)]
struct NotificationCount {
    new: u64,
}

#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum SubjectType {
    Issue,
    Pull,
    Commit,
    Repository,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// Whether to leave out those that come only from watching a repository.
    participating: Option<bool>,
    /// Whether to list those of any status.
    all: Option<bool>,
    /// The statuses; unread and pinned by default.
    #[serde(rename = "status-types")]
    #[param(inline)]
    statuses: Option<Vec<Status>>,
    /// The kinds of subject. There are no notifications about commits.
    #[serde(rename = "subject-type")]
    #[param(inline)]
    subjects: Option<Vec<SubjectType>>,
    /// Only those updated at this time or later, in RFC 3339.
    since: Option<String>,
    /// Only those updated at this time or earlier, in RFC 3339.
    before: Option<String>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct MarkQuery {
    /// Whether to mark those of any status.
    all: Option<bool>,
    /// The statuses of those to mark; unread by default.
    #[serde(rename = "status-types")]
    #[param(inline)]
    statuses: Option<Vec<Status>>,
    /// Only those updated at this time or earlier, in RFC 3339.
    last_read_at: Option<String>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct StatusQuery {
    /// The new status; read by default.
    #[serde(rename = "to-status")]
    #[param(inline)]
    status: Option<Status>,
}

/// Parses a query parameter, and adds `millis` to its whole seconds.
fn parse_time(name: &str, text: Option<&str>, millis: u64) -> Result<Option<Timestamp>, ApiError> {
    let parse = |text: &str| {
        // An unescaped plus sign in a query arrives as a space.
        let (seconds, _) = parse_rfc3339(&text.replace(' ', "+")).ok_or_else(|| {
            ApiError::invalid(format!(
                "invalid `{name}`: expected a time such as 2030-01-31T12:00:00Z"
            ))
        })?;
        Ok(Timestamp(seconds.max(0).unsigned_abs() * 1000 + millis))
    };
    text.map(parse).transpose()
}

/// A signed-in caller whose token has the notification scope, and the repository in the path.
struct Context {
    state: Arc<AppState>,
    viewer: Viewer,
    account: AccountId,
    base: BaseUrl,
    repository: Option<RepositoryKey>,
}

#[derive(Deserialize)]
struct RepoPath {
    owner: Option<String>,
    repo: Option<String>,
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let level = if parts.method.is_safe() {
            Level::Read
        } else {
            Level::Write
        };
        let account = lookup::signed_in(&viewer, level, Category::Notification)?.id;
        let mut repository = None;
        // `Repo` would require the repository scope as well.
        if let RepoPath {
            owner: Some(owner),
            repo: Some(name),
        } = path_parameters(parts).await?
        {
            let found = state
                .forge
                .repositories
                .find_as(&viewer, &owner, &name)
                .await?;
            let found = found.filter(|found| found.is_visible_to(&viewer));
            repository = Some(found.ok_or_else(ApiError::not_found)?.key);
        }
        let (state, base) = (Arc::clone(state), BaseUrl::from_parts(parts));
        Ok(Self {
            state,
            viewer,
            account,
            base,
            repository,
        })
    }
}

impl Context {
    fn inbox(&self) -> Inbox<'_> {
        Inbox {
            state: &self.state,
            viewer: &self.viewer,
            account: self.account,
            includes_runs: false,
        }
    }

    async fn models(
        &self,
        items: Vec<(Notification, Repository)>,
    ) -> Result<Vec<NotificationThread>, ApiError> {
        let mut rows: Vec<_> = items.iter().map(|(_, it)| it.clone()).collect();
        rows.sort_by_key(|it| it.key);
        rows.dedup_by_key(|it| it.key);
        let described =
            repository::describe_all(&self.state, &rows, &self.viewer, &self.base).await?;
        let base = self.base.as_str();
        let model = |(it, row): (Notification, Repository)| {
            let issues = format!("{base}/api/v1/repos/{}/issues", row.full_name());
            let subject = NotificationSubject {
                url: match it.is_alert() {
                    true => format!("{base}/api/v1/repos/{}", row.full_name()),
                    false => format!("{issues}/{}", it.number),
                },
                html_url: format!("{base}{}", it.path(&row)),
                latest_comment_url: it
                    .comment_id
                    .map(|id| format!("{issues}/comments/{id}"))
                    .unwrap_or_default(),
                latest_comment_html_url: it
                    .comment_path(&row)
                    .map(|path| format!("{base}{path}"))
                    .unwrap_or_default(),
                kind: match it.is_pull {
                    _ if it.is_alert() => "Repository",
                    true => "Pull",
                    false => "Issue",
                },
                state: match (it.merged, it.is_closed) {
                    (Some(_), _) => "merged",
                    (None, true) => "closed",
                    (None, false) => "open",
                },
                title: it.title,
            };
            Some(NotificationThread {
                id: it.id,
                repository: described
                    .iter()
                    .find(|model| model.id() == row.key.0)?
                    .clone(),
                subject,
                unread: it.status == Status::Unread,
                pinned: it.status == Status::Pinned,
                reason: it.reason.texts().0,
                updated_at: rfc3339(it.updated),
                url: format!("{base}/api/v1/notifications/threads/{}", it.id),
            })
        };
        Ok(items.into_iter().filter_map(model).collect())
    }

    async fn thread(&self, id: i64) -> Result<Json<NotificationThread>, ApiError> {
        let found = self.inbox().get(id).await?.into_iter().collect();
        self.models(found)
            .await?
            .pop()
            .map(Json)
            .ok_or_else(ApiError::not_found)
    }
}

type Marked = Result<(StatusCode, Json<Vec<NotificationThread>>), ApiError>;

/// Lists your notifications, the last updated first.
#[utoipa::path(
    get, path = "/notifications", tag = "notification", operation_id = "notifyGetList",
    params(ListQuery, PageQuery), responses((status = 200, body = [NotificationThread])),
)]
async fn list(
    cx: Context,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let statuses = query
        .statuses
        .unwrap_or_else(|| vec![Status::Unread, Status::Pinned]);
    let is_pull = |subject| match subject {
        SubjectType::Issue => Some(Some(false)),
        SubjectType::Pull => Some(Some(true)),
        SubjectType::Repository => Some(None),
        SubjectType::Commit => None,
    };
    let filter = Filter {
        statuses: (query.all != Some(true)).then_some(statuses),
        kinds: query
            .subjects
            .map(|all| all.into_iter().filter_map(is_pull).collect()),
        repository: cx.repository,
        is_participating: query.participating == Some(true),
        updated: Period {
            since: parse_time("since", query.since.as_deref(), 0)?,
            before: parse_time("before", query.before.as_deref(), 999)?,
        },
        ..Filter::default()
    };
    let page = cx.inbox().list(&filter, paging.slice()).await?;
    Ok(paging.respond(&cx.models(page.items).await?, page.total))
}

/// Marks your notifications, and returns the 50 latest of them.
#[utoipa::path(
    put, path = "/notifications", tag = "notification", operation_id = "notifyReadList",
    params(MarkQuery, StatusQuery), responses((status = 205, body = [NotificationThread])),
)]
async fn mark(
    cx: Context,
    Query(query): Query<MarkQuery>,
    Query(to): Query<StatusQuery>,
) -> Marked {
    let statuses = query.statuses.unwrap_or_else(|| vec![Status::Unread]);
    let before = parse_time("last_read_at", query.last_read_at.as_deref(), 999)?;
    let filter = Filter {
        statuses: (query.all != Some(true)).then_some(statuses),
        repository: cx.repository,
        updated: Period {
            since: None,
            before,
        },
        ..Filter::default()
    };
    let (first, status) = (
        Slice {
            limit: PAGE_MAX,
            offset: 0,
        },
        to.status.unwrap_or(Status::Read),
    );
    let mut marked = cx.inbox().list(&filter, first).await?.items;
    cx.inbox().mark(&filter, status).await?;
    marked.iter_mut().for_each(|(it, _)| it.status = status);
    Ok((StatusCode::RESET_CONTENT, Json(cx.models(marked).await?)))
}

/// Lists your notifications about a repository.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/notifications", tag = "notification", operation_id = "notifyGetRepoList",
    params(ListQuery, PageQuery), responses((status = 200, body = [NotificationThread])),
)]
async fn list_of_repository(
    cx: Context,
    query: Query<ListQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    list(cx, query, paging).await
}

/// Marks your notifications about a repository, and returns the 50 latest of them.
#[utoipa::path(
    put, path = "/repos/{owner}/{repo}/notifications", tag = "notification", operation_id = "notifyReadRepoList",
    params(MarkQuery, StatusQuery), responses((status = 205, body = [NotificationThread])),
)]
async fn mark_of_repository(
    cx: Context,
    query: Query<MarkQuery>,
    to: Query<StatusQuery>,
) -> Marked {
    mark(cx, query, to).await
}

/// Counts your unread notifications.
#[utoipa::path(
    get, path = "/notifications/new", tag = "notification", operation_id = "notifyNewAvailable",
    responses((status = 200, body = NotificationCount)),
)]
async fn count(cx: Context) -> Result<Json<NotificationCount>, ApiError> {
    let new = cx.inbox().count(&Filter::status(Status::Unread)).await?;
    Ok(Json(NotificationCount { new }))
}

/// Gets one of your notifications.
#[utoipa::path(
    get, path = "/notifications/threads/{id}", tag = "notification", operation_id = "notifyGetThread",
    params(("id" = i64, Path, description = "The id of the notification")),
    responses((status = 200, body = NotificationThread)),
)]
async fn get(cx: Context, Path(id): Path<i64>) -> Result<Json<NotificationThread>, ApiError> {
    cx.thread(id).await
}

/// Marks one of your notifications.
#[utoipa::path(
    patch, path = "/notifications/threads/{id}", tag = "notification", operation_id = "notifyReadThread",
    params(("id" = i64, Path, description = "The id of the notification"), StatusQuery),
    responses((status = 205, body = NotificationThread)),
)]
async fn mark_one(
    cx: Context,
    Path(id): Path<i64>,
    Query(to): Query<StatusQuery>,
) -> Result<(StatusCode, Json<NotificationThread>), ApiError> {
    cx.inbox()
        .mark(&Filter::id(id), to.status.unwrap_or(Status::Read))
        .await?;
    Ok((StatusCode::RESET_CONTENT, cx.thread(id).await?))
}
