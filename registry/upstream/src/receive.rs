//! Storing a response's body, and sharing a large or slow one with the waiting clients meanwhile.

use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use domain::Viewer;
use domain::quotas::QuotaKind;
use headers::{HeaderMapExt, LastModified};
use http::{HeaderMap, HeaderName, header};
use platform_blobs::{BlobContent, BlobError, Expected};
use platform_db::Failure;
use platform_outbound::HttpResponse;
use registry_core::search_text;
use runtime::Timestamp;

use crate::encoding::Decoded;
use crate::fetch::Read;
use crate::flight::{Mode, Waiters};
use crate::limits::{BUFFERED_BYTES, BUFFERED_PERIOD, MAX_TEXT_BYTES};
use crate::spool::Spool;
use crate::transfer::Transfer;
use crate::{Arriving, Cached, Freshness, UpstreamError};

/// The findings of a failed download for the next one.
#[derive(Default)]
pub(crate) struct Attempt {
    pub(crate) is_worth_repeating: bool,
    inverts_guess: bool,
}

fn last_modified(headers: &HeaderMap) -> Option<Timestamp> {
    let time = SystemTime::from(headers.typed_get::<LastModified>()?);
    Some(Timestamp(0).plus(time.duration_since(UNIX_EPOCH).ok()?))
}

fn text(headers: &HeaderMap, name: HeaderName) -> String {
    let value = headers.get(name).and_then(|it| it.to_str().ok());
    search_text(
        value
            .filter(|it| it.len() <= MAX_TEXT_BYTES)
            .unwrap_or_default(),
    )
}

impl Read {
    /// Stores a response's body. Nothing is cached unless all of it arrives with the expected hashes.
    pub(crate) async fn receive(
        &self,
        response: HttpResponse,
        cached: Option<&Cached>,
        waiters: &Waiters,
        attempt: &mut Attempt,
    ) -> Result<Cached, UpstreamError> {
        let headers = response.headers().clone();
        let (mut transfer, mut spool) = (Transfer::new(self, response, cached.is_some()), None);
        let (scope, modified) = (&self.remote.scope, last_modified(&headers));
        let store = async {
            self.charge(transfer.length().unwrap_or(0), false).await?;
            let mut body = Decoded::new(self, &mut transfer, attempt.inverts_guess).await?;
            let (start, is_all) = self.buffer(&mut body).await?;
            let content_type = text(&headers, header::CONTENT_TYPE);
            if self.is_stray_page(&content_type, &start, cached) {
                return Err(self.remote.failed("it sent a web page instead of the file"));
            }
            if !is_all
                && (waiters.mode == Mode::Stream || self.fetch.freshness == Freshness::Immutable)
            {
                spool = Spool::create(&self.upstreams).await;
                let arriving = spool
                    .as_ref()
                    .map(|it| Arriving::new(self, it.reader(), body.length, modified));
                waiters.state.send_modify(|it| it.arriving = arriving);
            }
            let content = Box::pin(self.write(start, &mut body, spool.as_mut())).await?;
            let written = self
                .upstreams
                .registry
                .state
                .forge
                .blobs
                .open_unstaged(&content);
            let mut entry = Cached {
                content_type,
                etag: text(&headers, header::ETAG),
                modified,
                ..Cached::new(written.blob, &written.hashes, scope, self.now())
            };
            if let Err(cause) = entry.checksums.verify(&self.fetch.expected) {
                attempt.inverts_guess = body.is_ambiguous;
                return Err(self.remote.failed(cause));
            }
            let same = cached.filter(|old| old.checksums == entry.checksums);
            entry.stored = same.map_or(entry.stored, |old| old.stored);
            let early = Cached {
                _unstaged: Some(written.into()),
                ..entry.clone()
            };
            Box::pin(self.record(&content, &early, same.is_none(), waiters, &mut spool)).await?;
            Ok(entry)
        };
        let stored: Result<Cached, UpstreamError> = Box::pin(store).await;
        attempt.is_worth_repeating = attempt.inverts_guess || transfer.has_changed;
        if let Some(spool) = spool {
            if let Err(error) = &stored {
                tracing::warn!(%error, path = self.url.path(), "a download from an upstream failed midway");
            }
            waiters.state.send_modify(|it| it.arriving = None);
            spool.finish(stored.clone());
        }
        stored
    }

