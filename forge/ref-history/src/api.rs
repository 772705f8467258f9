//! The REST routes of the history. Gitea has none.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::{Action, Viewer};
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, Query};
use frontend_core::limits::{PAGE_DEFAULT, PAGE_MAX};
use frontend_core::permission::{Read, Repo, Write};
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use frontend_core::{AppState, Committer, routes};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::entry::{Entry, Tip};
use crate::limits::NAMED_SKIPS;
use crate::query::ListQuery;
use crate::store::RefHistory;
use crate::subject::{SubjectQuery, history_key};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(restore))
        .routes(routes!(undo))
}

/// One change of a ref.
#[derive(Debug, Serialize, ToSchema)]
struct RefHistoryEntry {
    id: i64,
    /// The id that the entries of one push share.
    push_id: i64,
    /// The ref's full name.
    #[serde(rename = "ref")]
    ref_name: String,
    /// The earlier object id; null if the ref was created, and empty if the object was purged.
    old_sha: Option<String>,
    /// The later object id; null if the ref was deleted, and empty if the object was purged.
    new_sha: Option<String>,
    /// `push`, `force_push`, `creation`, `deletion` or `merge`.
    kind: &'static str,
    /// `edit`, `mirror`, `restore` or null.
    via: Option<&'static str>,
    /// The account's name; null for a deploy key, the server or a deleted account.
    actor: Option<String>,
    created_at: String,
}

impl From<Entry> for RefHistoryEntry {
    fn from(entry: Entry) -> Self {
        let sha = |tip: Tip| match tip {
            Tip::Absent => None,
            Tip::Purged => Some(String::new()),
            Tip::Object(id) => Some(id.to_string()),
        };
        Self {
            id: entry.id,
            push_id: entry.push_id,
            ref_name: entry.ref_name,
            old_sha: sha(entry.old),
            new_sha: sha(entry.new),
            kind: entry.kind.as_str(),
            via: entry.via.map(crate::Via::as_str),
            actor: entry.actor_name,
            created_at: rfc3339(entry.created),
        }
    }
}

/// A page of the history, with the newest entry first.
#[derive(Debug, Serialize, ToSchema)]
struct RefHistoryPage {
    entries: Vec<RefHistoryEntry>,
    /// The value of `after` for the next page; null on the last one.
    next: Option<i64>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct SizeQuery {
    /// The page size: 30 by default, at most 50.
    limit: Option<u32>,
}

/// Options for restoring a ref.
#[derive(Debug, Deserialize, ToSchema)]
struct RestoreRefOption {
    /// The object id that the ref must have now, or empty if it must not exist. By default the entry's `new_sha`.
    current: Option<String>,
}

/// The result of undoing a push.
#[derive(Debug, Serialize, ToSchema)]
struct UndoPushResult {
    /// The number of refs that went back.
    restored_count: usize,
    /// The number of refs that had their earlier value already.
    unchanged_count: usize,
    /// The number of refs that keep another value.
    skipped_count: usize,
    /// The first 1,000 of those.
    skipped: Vec<SkippedRef>,
}

/// A ref that an undo left as it is.
#[derive(Debug, Serialize, ToSchema)]
struct SkippedRef {
    #[serde(rename = "ref")]
    ref_name: String,
    reason: String,
}

/// Lists the changes of branches, tags and other refs.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/ref-history",
    tag = "repository",
    operation_id = "repoListRefHistory",
    params(ListQuery, SizeQuery, SubjectQuery),
    responses((status = 200, body = RefHistoryPage)),
)]
async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    repo: Repo<Read>,
    Query(subject): Query<SubjectQuery>,
    Query(query): Query<ListQuery>,
    Query(size): Query<SizeQuery>,
) -> Result<Json<RefHistoryPage>, ApiError> {
    let limit = size.limit.filter(|it| *it > 0).unwrap_or(PAGE_DEFAULT);
    let (filter, window) = query.parse(limit.min(PAGE_MAX))?;
    let history = RefHistory::new(&state);
    let subject = subject.select(&viewer, Action::Read, &repo)?;
    let page = history.list(history_key(&subject), &filter, window).await?;
    Ok(Json(RefHistoryPage {
        entries: page.entries.into_iter().map(Into::into).collect(),
        next: page.next,
    }))
}

/// Sets the ref of an entry to the value that it had before, under the rules of a push.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/ref-history/{id}/restore",
    tag = "repository",
    operation_id = "repoRestoreRef",
    params(("id" = i64, Path, description = "The entry's `id`"), SubjectQuery),
    request_body = RestoreRefOption,
    responses(
        (status = 200, body = RefHistoryEntry, description = "The ref has the `old_sha` of this entry"),
        (status = 409, description = "The ref has moved since, or the object is gone"),
    ),
)]
async fn restore(
    State(state): State<Arc<AppState>>,
    repo: Repo<Write>,
    committer: Committer,
    Extension(viewer): Extension<Viewer>,
    Query(subject): Query<SubjectQuery>,
    Path((_, _, id)): Path<(String, String, i64)>,
    Body(body): Body<RestoreRefOption>,
) -> Result<Json<RefHistoryEntry>, ApiError> {
    let subject = subject.select(&viewer, Action::Write, &repo)?;
    let writer = committer.writer(&state, subject.clone(), subject.git_unit());
    let history = RefHistory::new(&state);
    let entry = history.restore(writer, id, body.current.as_deref()).await?;
    Ok(Json(entry.into()))
}

/// Reverses all changes of a push in one new push. Refs that have moved since, or that a rule protects, are skipped.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/ref-history/pushes/{id}/undo",
    tag = "repository",
    operation_id = "repoUndoPush",
    params(("id" = i64, Path, description = "The `push_id` of its entries"), SubjectQuery),
    responses(
        (status = 200, body = UndoPushResult),
        (status = 409, description = "The push is still being recorded"),
    ),
)]
async fn undo(
    State(state): State<Arc<AppState>>,
    repo: Repo<Write>,
    committer: Committer,
    Extension(viewer): Extension<Viewer>,
    Query(subject): Query<SubjectQuery>,
    Path((_, _, id)): Path<(String, String, i64)>,
) -> Result<Json<UndoPushResult>, ApiError> {
    let subject = subject.select(&viewer, Action::Write, &repo)?;
    let writer = committer.writer(&state, subject.clone(), subject.git_unit());
    let reversal = RefHistory::new(&state).undo(writer, id).await?;
    let skipped = reversal.skipped.iter().take(NAMED_SKIPS);
    let skipped = skipped.map(|(name, obstacle)| SkippedRef {
        ref_name: name.clone(),
        reason: obstacle.to_string(),
    });
    Ok(Json(UndoPushResult {
        restored_count: reversal.restored,
        unchanged_count: reversal.unchanged,
        skipped_count: reversal.skipped.len(),
        skipped: skipped.collect(),
    }))
}
