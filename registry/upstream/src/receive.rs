//! Receiving and verifying a response's body, and sharing a large or slow one with the waiting clients meanwhile.

use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use chunking::{BlobId, DigestSet, Digests, Hashes};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use headers::{HeaderMapExt, LastModified};
use http::{HeaderMap, HeaderName, header};
use platform_blobs::{Blob, BlobError};
use platform_outbound::HttpResponse;
use registry_core::search_text;
use runtime::Timestamp;

use crate::encoding::Decoded;
use crate::fetch::Read;
use crate::fill::Fill;
use crate::flight::Waiters;
use crate::limits::{BUFFERED_BYTES, BUFFERED_PERIOD, EARLY_BYTES, MAX_TEXT_BYTES};
use crate::transfer::Transfer;
use crate::{Arriving, Cached, UpstreamError};

/// The storing of a download, which runs beside it.
type Storing<'a> = Shared<BoxFuture<'a, Result<(), UpstreamError>>>;

/// The findings of a failed download for the next one.
#[derive(Default)]
pub(crate) struct Attempt {
    pub(crate) is_worth_repeating: bool,
    inverts_guess: bool,
    /// Whether a reply must be a plausible index to replace the stored absence.
    pub(crate) guards_absence: bool,
    /// Whether the reply was refused as no such index.
    pub(crate) is_notice: bool,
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
        let mut transfer = Transfer::new(self, response, cached.is_some());
        let fill = Fill::new(self, waiters.mode);
        let received =
            Box::pin(self.receive_body(&mut transfer, &fill, cached, waiters, attempt)).await;
        attempt.is_worth_repeating = attempt.inverts_guess || transfer.has_changed;
        if !received.as_ref().is_err_and(UpstreamError::is_full) {
            if let (Err(error), true) = (&received, waiters.state.borrow().arriving.is_some()) {
                tracing::warn!(%error, path = self.url.path(), "a download from an upstream failed midway");
            }
            waiters.state.send_modify(|it| it.arriving = None);
        }
        fill.finish(received.clone());
        received
    }

    async fn receive_body<'a>(
        &'a self,
        transfer: &mut Transfer<'a>,
        fill: &Fill<'_>,
        cached: Option<&Cached>,
        waiters: &Waiters,
        attempt: &mut Attempt,
    ) -> Result<Cached, UpstreamError> {
        let mut headers = transfer.headers.clone();
        let mut body = Decoded::new(self, transfer, attempt.inverts_guess).await?;
        let is_guarded = self.is_index() && (cached.is_some() || attempt.guards_absence);
        let (start, is_all) = match headers.remove(self.fetch.header) {
            Some(value) => {
                headers.clear();
                (Bytes::copy_from_slice(value.as_bytes()), true)
            }
            None => self.buffer(&mut body, is_guarded).await?,
        };
        let (content_type, modified) = (
            text(&headers, header::CONTENT_TYPE),
            last_modified(&headers),
        );
        if self.is_stray_page(&content_type, &start, cached) {
            return Err(self.remote.failed("it sent a web page instead of the file"));
        }
        if is_guarded && is_all && self.is_notice(&start, cached).await? {
            attempt.is_notice = true;
            return Err(self
                .remote
                .failed("it sent something else instead of the index"));
        }
        let length = if is_all {
            Some(start.len() as u64)
        } else {
            body.length
        };
        let is_file = self.is_file(waiters.mode);
        if is_file && !is_all {
            let arriving = Arriving::new(self, fill.reader(), length, modified);
            waiters.state.send_modify(|it| it.arriving = Some(arriving));
        }
        let admitted = fill.admit(length).await?;
        let storing = fill.store(admitted, is_file, cached).boxed().shared();
        let (size, hashes) = tokio::select! {
            biased;
            never = storing.clone().then(|_| std::future::pending()) => never,
            hashed = Box::pin(self.hash(start, (!is_all).then_some(&mut body), is_file, fill)) => hashed?,
        };
        let scope = &self.remote.scope;
        let blob = Blob::new(
            scope.domain,
            BlobId::from_bytes(hashes.sha256.unwrap_or_default()),
            size,
        );
        let mut entry = Cached {
            content_type,
            etag: text(&headers, header::ETAG),
            modified,
            ..Cached::new(blob, &hashes, scope, self.now())
        };
        if let Err(cause) = entry.checksums.verify(&self.fetch.expected) {
            attempt.inverts_guess = body.is_ambiguous;
            return Err(self.remote.failed(cause));
        }
        let same = cached.filter(|old| old.blob.digest == blob.digest);
        entry.stored = same.map_or(entry.stored, |old| old.stored);
        Ok(self
            .conclude(fill.verified(entry, hashes), fill, storing, waiters)
            .await)
    }

    /// Passes the body to the fill, and returns its size and hashes. A large file gets only the hashes that it needs.
    async fn hash(
        &self,
        start: Bytes,
        mut rest: Option<&mut Decoded<'_, '_>>,
        is_file: bool,
        fill: &Fill<'_>,
    ) -> Result<(u64, Hashes), UpstreamError> {
        let (registry, length) = (
            &self.upstreams.registry,
            rest.as_ref().and_then(|it| it.length),
        );
        let kinds = match rest.is_some() && is_file && !self.remote.needs_all_checksums {
            true => self.fetch.expected.kinds() | DigestSet::SHA256,
            false => DigestSet::CHECKSUMS,
        };
        // Without a length, the quota can be checked only at the end.
        let limit = length
            .unwrap_or(registry.config.max_upload_bytes)
            .min(registry.config.max_file_bytes);
        let (mut hasher, mut size, mut next) = (
            registry.state.forge.blobs.hasher(Digests::new(kinds)),
            0,
            Some(start),
        );
        while let Some(chunk) = next.take() {
            size += chunk.len() as u64;
            if size > limit && rest.is_some() {
                return Err(self.remote.failed(BlobError::TooLarge { limit }));
            }
            fill.append(chunk.clone()).await?;
            hasher.update(chunk).await?;
            if let Some(body) = &mut rest {
                next = body.next().await?;
            }
        }
        if let Some(expected) = length.filter(|it| *it != size) {
            return Err(self.remote.failed(BlobError::SizeMismatch {
                expected,
                actual: size,
            }));
        }
        Ok((size, hasher.into_state().await?.finish()))
    }

    /// Waits until verified content is cached, or else relays it. The clients of a large file or of a remote frontend
    /// do not wait.
    async fn conclude(
        &self,
        entry: Cached,
        fill: &Fill<'_>,
        storing: Storing<'_>,
        waiters: &Waiters,
    ) -> Cached {
        let pending = self.respond_early(&entry, waiters);
        if pending.is_some() || entry.blob.size >= EARLY_BYTES {
            fill.finish(Ok(entry.clone()));
        }
        let Err(error) = storing.await else {
            return Cached {
                unstaged: None,
                ..entry
            };
        };
        tracing::warn!(%error, "content of an upstream was served but not cached");
        drop(pending);
        self.upstreams
            .keep_relayed(self.remote.scope.entry_id(&self.key), &entry);
        entry
    }

    /// Reads a small body into memory, so that its failure can be an error response. It must also be quick,
    /// unless `is_patient`. Returns the bytes, and whether they are all.
    async fn buffer(
        &self,
        body: &mut Decoded<'_, '_>,
        is_patient: bool,
    ) -> Result<(Bytes, bool), UpstreamError> {
        let limit = self.upstreams.registry.config.max_file_bytes;
        if body.length.is_some_and(|length| length > limit) {
            return Err(self.remote.failed(BlobError::TooLarge { limit }));
        }
        let (mut start, deadline) = (Vec::new(), self.now().plus(BUFFERED_PERIOD));
        while body.length.unwrap_or(start.len() as u64) <= BUFFERED_BYTES {
            let Some(chunk) = body.next().await? else {
                return Ok((start.into(), true));
            };
            start.extend_from_slice(&chunk);
            if !is_patient && self.now() > deadline && body.length != Some(start.len() as u64) {
                break;
            }
        }
        Ok((start.into(), false))
    }
}
