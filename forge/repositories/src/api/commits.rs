use std::slice;
use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::{Action, Repository, Viewer, authorize};
use frontend_content::{
    Commit, CommitDetails, CommitPatch, Expected, PatchFormat, RepoUrls, Revision, TreeNode,
    attribute_commits,
};
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use frontend_core::time::parse_rfc3339;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services, count};
use git_store::View;
use http::StatusCode;
use serde::Deserialize;

use crate::api::model::Comparison;
use crate::limits::MAX_COMPARED_COMMITS;
use crate::{compare_across, find_related};

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct CommitQuery {
    /// The branch, tag or commit to start from; by default the default branch.
    #[serde(default)]
    sha: String,
    /// Only commits that changed this path.
    path: Option<String>,
    /// Whether the history of a file continues under its earlier names.
    #[serde(default)]
    follow: bool,
    /// Excludes the commits that this revision reaches.
    not: Option<String>,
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
    params(CommitQuery, CommitDetails, PageQuery),
    responses(
        (status = 200, body = [Commit]),
        (status = 409, description = "The repository is empty"),
    ),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<CommitQuery>,
    Query(details): Query<CommitDetails>,
    paging: Paging,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    if view.refs().refs().is_empty() {
        return Err(ApiError::new(
            StatusCode::CONFLICT,
            "the repository is empty",
        ));
    }
    let tip = resolve_commit(&view, &query.sha).await?;
    let not = match &query.not {
        Some(not) => vec![resolve_commit(&view, not).await?],
        None => Vec::new(),
    };
    let path = query.path.unwrap_or_default();
    let slice = paging.slice();
    let mut options = LogOptions {
        path: path.trim_matches('/').into(),
        follow: query.follow,
        not,
        skip: usize::try_from(slice.offset).unwrap_or(usize::MAX),
        limit: slice.limit as usize,
        since: parse_time(query.since.as_deref())?,
        until: parse_time(query.until.as_deref())?,
    };
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.run(move |services| {
        if let Some(node) = TreeNode::find(services.objects, &tip, &path)? {
            options.path = node.path;
        }
        let page = services.log(&tip, &options)?;
        let is_unfiltered =
            !options.follow && options.not.is_empty() && options.since.or(options.until).is_none();
        let total = match is_unfiltered {
            true => services.count(&tip, &options.path)?,
            false => count(services.objects, &tip, &options, services.cancel)?,
        };
        let commits = read_commits(services, &page.commits, &urls, details)?;
        Ok((commits, total as u64))
    });
    let (mut commits, total) = read.await?;
    attribute_commits(&state, &viewer, &base, &mut commits).await?;
    Ok(paging.respond(&commits, total))
}

async fn resolve_commit(view: &View, text: &str) -> Result<ObjectId, ApiError> {
    Ok(Revision::resolve(view, text, Expected::Commit).await?.tip)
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
    details: CommitDetails,
) -> Result<Vec<Commit>, ReadError> {
    let mut commits = Vec::with_capacity(ids.len());
    for id in ids {
        commits.extend(Commit::read(services, id, urls, details)?);
    }
    Ok(commits)
}

/// Gets a commit.
///
/// With `.diff` or `.patch` appended to `sha`, returns the commit as text. `binary=true` adds the
/// content of binary files to a diff.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/commits/{*sha}",
    tag = "repository",
    operation_id = "repoGetSingleCommit",
    params(("sha" = String, Path, description = "A commit id, branch or tag"), CommitDetails),
    responses(
        (status = 200, content((Commit = "application/json"), (String = "text/plain"))),
        (status = 413, description = "The patch is too large"),
    ),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, sha)): Path<(String, String, String)>,
    Query(details): Query<CommitDetails>,
    RawQuery(query): RawQuery,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    if let Some((format, sha)) = PatchFormat::split_suffix(&sha) {
        let format = format.with_query(query.as_deref());
        let tip = resolve_commit(&view, sha).await?;
        let read = view.run(move |services| CommitPatch::read(services, &tip, format));
        return match read.await? {
            CommitPatch::Text(text) => Ok(CommitPatch::response(text)),
            CommitPatch::NotFound => Err(ApiError::not_found()),
            CommitPatch::TooLarge => Err(too_large()),
        };
    }
    let tip = resolve_commit(&view, &sha).await?;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.run(move |services| Commit::read(services, &tip, &urls, details));
    let mut commit = read.await?.ok_or_else(ApiError::not_found)?;
    attribute_commits(&state, &viewer, &base, slice::from_mut(&mut commit)).await?;
    Ok(Json(commit).into_response())
}

fn too_large() -> ApiError {
    let message = "the patch is too large to be sent; fetch the commit instead";
    ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
}

async fn readable_fork(
    state: &AppState,
    viewer: &Viewer,
    repo: &Repository,
    place: &str,
) -> Result<Repository, ApiError> {
    let fork = find_related(state, viewer, repo, place).await?;
    let fork = fork.ok_or_else(ApiError::not_found)?;
    ApiError::require(authorize(viewer, Action::Read, Some(&fork)))?;
    Ok(fork)
}

/// Lists the commits that the head has and the base lacks.
///
/// The head may be in a related fork, as `owner:branch` or `owner/name:branch`. Without `page`,
/// returns the newest 1,000 at most.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/compare/{*basehead}",
    tag = "repository",
    operation_id = "repoCompareDiff",
    params(
        (
            "basehead" = String,
            Path,
            description = "`base...head`, or `head` alone to compare with the default branch",
        ),
        CommitDetails,
        PageQuery,
    ),
    responses((status = 200, body = Comparison)),
)]
pub(super) async fn compare(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, range)): Path<(String, String, String)>,
    Query(details): Query<CommitDetails>,
    paging: Paging,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let parts = range.split_once("...").or_else(|| range.split_once(".."));
    let (from, to) = parts.unwrap_or(("HEAD", &range));
    let from = resolve_commit(&view, from).await?;
    let (repo, view, mut ids) = match to.rsplit_once(':') {
        Some((place, to)) => {
            let fork = readable_fork(&state, &viewer, &repo, place).await?;
            let head = View::open(&state.git, &fork).await?;
            let to = resolve_commit(&head, to).await?;
            let ids = compare_across(&view, from, &head, to).await?.ahead;
            (fork, head, ids)
        }
        None => {
            let to = resolve_commit(&view, to).await?;
            let compared = view.run(move |services| services.compare(&from, &to));
            let ids = compared.await?.ahead;
            (repo.into_inner(), view, ids)
        }
    };
    let total_commits = ids.len();
    let is_paged = paging.requested_page().is_some_and(|page| page > 0);
    match is_paged {
        true => ids = paging.cut(ids).0,
        false => ids.truncate(MAX_COMPARED_COMMITS),
    }
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.run(move |services| read_commits(services, &ids, &urls, details));
    let mut commits = read.await?;
    attribute_commits(&state, &viewer, &base, &mut commits).await?;
    let comparison = Comparison {
        total_commits,
        commits,
    };
    Ok(match is_paged {
        true => paging.respond(&comparison, total_commits as u64),
        false => Json(comparison).into_response(),
    })
}
