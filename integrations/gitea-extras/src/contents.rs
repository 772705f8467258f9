//! Reading a path with chosen details, and several files at once.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path};
use axum::{Extension, Json};
use domain::Viewer;
use domain::tokens::{Level, TokenPermission};
use frontend_content::{
    Contents, ContentsDetails, PathContents, RepoUrls, read_path, resolve_commit,
};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::permitted;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use git_store::View;
use http::StatusCode;
use http::request::Parts;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::limits::{FILES, FILES_BYTES};

/// The code of a repository that the viewer may read.
pub(crate) struct Code {
    pub(crate) view: View,
    pub(crate) urls: RepoUrls,
}

impl FromRequestParts<Arc<AppState>> for Code {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repo = Repo::<Read>::from_request_parts(parts, state).await?;
        Ok(Self {
            urls: RepoUrls::new(BaseUrl::from_parts(parts).as_str(), &repo.full_name()),
            view: View::open(&state.git, &repo).await?,
        })
    }
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct RefQuery {
    /// The branch, tag or commit; by default the default branch.
    #[serde(rename = "ref", default)]
    pub(crate) revision: String,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct IncludesQuery {
    /// Any of `file_content`, `lfs_metadata`, `commit_metadata` and `commit_message`, with commas.
    #[serde(default)]
    includes: String,
}

impl IncludesQuery {
    fn details(&self) -> Result<ContentsDetails, ApiError> {
        let mut details = ContentsDetails::default();
        for name in self.includes.split(',').map(str::trim) {
            match name {
                "" => {}
                "file_content" => details.content = true,
                "lfs_metadata" => details.lfs = true,
                "commit_metadata" => details.commit = true,
                "commit_message" => details.message = true,
                _ => {
                    let message = format!(
                        "invalid `includes`: {name:?} is none of file_content, lfs_metadata, \
                         commit_metadata and commit_message"
                    );
                    return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
                }
            }
        }
        Ok(details)
    }
}

/// Either a file or the entries of a directory.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct ContentsExtResponse {
    #[serde(skip_serializing_if = "Option::is_none")]
    file_contents: Option<Contents>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dir_contents: Option<Vec<Contents>>,
}

/// The files to read.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct GetFilesOptions {
    /// Their paths.
    #[serde(default)]
    files: Vec<String>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct BodyQuery {
    /// The paths as JSON, such as `{"files": ["README.md"]}`.
    #[serde(default)]
    body: String,
}

impl Code {
    async fn read(
        &self,
        revision: &str,
        path: &str,
        details: ContentsDetails,
    ) -> Result<Option<PathContents>, ApiError> {
        read_path(&self.view, self.urls.clone(), revision, path, details).await
    }

    async fn describe(
        &self,
        revision: &str,
        path: &str,
        includes: &IncludesQuery,
    ) -> Result<Json<ContentsExtResponse>, ApiError> {
        let mut response = ContentsExtResponse::default();
        let found = self.read(revision, path, includes.details()?).await?;
        match found.ok_or_else(ApiError::not_found)? {
            PathContents::File(file) => response.file_contents = Some(*file),
            PathContents::Directory(entries) => response.dir_contents = Some(entries),
        }
        Ok(Json(response))
    }

    async fn files(
        &self,
        revision: &str,
        paths: &[String],
    ) -> Result<Json<Vec<Option<Contents>>>, ApiError> {
        resolve_commit(&self.view, revision).await?;
        let (mut files, mut bytes) = (Vec::new(), 0);
        for path in paths.iter().take(FILES) {
            let file = match self.read(revision, path, ContentsDetails::STANDARD).await? {
                Some(PathContents::File(file)) => Some(*file),
                Some(PathContents::Directory(_)) | None => None,
            };
            bytes += file.as_ref().map_or(0, Contents::content_len);
            if bytes > FILES_BYTES {
                break;
            }
            files.push(file);
        }
        Ok(Json(files))
    }
}

/// Lists the root directory, with the chosen details.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/contents-ext",
    tag = "repository",
    operation_id = "repoGetContentsExtList",
    params(RefQuery, IncludesQuery),
    responses((status = 200, body = ContentsExtResponse), (status = 400)),
)]
pub(crate) async fn root(
    code: Code,
    Query(query): Query<RefQuery>,
    Query(includes): Query<IncludesQuery>,
) -> Result<Json<ContentsExtResponse>, ApiError> {
    code.describe(&query.revision, "", &includes).await
}

/// Gets a file or lists a directory, with the chosen details.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/contents-ext/{*filepath}",
    tag = "repository",
    operation_id = "repoGetContentsExt",
    params(
        ("filepath" = String, Path, description = "The file or directory; `.` for the root"),
        RefQuery,
        IncludesQuery,
    ),
    responses((status = 200, body = ContentsExtResponse), (status = 400)),
)]
pub(crate) async fn get(
    code: Code,
    Path((_, _, path)): Path<(String, String, String)>,
    Query(query): Query<RefQuery>,
    Query(includes): Query<IncludesQuery>,
) -> Result<Json<ContentsExtResponse>, ApiError> {
    let path = if path == "." { "" } else { &path };
    code.describe(&query.revision, path, &includes).await
}

/// Gets several files with their content.
///
/// A path that is no file gives `null`. The list ends early after 30 files or 32 MiB.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/file-contents",
    tag = "repository",
    operation_id = "repoGetFileContents",
    params(RefQuery, BodyQuery),
    responses((status = 200, body = [Option<Contents>]), (status = 400)),
)]
pub(crate) async fn get_files(
    code: Code,
    Query(query): Query<RefQuery>,
    Query(BodyQuery { body }): Query<BodyQuery>,
) -> Result<Json<Vec<Option<Contents>>>, ApiError> {
    let options: GetFilesOptions = serde_json::from_str(&body).map_err(|error| {
        let message = format!(r#"invalid `body`: expected {{"files": [PATH]}}: {error}"#);
        ApiError::new(StatusCode::BAD_REQUEST, message)
    })?;
    code.files(&query.revision, &options.files).await
}

/// Gets several files, named in the body.
///
/// This method needs credentials and, as in Gitea, the scope `write:repository`.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/file-contents",
    tag = "repository",
    operation_id = "repoGetFileContentsPost",
    params(RefQuery),
    request_body = GetFilesOptions,
    responses((status = 200, body = [Option<Contents>])),
)]
pub(crate) async fn post_files(
    code: Code,
    Extension(viewer): Extension<Viewer>,
    Query(query): Query<RefQuery>,
    Body(options): Body<GetFilesOptions>,
) -> Result<Json<Vec<Option<Contents>>>, ApiError> {
    permitted(&viewer, Level::Write, TokenPermission::Contents)?;
    code.files(&query.revision, &options.files).await
}
