use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, RawQuery, State};
use axum::response::Response;
use domain::Viewer;
use frontend_content::{ArchiveRequest, stream_archive};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::Peer;
use git_store::View;
use http::Extensions;
use percent_encoding::percent_decode_str;

/// Downloads an archive of a revision.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/archive/{*archive}",
    tag = "repository",
    operation_id = "repoGetArchive",
    params(
        ("archive" = String, Path, description = "A revision and a format, as in `main.zip`"),
        ("path" = Option<Vec<String>>, Query, description = "Paths to include; by default all"),
    ),
    responses((status = 200, content_type = "application/octet-stream")),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((_, _, name)): Path<(String, String, String)>,
    RawQuery(query): RawQuery,
    extensions: Extensions,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let paths = query_paths(query.as_deref().unwrap_or_default());
    let request = ArchiveRequest::resolve(&view, &name, paths).await?;
    let peer = Peer::of(&extensions);
    Ok(stream_archive(&state, &view, &repo, &viewer, peer, request).await?)
}

/// Returns the values of `path` in a query, as bytes because git paths need not be UTF-8.
fn query_paths(query: &str) -> Vec<Vec<u8>> {
    query
        .split('&')
        .filter_map(|pair| pair.strip_prefix("path="))
        .map(|value| percent_decode_str(&value.replace('+', " ")).collect())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::query_paths;

    #[test]
    fn paths_are_decoded() {
        let paths = query_paths("x=1&path=a%2Fb+c&path=100%&path=");
        assert_eq!(paths, [b"a/b c".to_vec(), b"100%".to_vec(), Vec::new()]);
    }
}
