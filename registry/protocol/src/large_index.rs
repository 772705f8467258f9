//! Indexes of hundreds of megabytes, which are parsed and sent as streams and kept compressed.

use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, Write};
use std::sync::{Arc, PoisonError};

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use frontend_core::request::{part, set_file_policies};
use futures_util::{FutureExt, stream};
use http::{HeaderMap, HeaderValue, header};
use platform_resources::{Purpose, TemporaryFile};
use runtime::Timestamp;
use tokio::sync::OnceCell;

use crate::limits::BLOCK_BYTES;
use crate::parse_permit::ParsePermit;
use crate::server::{Fingerprint, Weighed};
use crate::upstream::Subject;
use crate::{Blob, BlobId, Context, Document, Error, Fetch, FirstListed, Result, Upstream};

/// The largest such index of an upstream, as it is transferred. It waits in the cache directory.
const MAX_LARGE_INDEX_BYTES: u64 = 2 << 30;

/// A type's compact form of an upstream's index.
pub trait LargeIndex: Sized + Send + Sync + 'static {
    /// Parses the document. It runs on another thread.
    fn parse(input: &mut dyn BufRead) -> Result<Self>;

    /// Returns an estimate of its memory.
    fn bytes(&self) -> usize;

    /// Calls `visit` with the name of each file, and its SHA-256 or else its MD5, which may be empty.
    fn visit_files(&self, visit: &mut dyn FnMut(&str, &str)) -> Result<()>;
}

/// A parsed index with the digest of its document.
#[derive(Debug)]
pub struct ParsedIndex<T> {
    /// The digest.
    pub digest: BlobId,
    /// The index.
    pub index: T,
    /// Set once a registry with a minimum age has used the index.
    pub first_listed: OnceCell<FirstListed>,
}

impl<T: LargeIndex> Weighed for ParsedIndex<T> {
    fn bytes(&self) -> usize {
        self.index.bytes()
    }
}

impl Upstream {
    /// Parses the uncompressed index of an import's source, which is the last of its locations.
    async fn foreign_index<T: LargeIndex>(
        &self,
        locations: &[String],
    ) -> Result<Option<Arc<ParsedIndex<T>>>> {
        let Some(location) = locations.last() else {
            return Ok(None);
        };
        let Some(bytes) = self.get(Fetch::index(location)).await? else {
            return Ok(None);
        };
        let parse = move || {
            Ok(ParsedIndex {
                digest: BlobId::of(&bytes),
                index: T::parse(&mut &bytes[..])?,
                first_listed: OnceCell::new(),
            })
        };
        Ok(Some(Arc::new(self.blocking(parse).await?)))
    }

    /// Returns the id of the remote.
    pub fn remote_id(&self) -> i64 {
        self.remote.id.0
    }

    /// Returns a section's index from the first of `locations` that the upstream has. It is parsed once for
    /// all requests until its document changes.
    pub async fn large_index<T: LargeIndex>(
        &self,
        section: &str,
        locations: &[String],
    ) -> Result<Option<Arc<ParsedIndex<T>>>> {
        if self.is_foreign() {
            return Box::pin(self.foreign_index(locations)).await;
        }
        let parsed = self.parsed_index::<T>(locations).await?;
        if self.needs_times
            && let Some(parsed) = &parsed
        {
            if parsed.first_listed.initialized() {
                self.keep_first_listed(locations).await?;
            } else {
                let compare =
                    || Box::pin(self.first_listed(section, locations, Arc::clone(parsed)));
                parsed.first_listed.get_or_try_init(compare).await?;
            }
        }
        Ok(parsed)
    }

    async fn parsed_index<T: LargeIndex>(
        &self,
        locations: &[String],
    ) -> Result<Option<Arc<ParsedIndex<T>>>> {
        let Some(blob) = self
            .without_permit(self.first_document(locations))
            .await??
        else {
            return Ok(None);
        };
        let key = Fingerprint::of(("large index", self.remote.id, locations));
        let cached = self.server.peek::<ParsedIndex<T>>(key);
        if cached.as_ref().is_some_and(|it| it.digest == blob.digest) {
            return Ok(cached);
        }
        drop(cached);
        let upstream = Self::new(&self.server, &self.remote, None);
        // The work continues if the client times out, so that its retry does not start over.
        let parse = upstream.parse_once::<T>(key, blob).boxed().shared();
        let tasks = &self.server.registry.state.runtime.tasks;
        tasks.spawn("large index", Box::pin(parse.clone().map(drop)));
        parse.await.map(Some)
    }

    async fn parse_once<T: LargeIndex>(
        self,
        key: Fingerprint,
        blob: Blob,
    ) -> Result<Arc<ParsedIndex<T>>> {
        let (remote, digest) = (&self.remote, blob.digest);
        loop {
            let parse = async {
                let mut input = BufReader::new(self.copy_to_file(&blob).await?);
                let index = self.blocking(move || T::parse(&mut input)).await;
                let index = index.map_err(|error| remote.failed(error))?;
                Ok(ParsedIndex {
                    digest,
                    index,
                    first_listed: OnceCell::new(),
                })
            };
            let parsed = self.server.cached(key, parse).await?;
            if parsed.digest == digest {
                return Ok(parsed);
            }
            self.server.forget(key, &parsed);
        }
    }

