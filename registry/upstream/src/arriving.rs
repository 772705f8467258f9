//! Serving a file while it arrives.
//!
//! No response is complete before the whole file is verified: each keeps its last bytes back,
//! and breaks off if the download fails. While nothing arrives, it sends those bytes one at a time, except
//! for the very last, so that the client does not time out.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use frontend_core::request::{part, set_file_policies};
use futures_util::stream;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode, Version, header};
use registry_core::Checksums;
use runtime::Timestamp;
use tokio::sync::OwnedSemaphorePermit;

use crate::fetch::Read;
use crate::fill::{Progress, SpoolReader};
use crate::flight::cancelled;
use crate::limits::{HELD_BYTES, KEEP_ALIVE_INTERVAL};
use crate::relay::Relay;
use crate::{Cached, UpstreamError};

/// Content of an upstream.
#[derive(Clone, Debug)]
#[allow(
    clippy::large_enum_variant,
    reason = "the large variant is the common one"
)]
pub enum Content {
    /// It is verified and stored.
    Cached(Cached),
    /// Its download is running.
    Arriving(Arriving),
}

impl Content {
    /// Returns a time at which the content certainly existed.
    pub fn existed(&self) -> Timestamp {
        match self {
            Self::Cached(entry) => entry.existed(),
            Self::Arriving(arriving) => arriving.existed,
        }
    }

    /// Returns the hashes; of a running download, those that it must have.
    pub fn checksums(&self) -> &Checksums {
        match self {
            Self::Cached(entry) => &entry.checksums,
            Self::Arriving(arriving) => &arriving.read.fetch.expected,
        }
    }

    /// Whether the upstream has removed it.
    pub fn is_removed(&self) -> bool {
        matches!(self, Self::Cached(entry) if entry.removed.is_some())
    }

    /// Returns the size, if it is known.
    pub fn size(&self) -> Option<u64> {
        match self {
            Self::Cached(entry) => Some(entry.blob.size),
            Self::Arriving(arriving) => arriving.size,
        }
    }

    /// Waits until the content is verified and stored.
    #[boxed::future]
    pub async fn finish(self) -> Result<Cached, UpstreamError> {
        let mut progress = match self {
            Self::Cached(entry) => return Ok(entry),
            Self::Arriving(arriving) => arriving.spool.progress,
        };
        let ended = progress.wait_for(|it| it.end.is_some()).await;
        let end = ended.ok().and_then(|it| it.end.clone());
        end.ok_or_else(cancelled)?.map(Arc::unwrap_or_clone)
    }

    /// Responds to a `GET` or `HEAD` from the running download. With `None`, the caller serves the result of
    /// [`finish`](Self::finish). `tag` is the entity tag without quotes; it may be empty.
    pub fn stream(&self, request: &Parts, tag: &str) -> Option<Response> {
        let Self::Arriving(arriving) = self else {
            return None;
        };
        let mut headers = HeaderMap::new();
        let (status, range) = part(
            &request.headers,
            tag,
            arriving.size.unwrap_or(u64::MAX),
            &mut headers,
        );
        if tag.is_empty() {
            headers.remove(header::ETAG);
        }
        // uv would ask for the end of a wheel next, and time out if the upstream has no ranges.
        if request.method == Method::HEAD {
            headers.remove(header::ACCEPT_RANGES);
        }
        // Without a length or chunks, as in HTTP/1.0, a response that breaks off looks complete.
        let needs_size = status != StatusCode::OK
            || request.method != Method::GET
            || request.version < Version::HTTP_11;
        if needs_size && arriving.size.is_none() {
            return None;
        }
        let Some(range) = range else {
            return Some((status, headers).into_response());
        };
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        );
        set_file_policies(&mut headers);
        // nginx would otherwise collect the single bytes that keep the client waiting.
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
        if arriving.size.is_some() {
            headers.insert(header::CONTENT_LENGTH, (range.end - range.start).into());
        }
        let body = match request.method == Method::GET {
            true => arriving.body(range)?,
            false => Body::empty(),
        };
        Some((status, headers, body).into_response())
    }
}

/// A running download.
#[derive(Clone)]
pub struct Arriving {
    read: Arc<Read>,
    spool: SpoolReader,
    size: Option<u64>,
    existed: Timestamp,
}

impl fmt::Debug for Arriving {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Arriving")
    }
}

impl Arriving {
    pub(crate) fn new(
        read: &Read,
        spool: SpoolReader,
        size: Option<u64>,
        modified: Option<Timestamp>,
    ) -> Self {
        let now = read.now();
        Self {
            read: Arc::new(read.clone()),
            spool,
            size,
            existed: modified.map_or(now, |it| it.min(now)),
        }
    }