    /// Adds verified content to the cache. A remote frontend gives it to the waiters first.
    async fn record(
        &self,
        content: &BlobContent,
        entry: &Cached,
        is_new: bool,
        waiters: &Waiters,
        spool: &mut Option<Spool>,
    ) -> Result<(), UpstreamError> {
        let (upstreams, new_bytes) = (&self.upstreams, is_new.then_some(entry.blob.size));
        if let Some(bytes) = new_bytes.filter(|_| upstreams.registry.state.reads.is_remote()) {
            self.charge(bytes, false).await?;
        }
        let pending = self.respond_early(entry, waiters);
        if let Some(spool) = spool.take_if(|_| pending.is_some()) {
            spool.finish(Ok(entry.clone()));
        }
        let store = async {
            let staged = upstreams.registry.state.forge.blobs.stage(content).await?;
            if let Some(bytes) = new_bytes {
                self.charge(bytes, true).await?;
            }
            upstreams
                .store(&self.remote.scope, &self.key, &staged, entry)
                .await
        };
        store.await.inspect_err(|error| {
            if pending.is_some() {
                tracing::warn!(%error, "content of an upstream was served but not cached");
                upstreams
                    .recent
                    .remove(&self.remote.scope.entry_id(&self.key));
            }
        })
    }

    /// Reads a small, quick body into memory, so that its failure can be an error response. Returns the
    /// bytes, and whether they are all.
    async fn buffer(&self, body: &mut Decoded<'_, '_>) -> Result<(Bytes, bool), UpstreamError> {
        let limit = self.upstreams.registry.config.max_file_bytes;
        if body.length.is_some_and(|length| length > limit) {
            return Err(self.storage_error(BlobError::TooLarge { limit }));
        }
        let (mut start, deadline) = (Vec::new(), self.now().plus(BUFFERED_PERIOD));
        while body.length.unwrap_or(start.len() as u64) <= BUFFERED_BYTES {
            let Some(chunk) = body.next().await? else {
                return Ok((start.into(), true));
            };
            start.extend_from_slice(&chunk);
            if self.now() > deadline && body.length != Some(start.len() as u64) {
                break;
            }
        }
        Ok((start.into(), false))
    }

    /// Writes to the blob store and the spool in step, so that clients do not wait long for the end.
    async fn write(
        &self,
        start: Bytes,
        body: &mut Decoded<'_, '_>,
        mut spool: Option<&mut Spool>,
    ) -> Result<BlobContent, UpstreamError> {
        let registry = &self.upstreams.registry;
        let (blobs, config) = (&registry.state.forge.blobs, &registry.config);
        // Without a length, the quota can be checked only at the end.
        let limit = body.length.map_or(config.max_upload_bytes, |_| u64::MAX);
        let options = self
            .remote
            .scope
            .write_options(limit.min(config.max_file_bytes));
        let expected = Expected {
            size: body.length,
            ..Expected::default()
        };
        let failed = |error| self.storage_error(error);
        let mut writer = blobs.writer(&options, &expected).await.map_err(failed)?;
        let mut next = Some(start);
        while let Some(chunk) = next {
            if !chunk.is_empty() {
                if let Some(spool) = &mut spool {
                    spool.append(chunk.clone()).await;
                }
                writer.write(chunk).await.map_err(failed)?;
            }
            next = body.next().await?;
        }
        writer.finish().await.map_err(failed)
    }

    fn storage_error(&self, error: BlobError) -> UpstreamError {
        match error.failure() {
            Failure::Invalid => self.remote.failed(error),
            _ => error.into(),
        }
    }

    /// Checks the owner's quota, and uses it up if the bytes are about to be stored.
    async fn charge(&self, bytes: u64, is_stored: bool) -> Result<(), UpstreamError> {
        let forge = &self.upstreams.registry.state.forge;
        let found = forge
            .organizations
            .follow_namespace_even_hidden(&Viewer::Anonymous, &self.remote.owner);
        let owner = found.await?.ok_or(UpstreamError::NotFound)?.owner;
        match is_stored {
            true => {
                forge
                    .quotas
                    .charge(&owner, QuotaKind::Packages, bytes)
                    .await?
            }
            false => {
                forge
                    .quotas
                    .check(&owner, QuotaKind::Packages, bytes)
                    .await?
            }
        }
        Ok(())
    }
}