    #[boxed::future]
    async fn first_document(&self, locations: &[String]) -> Result<Option<Blob>> {
        let (upstreams, mut failure) = (&self.server.upstreams, None);
        for location in locations {
            let fetch = Fetch {
                is_marked: true,
                ..Fetch::index(location)
            };
            // During an outage, a later location may be the one that is cached.
            if failure.is_some() && !upstreams.is_cached(&self.remote, &fetch).await? {
                continue;
            }
            let found = upstreams
                .fetch(&self.remote, &fetch)
                .await
                .unwrap_or_else(|error| {
                    failure = Some(error);
                    None
                });
            let blob = found.as_ref().map(|entry| entry.blob);
            (self.reads.lock().unwrap_or_else(PoisonError::into_inner)).push((fetch, found));
            if blob.is_some() {
                return Ok(blob);
            }
        }
        failure.map_or(Ok(None), |error| Err(error.into()))
    }

    #[boxed::future]
    async fn copy_to_file(&self, blob: &Blob) -> Result<TemporaryFile> {
        if blob.size > MAX_LARGE_INDEX_BYTES {
            return Err(self
                .remote
                .failed(Error::too_large("its index", MAX_LARGE_INDEX_BYTES))
                .into());
        }
        let state = &self.server.registry.state;
        let disk = state.config.disk.clone();
        let mut file = self
            .blocking(move || disk.temporary(Purpose::Read).map_err(Error::of_file))
            .await?;
        let mut reader = state.forge.blobs.read(blob, 0..blob.size);
        while let Some(block) = reader.next().await? {
            let append = move || {
                file.write_all(&block)
                    .map(|()| file)
                    .map_err(Error::of_file)
            };
            file = self.blocking(append).await?;
        }
        file.rewind().map_err(Error::internal)?;
        Ok(file)
    }
}

impl Context {
    /// Returns the whole index that a subject reads, and the package if it reads one of a large catalog.
    pub(crate) fn split_subject<'a>(&self, subject: Subject<'a>) -> (Subject<'a>, Option<&'a str>) {
        if let Subject::Catalog(section) = subject
            && self.format.has_large_catalogs()
            && let Some((whole, name)) = section.split_once('/')
        {
            return (Subject::Catalog(whole), Some(name));
        }
        (subject, None)
    }

    /// Returns each remote's id with its [`Upstream::large_index`], if it has one.
    pub async fn large_indexes<T: LargeIndex>(
        &self,
        section: &str,
        locations: &[String],
    ) -> Result<Vec<(i64, Arc<ParsedIndex<T>>)>> {
        let mut indexes = Vec::new();
        for remote in &self.source.remotes {
            let upstream = Upstream {
                needs_times: self.source.policy.cutoff(self.now()).is_some(),
                ..Upstream::new(&self.server, remote, Some(ParsePermit::new(self.tenant())))
            };
            let index = Box::pin(upstream.large_index(section, locations)).await?;
            indexes.extend(index.map(|index| (remote.id.0, index)));
        }
        Ok(indexes)
    }

    /// Returns the latest time of publishing that the minimum age allows, and a test for the names
    /// that are exempt from it.
    pub fn age_cutoff(&self) -> (Option<Timestamp>, impl Fn(&str) -> bool + Send + use<>) {
        let (policy, now) = (self.source.policy.clone(), self.now());
        (policy.cutoff(now), move |name: &str| {
            policy.cutoff_of(name, now).is_none()
        })
    }

    /// Responds with a [`Document::from_zstd`], whole or as 304.
    #[boxed::future]
    pub(crate) async fn send_decompressed(
        &self,
        document: &Document,
        tag: &str,
        size: u64,
    ) -> Result<Response> {
        let (mut request, mut headers) = (self.parts.headers.clone(), HeaderMap::new());
        request.remove(header::RANGE);
        let (status, range) = part(&request, tag, size, &mut headers);
        headers.remove(header::ACCEPT_RANGES);
        set_file_policies(&mut headers);
        if range.is_none() {
            return Ok((status, headers).into_response());
        }
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static(document.content_type),
        );
        headers.insert(header::CONTENT_LENGTH, size.into());
        let permit = self.admit_expensive().await?;
        let decoder = zstd::Decoder::with_buffer(Cursor::new(document.body.clone()));
        let start = (Arc::clone(&self.server), decoder.map_err(Error::internal)?);
        let blocks = stream::try_unfold(start, |(server, mut decoder)| async move {
            let read = server.blocking(move || {
                let mut block = Vec::new();
                (&mut decoder)
                    .take(BLOCK_BYTES as u64)
                    .read_to_end(&mut block)
                    .map_err(Error::internal)?;
                Ok((Bytes::from(block), decoder))
            });
            let (block, decoder) = read.await.map_err(|it| io::Error::other(it.message))?;
            Ok::<_, io::Error>((!block.is_empty()).then_some((block, (server, decoder))))
        });
        let body =
            permit.hold_while_streaming(&self.registry().state.runtime, Body::from_stream(blocks));
        Ok((headers, body).into_response())
    }
}
