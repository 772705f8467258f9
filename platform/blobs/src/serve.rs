//! Serving a blob over HTTP: HEAD, conditional requests and ranges (RFC 9110).

use std::ops::{Bound, Range};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use headers::{
    AcceptRanges, ContentLength, ContentRange, ContentType, ETag, HeaderMapExt, IfNoneMatch,
    IfRange,
};
use http::{HeaderMap, Method, Response, StatusCode};
use http_body::Frame;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};

use crate::{Blob, BlobError, Blobs};

/// The body of a served blob. After an error it ends short of its `Content-Length`.
pub type Body = UnsyncBoxBody<Bytes, BlobError>;

/// The part of a blob that a request selects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ByteRange {
    /// No range, or one that may be ignored: malformed, in another unit, or one of several.
    Whole,
    /// One non-empty range.
    Partial(Range<u64>),
    /// A range that starts past the end.
    Unsatisfiable,
}

impl ByteRange {
    /// Evaluates the `Range` header for content of `size` bytes.
    pub fn of(headers: &HeaderMap, size: u64) -> Self {
        let Some(header) = headers.typed_get::<headers::Range>() else {
            return Self::Whole;
        };
        if header.satisfiable_ranges(u64::MAX).count() != 1 {
            return Self::Whole;
        }
        let range = match header.satisfiable_ranges(size).next() {
            // `headers` drops a suffix that is longer than the content; it selects everything.
            None => 0..size,
            Some((Bound::Included(first), Bound::Unbounded)) => first..size,
            Some((Bound::Included(first), Bound::Included(last))) if first <= last => {
                first..size.min(last.saturating_add(1))
            }
            Some(_) => return Self::Whole,
        };
        match range.is_empty() {
            true => Self::Unsatisfiable,
            false => Self::Partial(range),
        }
    }
}

impl Blobs {
    /// Responds to a `GET` or `HEAD` request for a blob that the client may read, with 200, 206,
    /// 304 or 416. The entity tag is the SHA-256 in hexadecimal.
    ///
    /// The first block is read before this returns, so an unreadable blob is an error and not a
    /// truncated response.
    #[boxed::future]
    pub async fn serve(
        &self,
        blob: &Blob,
        method: &Method,
        request: &HeaderMap,
    ) -> Result<Response<Body>, BlobError> {
        let tag = hex::encode(blob.digest.as_bytes());
        self.serve_tagged(blob, &tag, method, request).await
    }

    /// Like [`Self::serve`] with the caller's entity tag, given without quotes.
    #[boxed::future]
    pub async fn serve_tagged(
        &self,
        blob: &Blob,
        tag: &str,
        method: &Method,
        request: &HeaderMap,
    ) -> Result<Response<Body>, BlobError> {
        self.require_resident(blob.domain).await?;
        let mut response = Response::new(Body::default());
        let etag: Option<ETag> = format!("\"{tag}\"").parse().ok();
        if let Some(etag) = &etag {
            response.headers_mut().typed_insert(etag.clone());
            let condition = request.typed_get::<IfNoneMatch>();
            if condition.is_some_and(|condition| !condition.precondition_passes(etag)) {
                *response.status_mut() = StatusCode::NOT_MODIFIED;
                return Ok(response);
            }
        }
        let headers = response.headers_mut();
        headers.typed_insert(AcceptRanges::bytes());
        let selected = match request.typed_get::<IfRange>() {
            Some(condition) if condition.is_modified(etag.as_ref(), None) => ByteRange::Whole,
            _ => ByteRange::of(request, blob.size),
        };
        let (status, range) = match selected {
            ByteRange::Whole => (StatusCode::OK, 0..blob.size),
            ByteRange::Partial(range) => {
                if let Ok(header) = ContentRange::bytes(range.clone(), blob.size) {
                    headers.typed_insert(header);
                }
                (StatusCode::PARTIAL_CONTENT, range)
            }
            ByteRange::Unsatisfiable => {
                headers.typed_insert(ContentRange::unsatisfied_bytes(blob.size));
                (StatusCode::RANGE_NOT_SATISFIABLE, 0..0)
            }
        };
        headers.typed_insert(ContentType::octet_stream());
        headers.typed_insert(ContentLength(range.end - range.start));
        *response.status_mut() = status;
        if method != Method::HEAD {
            *response.body_mut() = self.body(blob, range).await?;
        }
        Ok(response)
    }

    async fn body(&self, blob: &Blob, range: Range<u64>) -> Result<Body, BlobError> {
        let len = range.end - range.start;
        self.require_readable(blob, range.clone()).await?;
        let mut reader = self.read(blob, range);
        let first = reader.next().await?.unwrap_or_default();
        if first.len() as u64 == len {
            let body = Full::new(first).map_err(|never| match never {});
            return Ok(body.boxed_unsync());
        }
        let digest = blob.digest;
        let rest = reader.into_stream().inspect_err(move |error| {
            tracing::warn!(blob = %digest, %error, "blob download failed midway");
        });
        let frames = stream::iter([Ok(first)]).chain(rest).map_ok(Frame::data);
        Ok(StreamBody::new(frames).boxed_unsync())
    }
}
