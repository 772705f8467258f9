use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use frontend_content::{Expected, Revision, decode_path};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::{BaseUrl, encode_path};
use frontend_markup::text::decode_lossy;
use git_services::{SearchError, SearchOptions, Services as _};
use git_store::View;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::limits::{MAX_SEARCH_MATCHES, SEARCH_TIMEOUT};

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct CodeSearchQuery {
    /// The text or regular expression to search for.
    q: String,
    /// The branch, tag or commit; by default the default branch.
    #[serde(rename = "ref", default)]
    revision: String,
    /// Only files below this path.
    #[serde(default)]
    path: String,
    /// Whether `q` is a regular expression.
    #[serde(default)]
    regex: bool,
    /// Whether case is ignored.
    #[serde(default)]
    ignore_case: bool,
    /// The most matches to return: 1,000 by default and at most.
    limit: Option<usize>,
}

/// The lines that match a code search.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct CodeSearchResults {
    /// Whether the search stopped early, so that there may be more matches.
    truncated: bool,
    matches: Vec<CodeSearchMatch>,
}

/// A line that matches a code search.
#[derive(Debug, Serialize, ToSchema)]
struct CodeSearchMatch {
    path: String,
    line: usize,
    text: String,
    html_url: String,
}

/// Searches the files of a revision.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/search",
    tag = "repository",
    operation_id = "repoSearchCode",
    params(CodeSearchQuery),
    responses((status = 200, body = CodeSearchResults)),
)]
pub(super) async fn search(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<CodeSearchQuery>,
    repo: Repo<Read>,
) -> Result<Json<CodeSearchResults>, ApiError> {
    if query.q.is_empty() {
        return Err(ApiError::invalid("q must not be empty"));
    }
    let view = View::open(&state.git, &repo).await?;
    let tip = Revision::resolve(&view, &query.revision, Expected::Commit).await?;
    let options = SearchOptions {
        pattern: query.q,
        is_regex: query.regex,
        ignore_case: query.ignore_case,
        path: query.path.trim_matches('/').as_bytes().to_vec(),
        limit: query
            .limit
            .filter(|limit| *limit > 0)
            .unwrap_or(MAX_SEARCH_MATCHES)
            .min(MAX_SEARCH_MATCHES),
    };
    let commit = tip.tip;
    let work = view.run_with_timeout(SEARCH_TIMEOUT, move |services| {
        let Some(commit) = services.objects.commit(&commit)? else {
            return Ok(None);
        };
        match services.search(&commit.tree, &options) {
            Err(SearchError::Read(error)) => Err(error),
            results => Ok(Some(results)),
        }
    });
    let results = work.await?.ok_or_else(ApiError::not_found)?;
    let results = results.map_err(|error| ApiError::invalid(error.to_string()))?;
    let page = format!("{}/{}/src/commit/{commit}", base.as_str(), repo.full_name());
    let matches = results.lines.into_iter().map(|line| {
        let path = decode_path(&line.path);
        CodeSearchMatch {
            html_url: format!("{page}/{}#L{}", encode_path(&path), line.line),
            path,
            line: line.line,
            text: decode_lossy(&line.text).into_owned(),
        }
    });
    Ok(Json(CodeSearchResults {
        truncated: results.is_cut,
        matches: matches.collect(),
    }))
}
