//! Responses that carry a user's file.

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, header};

use crate::request::part;

/// The content security policy for files. An SVG image can style itself, but run nothing.
const FILE_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; \
     media-src 'self'; sandbox; frame-ancestors 'none'";

/// Makes caches revalidate a file, and stops browsers from running it.
pub fn set_file_policies(headers: &mut HeaderMap) {
    for (name, value) in [
        (header::CACHE_CONTROL, "private, no-cache"),
        (header::CONTENT_SECURITY_POLICY, FILE_POLICY),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

/// Responds with a file in memory, or with the requested range of it. `tag` is its entity tag.
pub fn file_response(
    request: &HeaderMap,
    tag: &str,
    media_type: &str,
    content: Vec<u8>,
) -> Response {
    let mut headers = HeaderMap::new();
    let (status, range) = part(request, tag, content.len() as u64, &mut headers);
    set_file_policies(&mut headers);
    let Some(range) = range else {
        return (status, headers).into_response();
    };
    if let Ok(media_type) = HeaderValue::from_str(media_type) {
        headers.insert(header::CONTENT_TYPE, media_type);
    }
    let [start, end] = [range.start, range.end].map(|at| usize::try_from(at).unwrap_or(usize::MAX));
    (status, headers, Bytes::from(content).slice(start..end)).into_response()
}
