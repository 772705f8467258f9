use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::{Extension, Json};
use domain::{Action, Viewer};
use git_services::{SearchError, SearchOptions, Services as _};
use serde::{Deserialize, Serialize};

use crate::content::resolve;
use crate::limits::{FOUND_LINES, LONGEST_SEARCH};
use frontend_core::AppState;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::BaseUrl;
use frontend_core::request::encode_path;
use git_store::View;

#[derive(Debug, Deserialize)]
pub(super) struct Asked {
    q: String,
    #[serde(rename = "ref")]
    revision: Option<String>,
    #[serde(default)]
    path: String,
    #[serde(default)]
    regex: bool,
    #[serde(default)]
    ignore_case: bool,
    limit: Option<usize>,
}

/// Lines that have what was looked for.
#[derive(Debug, Serialize)]
pub(super) struct Found {
    /// There may be more.
    truncated: bool,
    matches: Vec<Match>,
}

#[derive(Debug, Serialize)]
struct Match {
    path: String,
    line: usize,
    text: String,
    html_url: String,
}

/// `GET /repos/{owner}/{name}/search`: text, or a regular expression, in the files of a revision.
pub(super) async fn search(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name)): Path<(String, String)>,
    asked: Result<Query<Asked>, axum::extract::rejection::QueryRejection>,
) -> Result<Json<Found>, ApiError> {
    let Query(asked) = asked.map_err(|error| ApiError::invalid(error.body_text()))?;
    if asked.q.is_empty() {
        return Err(ApiError::invalid("q is what to look for"));
    }
    let row = lookup::repository(&state, &viewer, Action::Read, &owner, &name).await?;
    let view = View::open(&state.git, &row).await?;
    let tip = resolve(&view, asked.revision.as_deref()).ok_or_else(ApiError::not_found)?;
    let options = SearchOptions {
        pattern: asked.q,
        is_regex: asked.regex,
        ignore_case: asked.ignore_case,
        path: asked.path.trim_matches('/').as_bytes().to_vec(),
        limit: asked.limit.unwrap_or(FOUND_LINES).min(FOUND_LINES),
    };
    let commit = tip.tip;
    let work = view.work_for(LONGEST_SEARCH, move |services| {
        let Some(commit) = services.objects.commit(&commit)? else {
            return Ok(None);
        };
        match services.search(&commit.tree, &options) {
            Err(SearchError::Read(error)) => Err(error),
            found => Ok(Some(found)),
        }
    });
    let found = work.await?.ok_or_else(ApiError::not_found)?;
    let found = found.map_err(|error| ApiError::invalid(error.to_string()))?;
    let page = format!("{}/{}/src/commit/{commit}", base.as_str(), row.full_name());
    let matches = found.lines.into_iter().map(|line| {
        let path = String::from_utf8_lossy(&line.path).into_owned();
        Match {
            html_url: format!("{page}/{}#L{}", encode_path(&path), line.line),
            path,
            line: line.line,
            text: String::from_utf8_lossy(&line.text).into_owned(),
        }
    });
    Ok(Json(Found {
        truncated: found.is_cut,
        matches: matches.collect(),
    }))
}
