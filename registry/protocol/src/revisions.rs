//! Upstreams that are read one revision at a time, and whose files can take long to cache.

use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::request::part;
use futures_util::future::{BoxFuture, Either, select};
use futures_util::{FutureExt, TryStreamExt, stream};
use http::{HeaderMap, HeaderValue, Method, header};
use platform_blobs::Blob;
use registry_upstream::Content;
use runtime::Timestamp;

use crate::limits::{MAX_UPSTREAM_INDEX_BYTES, SLOW_FILE_BYTES, TRICKLE_BYTES, TRICKLE_INTERVAL};
use crate::package::{Lookup, missing};
use crate::server::{Fingerprint, Weighed};
use crate::upstream::Subject;
use crate::{Context, Error, Fetch, Freshness, Package, PackageServer, Result, Upstream};

/// The place where a name is served from.
#[derive(Debug)]
pub enum Location {
    /// A local package.
    Local(Package),
    /// The first of these upstreams that has it.
    Upstreams(Vec<Upstream>),
}

/// A parsed document and an estimate of its memory.
struct Parsed<T>(Arc<T>, usize);

impl<T: Send + Sync + 'static> Weighed for Parsed<T> {
    fn bytes(&self) -> usize {
        self.1
    }
}

impl Upstream {
    /// Returns the 502 error that this upstream has failed.
    pub fn failed(&self, cause: impl ToString) -> Error {
        self.remote.failed(cause).into()
    }

    /// Like [`get`](Self::get), but returns the cached result of a parser, which runs on another
    /// thread. It gets the content and a time at which that existed.
    pub async fn parsed<T: Send + Sync + 'static>(
        &self,
        fetch: Fetch,
        parse: fn(&[u8], Timestamp) -> Result<T>,
    ) -> Result<Option<Arc<T>>> {
        let server = &self.server;
        let Some(found) = Box::pin(server.upstreams.fetch(&self.remote, &fetch)).await? else {
            return Ok(None);
        };
        let (blob, existed) = (found.blob, found.existed());
        let read = async {
            let blobs = &server.registry.state.forge.blobs;
            let bytes = blobs.read_to_bytes(&blob, MAX_UPSTREAM_INDEX_BYTES).await?;
            let parsed = self.blocking(move || Ok(parse(&bytes, existed))).await?;
            let parsed = parsed.map_err(|error| self.failed(error))?;
            Ok(Parsed(Arc::new(parsed), 4 * blob.size as usize))
        };
        let key = Fingerprint::of((std::any::type_name::<T>(), blob.digest, existed.millis()));
        Ok(Some(Arc::clone(&server.cached(key, read).await?.0)))
    }

    /// Starts caching a file that the upstream lists.
    fn open(&self, fetch: &Fetch) -> BoxFuture<'static, Result<Content>> {
        let (server, remote, fetch) =
            (Arc::clone(&self.server), self.remote.clone(), fetch.clone());
        let open = async move {
            let found = server.upstreams.open(&remote, &fetch).await?;
            found.ok_or_else(|| remote.failed("it lacks a file that it lists").into())
        };
        open.boxed()
    }

    /// Waits until a file of a known size is cached.
    fn fill(
        &self,
        open: BoxFuture<'static, Result<Content>>,
        size: u64,
    ) -> BoxFuture<'static, Result<Blob>> {
        let wrong_size = self.failed("a file has another size than it lists");
        let fill = async move {
            let blob = open.await?.finish().await?.blob;
            (blob.size == size).then_some(blob).ok_or(wrong_size)
        };
        fill.boxed()
    }
}

/// A response that has started before the upstream's own.
struct Trickle {
    server: Arc<PackageServer>,
    tenant: Tenant,
    fill: BoxFuture<'static, Result<Blob>>,
    range: Range<u64>,
    /// The unverified start of the range. It lacks at least the last byte, so no response is complete
    /// before the file is verified.
    start: Bytes,
    sent: usize,
}

impl Trickle {
    /// Returns one more byte and the next state, or else the rest of the range.
    async fn step(mut self) -> Result<(Body, Option<Self>)> {
        let state = Arc::clone(&self.server.registry.state);
        let pause = state.runtime.clock.sleep(TRICKLE_INTERVAL);
        let filled = match select(&mut self.fill, pause).await {
            Either::Left((filled, _)) => Some(filled),
            Either::Right(_) => None,
        };
        let blob = match filled {
            Some(filled) => filled?,
            None if self.sent == self.start.len() => (&mut self.fill).await?,
            None => {
                self.sent += 1;
                return Ok((
                    self.start.slice(self.sent - 1..self.sent).into(),
                    Some(self),
                ));
            }
        };
        let (blobs, next) = (&state.forge.blobs, self.range.start + self.sent as u64);
        let (mut reader, mut real) = (blobs.read(&blob, self.range.start..next), Vec::new());
        while let Some(bytes) = Box::pin(reader.next()).await? {
            real.extend_from_slice(&bytes);
        }
        if real != self.start[..self.sent] {
            return Err(Error::invalid("the upstream sent two versions of a file"));
        }
        let cost = Cost::of_fetch(Some(blob.size));
        let permit = state.fetches.enter(self.tenant, cost).await?;
        let rest = Body::from_stream(blobs.read(&blob, next..self.range.end).into_stream());
        Ok((permit.hold_while_streaming(&state.runtime, rest), None))
    }

