//! File downloads: the stored blob (`raw`), or the LFS object that it points to (`media`).

use std::sync::Arc;

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::lfs::LfsObject;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::limits::RAW_FILE_BYTES;
use frontend_core::request::{Peer, part};
use git_id::ObjectId;
use git_services::Mode;
use git_store::{View, ViewError};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};

use crate::content::parse_pointer;

/// Media types, by extension, of image formats that cannot contain scripts.
const IMAGES: &[(&str, &str)] = &[
    ("png", "image/png"),
    ("jpg", "image/jpeg"),
    ("jpeg", "image/jpeg"),
    ("gif", "image/gif"),
    ("webp", "image/webp"),
];

/// The content security policy for raw files, which allows nothing.
const RAW_POLICY: &str = "default-src 'none'; sandbox; frame-ancestors 'none'";

/// The number of leading bytes that are checked to detect binary content, as in git.
const SNIFFED_BYTES: usize = 8000;

/// Returns whether content is text that a page can show.
pub(crate) fn is_text(content: &[u8]) -> bool {
    !content[..content.len().min(SNIFFED_BYTES)].contains(&0)
}

/// A file to download unchanged.
#[derive(Debug)]
pub(crate) struct RawFile {
    id: ObjectId,
    /// The media type, if the name is that of an image.
    image_type: Option<&'static str>,
    /// `None` if the file exceeds the size limit.
    content: Option<Vec<u8>>,
}

impl RawFile {
    /// Reads the file at a path of a commit. Returns `None` if there is no file.
    pub(crate) async fn read(
        view: &View,
        tip: ObjectId,
        path: &str,
    ) -> Result<Option<Self>, ViewError> {
        let image_type = image_type(path);
        let path = path.as_bytes().to_vec();
        let read = view.read(move |objects| {
            let Some(commit) = objects.commit(&tip)? else {
                return Ok(None);
            };
            let entry = objects.entry_at_path(&commit.tree, &path)?;
            let is_blob = |mode| matches!(mode, Mode::File | Mode::Executable | Mode::Link);
            let Some(entry) = entry.filter(|entry| is_blob(Mode::of(entry.mode))) else {
                return Ok(None);
            };
            let Some(header) = objects.header(&entry.id)? else {
                return Ok(None);
            };
            let content = match header.size <= RAW_FILE_BYTES {
                true => objects.read(&entry.id)?.map(|object| object.data),
                false => None,
            };
            Ok(Some(Self {
                id: entry.id,
                image_type,
                content,
            }))
        });
        read.await
    }
}

/// A request for a file. Its errors are rendered as JSON or as a page, depending on the route.
#[derive(Debug)]
pub(crate) struct Download {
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
    pub(crate) fn raw(self, file: RawFile) -> Result<Response, ApiError> {
        let content = file.content.ok_or_else(|| {
            let message = "the file is too large to be sent; clone the repository instead";
            ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
        })?;
        let mut headers = HeaderMap::new();
        let length = content.len() as u64;
        let (status, range) = part(&self.headers, &file.id.to_string(), length, &mut headers);
        set_policies(&mut headers);
        let Some(range) = range else {
            return Ok((status, headers).into_response());
        };
        let content_type = file.image_type.unwrap_or_else(|| match is_text(&content) {
            true => "text/plain; charset=utf-8",
            false => "application/octet-stream",
        });
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
        let body = match status {
            StatusCode::PARTIAL_CONTENT => {
                content[to_usize(range.start)..to_usize(range.end)].to_vec()
            }
            _ => content,
        };
        Ok((status, headers, body).into_response())
    }

    /// Like [`Self::raw`], but responds with the LFS object if the file is a pointer.
    pub(crate) async fn media(
        self,
        repo: &Repository,
        file: RawFile,
    ) -> Result<Response, ApiError> {
        let Some(pointer) = file.content.as_deref().and_then(parse_pointer) else {
            return self.raw(file);
        };
        let mut response = self.lfs_object(repo, pointer).await?;
        let headers = response.headers_mut();
        set_policies(headers);
        if let Some(image_type) = file.image_type {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(image_type));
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

/// Makes caches revalidate a file, and stops browsers from running it.
fn set_policies(headers: &mut HeaderMap) {
    for (name, value) in [
        (header::CACHE_CONTROL, "private, no-cache"),
        (header::CONTENT_SECURITY_POLICY, RAW_POLICY),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

fn image_type(path: &str) -> Option<&'static str> {
    let (_, extension) = path.rsplit_once('.')?;
    let mut images = IMAGES.iter();
    let found = images.find(|(known, _)| extension.eq_ignore_ascii_case(known));
    found.map(|(_, media_type)| *media_type)
}

/// Converts an offset into an in-memory buffer.
fn to_usize(position: u64) -> usize {
    usize::try_from(position).unwrap_or(usize::MAX)
}