    /// Returns a body, unless too many are running. They mostly wait for upstreams, so they have a limit of
    /// their own and leave the capacity for fetches to others.
    fn body(&self, range: Range<u64>) -> Option<Body> {
        let follower = Follower {
            _permit: Arc::clone(&self.read.upstreams.followers)
                .try_acquire_owned()
                .ok()?,
            read: Arc::clone(&self.read),
            spool: self.spool.clone(),
            position: range.start,
            range,
            preview: None,
            size: self.size,
            relay: None,
        };
        let pieces = stream::try_unfold(follower, |mut follower| async move {
            let piece = follower.next().await?;
            Ok::<_, UpstreamError>(piece.map(|piece| (piece, follower)))
        });
        Some(Body::from_stream(pieces))
    }
}

/// One client's place in a download.
struct Follower {
    read: Arc<Read>,
    spool: SpoolReader,
    range: Range<u64>,
    position: u64,
    /// The start of a range that the download had not reached, from a request of its own. It is compared
    /// with the verified file before the response ends.
    preview: Option<Bytes>,
    size: Option<u64>,
    /// The rest of a file that has no room on this server.
    relay: Option<Relay>,
    _permit: OwnedSemaphorePermit,
}

impl Follower {
    async fn next(&mut self) -> Result<Option<Bytes>, UpstreamError> {
        let clock = Arc::clone(&self.read.upstreams.registry.state.runtime.clock);
        let mut silence = clock.sleep(KEEP_ALIVE_INTERVAL);
        let piece = loop {
            let Progress { written, end, .. } = self.spool.progress.borrow_and_update().clone();
            match end {
                Some(Ok(_)) => break Box::pin(self.read_verified(written)).await?,
                Some(Err(error)) if error.is_full() && self.preview.is_none() => {
                    let sent = (
                        Arc::clone(&self.spool.bytes),
                        self.range.start..self.position,
                    );
                    let start = || Relay::start(&self.read, self.size, sent, self.range.end);
                    return self.relay.get_or_insert_with(start).next().await;
                }
                Some(Err(error)) => return Err(error),
                None => {}
            }
            let arrived = written.clamp(self.range.start, self.range.end);
            let free = arrived - HELD_BYTES.min((arrived - self.range.start).div_ceil(2));
            if self.position < free {
                break self.read_until(free).await?;
            }
            let is_silent = tokio::select! {
                changed = self.spool.progress.changed() => changed.map(|()| false).map_err(|_| cancelled())?,
                () = &mut silence => true,
            };
            if is_silent {
                match Box::pin(self.spare_byte(arrived)).await? {
                    Some(byte) => break byte,
                    None => silence = clock.sleep(KEEP_ALIVE_INTERVAL),
                }
            }
        };
        self.position += piece.len() as u64;
        Ok(Some(piece).filter(|it| !it.is_empty()))
    }

    async fn read_until(&self, end: u64) -> Result<Bytes, UpstreamError> {
        Ok(self.spool.bytes.read(self.position..end).await?)
    }

    /// Returns the next byte if it is known and is not the last.
    async fn spare_byte(&mut self, arrived: u64) -> Result<Option<Bytes>, UpstreamError> {
        if self.position + 1 < arrived {
            return self.read_until(self.position + 1).await.map(Some);
        }
        let Range { start, end } = self.range;
        if self.preview.is_none() && start > 0 && start + 1 < end && arrived == start {
            let range = start..(end - 1).min(start + HELD_BYTES);
            self.preview = Some(self.read.range(range).await.unwrap_or_default());
        }
        let sent = (self.position - start) as usize;
        let preview = self.preview.as_ref().filter(|it| sent < it.len());
        Ok(preview.map(|it| it.slice(sent..=sent)))
    }

    /// Returns the next piece of a download that has succeeded; an empty one at the end.
    async fn read_verified(&mut self, size: u64) -> Result<Bytes, UpstreamError> {
        let (start, end) = (self.range.start, self.range.end.min(size));
        if let Some(preview) = self.preview.take()
            && preview
                != self
                    .spool
                    .bytes
                    .read_all(start..start + preview.len() as u64)
                    .await?
                    .concat()
        {
            return Err(self.read.remote.failed("it sent two versions of a file"));
        }
        match self.position < end {
            true => self.read_until(end).await,
            false => Ok(Bytes::new()),
        }
    }
}
