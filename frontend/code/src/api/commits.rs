use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use frontend_core::time::parse_rfc3339;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services, count};
use git_store::View;
use http::StatusCode;
use serde::Deserialize;

use crate::api::model::{Commit, Comparison, RepoUrls};
use crate::content::{CommitPatch, PatchFormat, resolve_or_default, resolve_revision};
use crate::limits::MAX_COMPARED_COMMITS;

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct CommitQuery {
    /// The branch, tag or commit to start from; by default the default branch.
    sha: Option<String>,
    /// Only commits that changed this path.
    path: Option<String>,
    /// Excludes the commits that this revision reaches.
    not: Option<String>,
    /// Set both this and `files` to false to omit changed files and line counts.
    stat: Option<bool>,
    /// See `stat`.
    files: Option<bool>,
    /// Only commits after this date or RFC 3339 time.
    since: Option<String>,
    /// Only commits before this date or RFC 3339 time.
    until: Option<String>,
}

/// Lists commits.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/commits",
    tag = "repository",
    operation_id = "repoGetAllCommits",
    params(CommitQuery, PageQuery),
    responses((status = 200, body = [Commit])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<CommitQuery>,
    paging: Paging,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let tip = resolve_or_default(&view, query.sha.as_deref()).ok_or_else(ApiError::not_found)?;
    let not = query.not.as_deref().filter(|not| !not.is_empty());
    let not = not.map(|not| resolve_revision(&view, not).ok_or_else(ApiError::not_found));
    let slice = paging.slice();
    let options = LogOptions {
        path: query.path.unwrap_or_default().into_bytes(),
        not: not.transpose()?.map(|not| not.tip).into_iter().collect(),
        skip: usize::try_from(slice.offset).unwrap_or(usize::MAX),
        limit: slice.limit as usize,
        since: parse_time(query.since.as_deref())?,
        until: parse_time(query.until.as_deref())?,
    };
    let with_changes = query.stat.unwrap_or(true) || query.files.unwrap_or(true);
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.run(move |services| {
        for commit in [&tip.tip].into_iter().chain(&options.not) {
            if Commit::read(services.objects, commit, &urls)?.is_none() {
                return Ok(None);
            }
        }
        let page = services.log(&tip.tip, &options)?;
        let is_unfiltered =
            options.not.is_empty() && (options.since, options.until) == (None, None);
        let total = match is_unfiltered {
            true => services.count(&tip.tip, &options.path)?,
            false => count(services.objects, &tip.tip, &options, services.cancel)?,
        };
        let commits = read_commits(services, &page.commits, &urls, with_changes)?;
        Ok(Some((commits, total as u64)))
    });
    let (commits, total) = read.await?.ok_or_else(ApiError::not_found)?;
    Ok(paging.respond(&commits, total))
}

/// Parses an optional date or RFC 3339 time into Unix seconds.
fn parse_time(text: Option<&str>) -> Result<Option<i64>, ApiError> {
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let parsed = match text.len() {
        10 => parse_rfc3339(&format!("{text}T00:00:00Z")),
        _ => parse_rfc3339(text),
    };
    let (time, _) = parsed.ok_or_else(|| {
        ApiError::invalid("since and until are like 2025-01-31 or 2025-01-31T12:00:00Z")
    })?;
    Ok(Some(time))
}

fn read_commits(
    services: &dyn Services,
    ids: &[ObjectId],
    urls: &RepoUrls,
    with_changes: bool,
) -> Result<Vec<Commit>, ReadError> {
    let mut commits = Vec::with_capacity(ids.len());
    for id in ids {
        commits.extend(match with_changes {
            true => Commit::read_with_changes(services, id, urls)?,
            false => Commit::read(services.objects(), id, urls)?,
        });
    }
    Ok(commits)
}

/// Gets a commit.
///
/// With `.diff` or `.patch` appended to `sha`, returns the commit as text.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/commits/{sha}",
    tag = "repository",
    operation_id = "repoGetSingleCommit",
    params(("sha" = String, Path, description = "A commit id, branch or tag")),
    responses(
        (status = 200, content((Commit = "application/json"), (String = "text/plain"))),
        (status = 413, description = "The patch is too large"),
    ),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, sha)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    if let Some((format, sha)) = PatchFormat::split_suffix(&sha) {
        let tip = resolve_revision(&view, sha)
            .ok_or_else(ApiError::not_found)?
            .tip;
        let read = view.run(move |services| CommitPatch::read(services, &tip, format));
        return match read.await? {
            CommitPatch::Text(text) => Ok(CommitPatch::response(text)),
            CommitPatch::NotFound => Err(ApiError::not_found()),
            CommitPatch::TooLarge => Err(too_large()),
        };
    }
    let tip = resolve_revision(&view, &sha)
        .ok_or_else(ApiError::not_found)?
        .tip;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.run(move |services| Commit::read_with_changes(services, &tip, &urls));
    let commit = read.await?.ok_or_else(ApiError::not_found)?;
    Ok(Json(commit).into_response())
}

fn too_large() -> ApiError {
    let message = "the patch is too large to be sent; fetch the commit instead";
    ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
}

/// Lists the commits that the head has and the base lacks.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/compare/{*basehead}",
    tag = "repository",
    operation_id = "repoCompareDiff",
    params(("basehead" = String, Path, description = "Two revisions, as `base...head`")),
    responses((status = 200, body = Comparison)),
)]
pub(super) async fn compare(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, range)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Json<Comparison>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let parts = range.split_once("...").or_else(|| range.split_once(".."));
    let (from, to) = parts.ok_or_else(ApiError::not_found)?;
    let tip = |name: &str| resolve_revision(&view, name).map(|revision| revision.tip);
    let from = tip(from).ok_or_else(ApiError::not_found)?;
    let to = tip(to).ok_or_else(ApiError::not_found)?;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.run(move |services| {
        for id in [&from, &to] {
            if Commit::read(services.objects, id, &urls)?.is_none() {
                return Ok(None);
            }
        }
        let comparison = services.compare(&from, &to)?;
        let returned = comparison.ahead.len().min(MAX_COMPARED_COMMITS);
        let commits = read_commits(services, &comparison.ahead[..returned], &urls, false)?;
        Ok(Some(Comparison {
            total_commits: comparison.ahead.len(),
            commits,
        }))
    });
    read.await?.map(Json).ok_or_else(ApiError::not_found)
}
