//! File downloads: the stored blob (`raw`), or the LFS object that it points to (`media`).

use std::sync::Arc;

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::Response;
use domain::lfs::{LfsObject, parse_pointer};
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::limits::RAW_FILE_BYTES;
use frontend_core::request::{Peer, file_response, set_file_policies};
use frontend_markup::media_type;
use frontend_markup::text::decode;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;
use git_store::{View, ViewError};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};

use crate::tree::{TreeNode, read_blob};

/// The most bytes from which the character set of a file is detected.
const CHARSET_SAMPLE_BYTES: usize = 256 << 10;

/// The number of leading bytes that are checked to detect binary content, as in git.
const SNIFFED_BYTES: usize = 8000;

/// Returns whether git treats content as text.
pub fn is_text(content: &[u8]) -> bool {
    !content[..content.len().min(SNIFFED_BYTES)].contains(&0)
}

/// Returns the media type of plain text, with its character set; `None` for binary content.
pub(crate) fn text_type(content: &[u8]) -> Option<String> {
    let charset = match is_text(content) && str::from_utf8(content).is_ok() {
        true => "UTF-8",
        false => decode(&content[..content.len().min(CHARSET_SAMPLE_BYTES)])?.encoding,
    };
    Some(format!(
        "text/plain; charset={}",
        charset.to_ascii_lowercase()
    ))
}

/// A file to download unchanged.
#[derive(Debug)]
pub struct RawFile {
    id: ObjectId,
    /// The media type, if the name is that of an image, audio or video file.
    media_type: Option<&'static str>,
    /// The media type, if the content is text.
    text_type: Option<String>,
    /// `None` if the file exceeds the size limit.
    content: Option<Vec<u8>>,
}

/// A function that finds a path in a commit.
type Lookup = fn(&Objects, &ObjectId, &str) -> Result<Option<TreeNode>, ReadError>;

impl RawFile {
    /// Reads the file or symbolic link at a path of a commit. Returns `None` if there is neither.
    #[boxed::future]
    pub async fn read(view: &View, tip: ObjectId, path: &str) -> Result<Option<Self>, ViewError> {
        Self::read_with(view, tip, path, TreeNode::find).await
    }

    /// Like [`Self::read`], with another way to find the path.
    #[boxed::future]
    pub async fn read_with(
        view: &View,
        tip: ObjectId,
        path: &str,
        lookup: Lookup,
    ) -> Result<Option<Self>, ViewError> {
        let path = path.to_owned();
        let read = view.read(move |objects| {
            let is_blob = |node: &TreeNode| node.mode.is_file() || node.mode == Mode::Link;
            let Some(node) = lookup(objects, &tip, &path)?.filter(is_blob) else {
                return Ok(None);
            };
            let content = read_blob(objects, &node.id, RAW_FILE_BYTES)?;
            Ok(Some(Self {
                id: node.id,
                media_type: media_type(&path),
                text_type: content.as_deref().and_then(text_type),
                content,
            }))
        });
        read.await
    }
}

/// A request for a file. Its errors are rendered as JSON or as a page, depending on the route.
#[derive(Debug)]
pub struct Download {
    state: Arc<AppState>,
    method: Method,
    headers: HeaderMap,
    tenant: Tenant,
}

impl FromRequestParts<Arc<AppState>> for Download {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        Ok(Self {
            state: Arc::clone(state),
            method: parts.method.clone(),
            headers: parts.headers.clone(),
            tenant: Tenant::of(viewer, Peer::of(&parts.extensions)),
        })
    }
}

impl Download {
    /// Responds with the stored file or the requested range of it (RFC 9110, section 14).
    pub fn raw(self, file: RawFile) -> Result<Response, ApiError> {
        let content = file.content.ok_or_else(|| {
            let message = "the file is too large to be sent; clone the repository instead";
            ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
        })?;
        let media_type = file.media_type.or(file.text_type.as_deref());
        let media_type = media_type.unwrap_or("application/octet-stream");
        Ok(file_response(
            &self.headers,
            &file.id.to_string(),
            media_type,
            content,
        ))
    }

    /// Like [`Self::raw`], but responds with the LFS object if the file is a pointer.
    #[boxed::future]
    pub async fn media(self, repo: &Repository, file: RawFile) -> Result<Response, ApiError> {
        let Some(pointer) = file.content.as_deref().and_then(parse_pointer) else {
            return self.raw(file);
        };
        let mut response = self.lfs_object(repo, pointer).await?;
        let headers = response.headers_mut();
        set_file_policies(headers);
        if let Some(media_type) = file.media_type {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
        }
        Ok(response)
    }

    /// Streams an LFS object, holding a fetch permit until the end.
    async fn lfs_object(self, repo: &Repository, pointer: LfsObject) -> Result<Response, ApiError> {
        let (state, id) = (&self.state, pointer.id);
        // Knowing a digest grants nothing: the object must have been uploaded to this repository.
        let object = state.forge.lfs.find(repo.key, &[id]).await?.pop();
        let object = object.ok_or_else(|| {
            let message = format!("LFS object {id} was never uploaded; run git lfs push --all");
            ApiError::new(StatusCode::NOT_FOUND, message)
        })?;
        let cost = Cost::of_fetch(Some(object.size));
        let permit = state.fetches.enter(self.tenant, cost).await?;
        let blob = state.forge.lfs.blob(repo, object).await?;
        let response = state.forge.blobs.serve(&blob, &self.method, &self.headers);
        let response = response.await?;
        Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))))
    }
}