    fn into_body(self) -> Body {
        let steps = stream::try_unfold(Some(self), |state| async move {
            let Some(trickle) = state else {
                return Ok(None);
            };
            let (body, next) = Box::pin(trickle.step()).await.map_err(|error| {
                tracing::warn!(%error, "a download from an upstream failed midway");
                axum::Error::new(error.message)
            })?;
            Ok::<_, axum::Error>(Some((body.into_data_stream(), next)))
        });
        Body::from_stream(steps.try_flatten())
    }
}

impl Context {
    /// Returns the local package of a name, or else the upstreams that the rules allow for it.
    #[boxed::future]
    pub async fn locate(&self, name: &str) -> Result<Location> {
        Ok(match self.look_up(name).await? {
            Lookup::Local(package) => Location::Local(package),
            Lookup::Upstream(name) => {
                let candidates = self.candidates(Subject::Package(&name), &name).await?;
                let upstreams = candidates.remotes.iter().map(|it| self.upstream_of(it));
                Location::Upstreams(upstreams.collect())
            }
        })
    }

    /// Binds a name to that one of its [located](Self::locate) upstreams which serves it.
    #[boxed::future]
    pub async fn bind_upstream(&self, upstream: &Upstream, name: &str) -> Result<()> {
        let candidates = self.candidates(Subject::Package(name), name).await?;
        if !(candidates.remotes.iter()).any(|it| it.id == upstream.remote.id) {
            // Another request has bound it meanwhile.
            return Err(missing(name));
        }
        self.bind_remote(&candidates, &upstream.remote).await
    }

    /// Fails unless a revision of a name was known to exist at least the minimum age ago.
    pub fn check_age(&self, name: &str, existed: Timestamp) -> Result<()> {
        match self.source.policy.cutoff_of(name, self.now()) {
            Some(cutoff) if existed > cutoff => Err(self.too_new(&format!(
                "this revision of {name}, which counts from its first request,"
            ))),
            _ => Ok(()),
        }
    }

    /// Responds with an upstream's file whose size and entity tag are known, so `HEAD` fetches nothing.
    /// If a large file is slow to begin, the client gets a byte now and then, and does not time out.
    #[boxed::future]
    pub async fn download_upstream(
        &self,
        upstream: &Upstream,
        fetch: &Fetch,
        (size, tag): (u64, &str),
        freshness: Freshness,
    ) -> Result<Response> {
        let mut headers = HeaderMap::new();
        let (status, range) = part(&self.parts.headers, tag, size, &mut headers);
        let binary = HeaderValue::from_static("application/octet-stream");
        headers.insert(header::CONTENT_TYPE, binary);
        if let Some(range) = &range {
            headers.insert(header::CONTENT_LENGTH, (range.end - range.start).into());
        }
        let Some(range) = range.filter(|_| self.parts.method == Method::GET) else {
            return Ok((status, headers).into_response());
        };
        let mut open = upstream.open(fetch);
        if size >= SLOW_FILE_BYTES {
            let pause = self.registry().state.runtime.clock.sleep(TRICKLE_INTERVAL);
            match select(open, pause).await {
                Either::Left((opened, _)) => open = async { opened }.boxed(),
                Either::Right(((), opening)) => {
                    let start = range.start..(range.end - 1).min(range.start + TRICKLE_BYTES);
                    let start = (self.server.upstreams).fetch_range(&upstream.remote, fetch, start);
                    open = opening;
                    if let Ok(start) = Box::pin(start).await {
                        let trickle = Trickle {
                            server: Arc::clone(&self.server),
                            tenant: self.tenant(),
                            fill: upstream.fill(open, size),
                            range,
                            start,
                            sent: 0,
                        };
                        self.count_download();
                        return Ok((status, headers, trickle.into_body()).into_response());
                    }
                }
            }
        }
        let content = open.await?;
        if content.size().is_none_or(|it| it == size)
            && let Some(response) = content.stream(&self.parts, tag)
        {
            self.count_download();
            return Ok(response);
        }
        let fill = upstream.fill(async { Ok(content) }.boxed(), size);
        let (blob, is_immutable) = (fill.await?, freshness == Freshness::Immutable);
        self.count_download();
        self.send_tagged_blob(&blob, tag, is_immutable).await
    }
}
