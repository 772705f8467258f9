use axum::response::{IntoResponse, Response};
use frontend_core::limits::RAW_FILE_BYTES;
use frontend_core::request::part;
use git_id::ObjectId;
use git_pack::Kind;
use git_services::Mode;
use git_store::{View, ViewError};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};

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
        let path = path.as_bytes().to_vec();
        let read = view.read(move |objects| {
            let header = objects.header(&tip)?;
            if header.is_none_or(|header| header.kind != Kind::Commit) {
                return Ok(None);
            }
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
                content,
            }))
        });
        read.await
    }

    /// Responds with the file or the requested range (RFC 9110, section 14), with headers that stop
    /// browsers from running it. Returns `None` if the file is too large.
    pub(crate) fn into_response(self, path: &str, request_headers: &HeaderMap) -> Option<Response> {
        let content = self.content?;
        let mut headers = HeaderMap::new();
        let length = content.len() as u64;
        let (status, range) = part(request_headers, &self.id.to_string(), length, &mut headers);
        let mut set = |name: HeaderName, value: &'static str| {
            headers.insert(name, HeaderValue::from_static(value));
        };
        set(header::CACHE_CONTROL, "private, no-cache");
        set(header::CONTENT_SECURITY_POLICY, RAW_POLICY);
        let Some(range) = range else {
            return Some((status, headers).into_response());
        };
        set(header::CONTENT_TYPE, content_type(path, &content));
        let body = match status {
            StatusCode::PARTIAL_CONTENT => {
                content[to_usize(range.start)..to_usize(range.end)].to_vec()
            }
            _ => content,
        };
        Some((status, headers, body).into_response())
    }
}

fn content_type(path: &str, content: &[u8]) -> &'static str {
    let extension = path.rsplit_once('.');
    let extension = extension.map(|(_, extension)| extension.to_ascii_lowercase());
    let image = extension
        .and_then(|extension| IMAGES.iter().find(|(known, _)| *known == extension))
        .map(|(_, content_type)| *content_type);
    match image {
        Some(content_type) => content_type,
        None if is_text(content) => "text/plain; charset=utf-8",
        None => "application/octet-stream",
    }
}

/// Converts an offset into an in-memory buffer.
fn to_usize(position: u64) -> usize {
    usize::try_from(position).unwrap_or(usize::MAX)
}
