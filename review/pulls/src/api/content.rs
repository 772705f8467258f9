//! Routes for a pull request's commits and files.

use axum::response::Response;
use frontend_content::{Commit, CommitDetails, RepoUrls, attribute_commits, decode_path};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, require_one_of};
use frontend_core::request::encode_path;
use git_services::{FileChange, FileDiff, LineOptions, Services, Whitespace};
use git_store::View;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Analysis;
use crate::analysis::counts_only;
use crate::api::InPull;

/// A file that a pull request changes.
#[derive(Debug, Serialize, ToSchema)]
struct ChangedFile {
    filename: String,
    /// The path before a rename.
    #[serde(skip_serializing_if = "Option::is_none")]
    previous_filename: Option<String>,
    /// `added`, `deleted`, `renamed` or `changed`.
    status: &'static str,
    additions: u32,
    deletions: u32,
    changes: u32,
    html_url: String,
    contents_url: String,
    raw_url: String,
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct FilesQuery {
    /// Starts the list at this file.
    #[serde(rename = "skip-to")]
    skip_to: String,
    /// The changes that are not counted: `show-all` (none), `ignore-change` or `ignore-all`.
    whitespace: String,
}

impl ChangedFile {
    fn new(
        change: &FileChange,
        diff: &FileDiff,
        analysis: &Analysis,
        base: &str,
        repository: &str,
    ) -> Self {
        let filename = decode_path(change.path());
        let previous = change
            .before
            .as_ref()
            .filter(|_| change.similarity.is_some());
        let (status, commit) = match (&change.before, &change.after) {
            (None, _) => ("added", analysis.head),
            (_, None) => ("deleted", analysis.merge_base),
            _ if previous.is_some() => ("renamed", analysis.head),
            _ => ("changed", analysis.head),
        };
        let path = encode_path(&filename);
        Self {
            filename,
            previous_filename: previous.map(|side| decode_path(&side.path)),
            status,
            additions: diff.added,
            deletions: diff.removed,
            changes: diff.added + diff.removed,
            html_url: format!("{base}/{repository}/src/commit/{commit}/{path}"),
            contents_url: format!("{base}/api/v1/repos/{repository}/contents/{path}?ref={commit}"),
            raw_url: format!("{base}/{repository}/raw/commit/{commit}/{path}"),
        }
    }
}

/// Lists a pull request's commits, newest first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/commits",
    tag = "repository",
    operation_id = "repoGetPullRequestCommits",
    params(("index" = u64, Path, description = "The number of the pull request"), CommitDetails, PageQuery),
    responses((status = 200, body = [Commit])),
)]
pub(super) async fn commits(
    InPull(context, pull): InPull,
    Query(details): Query<CommitDetails>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let state = context.pulls.state();
    let (view, page) = (View::open(&state.git, &context.repo).await?, paging.clone());
    let urls = RepoUrls::new(context.base.as_str(), &context.repo.full_name());
    let read = view.run(move |services| {
        let ((ids, total), mut commits) =
            (page.cut(pull.analysis.commit_ids(services)?), Vec::new());
        for id in ids {
            commits.extend(Commit::read(services, &id, &urls, details)?);
        }
        Ok((commits, total))
    });
    let (mut commits, total) = read.await?;
    attribute_commits(state, &context.viewer, &context.base, &mut commits).await?;
    Ok(paging.respond(&commits, total))
}

/// Lists a pull request's changed files.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/files",
    tag = "repository",
    operation_id = "repoGetPullRequestFiles",
    params(("index" = u64, Path, description = "The number of the pull request"), FilesQuery, PageQuery),
    responses((status = 200, body = [ChangedFile])),
)]
pub(super) async fn files(
    InPull(context, pull): InPull,
    Query(query): Query<FilesQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    require_one_of(
        "whitespace",
        &query.whitespace,
        &["", "show-all", "ignore-change", "ignore-all"],
    )?;
    let whitespace = match query.whitespace.to_ascii_lowercase().as_str() {
        "ignore-all" => Whitespace::IgnoreAll,
        "ignore-change" => Whitespace::IgnoreAmount,
        _ => Whitespace::Exact,
    };
    let options = LineOptions {
        whitespace,
        ..counts_only()
    };
    let (view, page) = (
        View::open(&context.pulls.state().git, &context.repo).await?,
        paging.clone(),
    );
    let (base, name) = (context.base, context.repo.full_name());
    let read = view.run(move |services| {
        let mut changes = pull.analysis.changes(services)?;
        if !query.skip_to.is_empty() {
            let start = changes
                .iter()
                .position(|change| decode_path(change.path()) == query.skip_to);
            let Some(start) = start else {
                return Ok(None);
            };
            changes.drain(..start);
        }
        let ((changes, total), mut files) = (page.cut(changes), Vec::new());
        for change in changes {
            let diff = services.diff_file(&change, &options)?;
            files.push(ChangedFile::new(
                &change,
                &diff,
                &pull.analysis,
                base.as_str(),
                &name,
            ));
        }
        Ok(Some((files, total)))
    });
    let unknown = || {
        ApiError::invalid(
            "invalid query parameter `skip-to`: the pull request does not change this file",
        )
    };
    let (files, total) = read.await?.ok_or_else(unknown)?;
    Ok(paging.respond(&files, total))
}
