//! The bytes of a response's body, resumed when the connection breaks or stalls.

use bytes::Bytes;
use headers::{ContentLength, ContentRange, HeaderMapExt};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use platform_outbound::{HttpError, HttpResponse, Retries, RetryPolicy, Transient};
use tokio::time::timeout;

use crate::UpstreamError;
use crate::fetch::Read;
use crate::limits::MAX_RESUMES;

/// A body that may arrive in several responses. It never joins parts of two versions unnoticed.
pub(crate) struct Transfer<'a> {
    read: &'a Read,
    response: HttpResponse,
    /// The headers of the first response.
    pub(crate) headers: HeaderMap,
    /// Whether the content changed between two responses.
    pub(crate) has_changed: bool,
    /// The number of bytes that were returned.
    received: u64,
    checksum: crc32fast::Hasher,
    /// The position of `response` in the body. It is behind `received` after a restart.
    position: u64,
    /// The checksum of the bytes that arrived again after a restart.
    repeated: crc32fast::Hasher,
    resumes: usize,
    /// The policy for the attempts to get the next byte.
    policy: RetryPolicy,
}

fn length_of(headers: &HeaderMap) -> Option<u64> {
    headers.typed_get::<ContentLength>().map(|it| it.0)
}

/// Returns the value for `If-Range`, which cannot be a weak tag.
fn validator(headers: &HeaderMap) -> Option<&HeaderValue> {
    match headers.get(header::ETAG) {
        Some(tag) => Some(tag).filter(|it| it.as_bytes().starts_with(b"\"")),
        None => headers.get(header::LAST_MODIFIED),
    }
}

impl<'a> Transfer<'a> {
    /// Starts with a 200 response. With a stale copy to fall back on, it gives up sooner.
    pub(crate) fn new(read: &'a Read, response: HttpResponse, has_copy: bool) -> Self {
        Self {
            read,
            headers: response.headers().clone(),
            response,
            has_changed: false,
            received: 0,
            checksum: crc32fast::Hasher::new(),
            position: 0,
            repeated: crc32fast::Hasher::new(),
            resumes: 0,
            policy: if has_copy {
                RetryPolicy::BRIEF
            } else {
                RetryPolicy::INTERACTIVE
            },
        }
    }

    /// Returns the announced length.
    pub(crate) fn length(&self) -> Option<u64> {
        length_of(&self.headers)
    }

    /// Returns the next piece, or `None` at the end.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, UpstreamError> {
        let (read, mut retries) = (self.read, Retries::new(self.policy));
        let limit = read.idle_timeout();
        loop {
            let cause = match timeout(limit, self.response.chunk()).await {
                Ok(Ok(Some(chunk))) => match self.keep_new(chunk)? {
                    chunk if chunk.is_empty() => continue,
                    chunk => return Ok(Some(chunk)),
                },
                Ok(Ok(None)) if self.position >= self.length().unwrap_or(self.received) => {
                    return Ok(None);
                }
                Ok(Ok(None)) => "the download ended early".to_owned(),
                Ok(Err(error @ HttpError::TooLarge(_))) => return Err(read.remote.failed(error)),
                Ok(Err(error)) => format!("the download broke off: {error}"),
                Err(_) => format!(
                    "the download has stalled for {limit:?}; see the remote's idle_timeout_seconds"
                ),
            };
            if self.resumes >= MAX_RESUMES || !read.back_off(&mut retries, Transient::FAILED).await
            {
                return Err(read.remote.failed(cause));
            }
            self.resumes += 1;
            Box::pin(self.resume()).await?;
        }
    }

    /// Removes the bytes that were returned before, and checks that they are the same.
    fn keep_new(&mut self, mut chunk: Bytes) -> Result<Bytes, UpstreamError> {
        let behind = self.received - self.position;
        self.position += chunk.len() as u64;
        if behind > 0 {
            let known = behind.min(chunk.len() as u64);
            self.repeated.update(&chunk.split_to(known as usize));
            if known == behind
                && self.repeated.clone().finalize() != self.checksum.clone().finalize()
            {
                return Err(self.changed());
            }
        }
        self.checksum.update(&chunk);
        self.received += chunk.len() as u64;
        Ok(chunk)
    }

    fn changed(&mut self) -> UpstreamError {
        self.has_changed = true;
        self.read
            .remote
            .failed("the content changed during the download")
    }

    /// Asks for the rest, or else for everything. It starts at the first URL, because the signed one of a
    /// redirect may have expired.
    async fn resume(&mut self) -> Result<(), UpstreamError> {
        let read = self.read;
        let mut request = read.request(None).await?;
        let mut response = None;
        if self.headers.contains_key(header::CONTENT_ENCODING) {
            read.accept_gzip(&mut request);
        } else if let Ok(range) = headers::Range::bytes(self.received..)
            && self.length().is_some()
            && (read.fetch.has_checksum() || validator(&self.headers).is_some())
        {
            let mut request = request.clone();
            request.headers.typed_insert(range);
            // A checksum is the better proof: the mirrors behind one address have different tags.
            let condition = validator(&self.headers).filter(|_| !read.fetch.has_checksum());
            request
                .headers
                .extend(condition.map(|it| (header::IF_RANGE, it.clone())));
            response = read.exchange(request).await?;
        }
        let response = match response {
            Some(rest) if self.is_rest(&rest) => {
                (self.response, self.position) = (rest, self.received);
                return Ok(());
            }
            Some(whole) if whole.status() == StatusCode::OK => Some(whole),
            _ => read.exchange(request).await?,
        };
        let status = response
            .as_ref()
            .map_or(StatusCode::FORBIDDEN, HttpResponse::status);
        let Some(response) = response.filter(|_| status == StatusCode::OK) else {
            return Err(read.remote.failed(format!(
                "the download broke off, and then it responded with {status}"
            )));
        };
        let (old, new) = (&self.headers, response.headers());
        if length_of(old)
            .zip(length_of(new))
            .is_some_and(|(old, new)| old != new)
            || old.get(header::CONTENT_ENCODING) != new.get(header::CONTENT_ENCODING)
            || !read.fetch.has_checksum()
                && old.get(header::LAST_MODIFIED) != new.get(header::LAST_MODIFIED)
        {
            return Err(self.changed());
        }
        (self.response, self.position) = (response, 0);
        self.repeated.reset();
        Ok(())
    }

    /// Whether a response continues the body. Some servers ignore `If-Range`.
    fn is_rest(&self, response: &HttpResponse) -> bool {
        let headers = response.headers();
        let range = headers.typed_get::<ContentRange>();
        let range = range.filter(|it| it.bytes_len() == self.length());
        response.status() == StatusCode::PARTIAL_CONTENT
            && range
                .and_then(|it| it.bytes_range())
                .is_some_and(|it| it.0 == self.received)
            && !headers.contains_key(header::CONTENT_ENCODING)
            && (self.read.fetch.has_checksum() || validator(headers) == validator(&self.headers))
    }
}
