//! Uploads that arrive as encoded pieces, from which files are joined later. A piece waits in the
//! shared cache, so any frontend can join it, and belongs to one package.

use std::ops::Range;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use chunking::BlobId;
use frontend_core::permission::Write;
use futures_util::StreamExt;
use platform_blobs::{Blob, Expected};
use registry_core::Authorized;
use registry_upstream::CacheScope;

use crate::limits::{BLOCK_BYTES, JOINED_PIECE_LIFETIME};
use crate::{Context, Result};

/// Decodes and verifies a piece as it arrives. It runs on another thread.
pub trait Decoder: Send + 'static {
    /// Removes input and returns about a mebibyte of content at most. It returns none if it needs
    /// more input.
    fn decode(&mut self, input: &mut BytesMut) -> Result<Vec<u8>>;

    /// Checks the whole piece, given the input that is left, and returns its index.
    fn finish(self, rest: &[u8]) -> Result<Vec<u8>>;
}

/// A decoded piece.
#[derive(Debug)]
pub struct Piece {
    /// The result of [`Decoder::finish`].
    pub index: Bytes,
    blob: Blob,
}

/// Returns the cache keys of a piece's content and index.
fn keys(target: &Authorized<Write>, key: &str) -> Result<[String; 2]> {
    let package = target.package()?.id;
    Ok(["content", "index"].map(|part| format!("piece {package} {part} {key}")))
}

impl Context {
    fn piece_scope(&self, target: &Authorized<Write>, keep: Duration) -> CacheScope {
        CacheScope {
            id: 0,
            charged_to: Some(target.owner().id),
            domain: self.registry().write_options(target).domain,
            keep,
            origin: None,
        }
    }

    /// Streams a body of at most `limit` bytes through a decoder, and keeps the result under a key.
    pub async fn receive_piece(
        &self,
        (name, key): (&str, &str),
        limit: u64,
        mut decoder: impl Decoder,
    ) -> Result<()> {
        let (registry, target) = (self.registry(), self.target(name).await?);
        let (blobs, keys) = (&registry.state.forge.blobs, keys(&target, key)?);
        let length = self.content_length().unwrap_or(0);
        let mut body = std::pin::pin!(self.start_upload(limit)?);
        registry.check_quota(&target, length).await?;
        let options = registry.write_options(&target);
        let mut writer = blobs.writer(&options, &Expected::default()).await?;
        let (mut input, mut received, mut is_complete) = (BytesMut::new(), 0, false);
        loop {
            while !is_complete && input.len() < BLOCK_BYTES {
                let bytes = body.next().await.transpose();
                let bytes = bytes.map_err(|error| self.body_error(&error))?;
                is_complete = bytes.is_none();
                received += bytes.as_ref().map_or(0, Bytes::len) as u64;
                input.extend_from_slice(&bytes.unwrap_or_default());
            }
            if received > limit {
                return Err(crate::Error::too_large("the upload", limit));
            }
            let decode = move || Ok((decoder.decode(&mut input)?, decoder, input));
            let content;
            (content, decoder, input) = self.blocking(decode).await?;
            if content.is_empty() {
                break;
            }
            writer.write(content.into()).await?;
        }
        let index = self.blocking(move || decoder.finish(&input)).await?;
        let staged = Box::pin(blobs.stage(&writer.finish().await?)).await?;
        registry.charge_quota(&target, staged.blob.size).await?;
        let scope = self.piece_scope(&target, registry.config.unclaimed_blob_expiry);
        let upstreams = &self.server.upstreams;
        upstreams.cache_blob(&scope, &keys[0], &staged).await?;
        Ok(upstreams
            .cache_bytes(&scope, &keys[1], "", index.into())
            .await?)
    }

    /// Returns a piece that is about to be joined. It no longer counts towards the quota, and expires
    /// soon.
    #[boxed::future]
    pub async fn take_piece(&self, name: &str, key: &str) -> Result<Option<Piece>> {
        let (target, upstreams) = (self.target(name).await?, &self.server.upstreams);
        let (scope, keys) = (
            self.piece_scope(&target, Duration::ZERO),
            keys(&target, key)?,
        );
        let content = upstreams.cached(&scope, &keys[0]).await?;
        let (Some(content), Some(index)) = (content, upstreams.cached(&scope, &keys[1]).await?)
        else {
            return Ok(None);
        };
        let expires = self.now().plus(JOINED_PIECE_LIFETIME);
        upstreams.discharge(&scope, &keys, expires).await?;
        Ok(Some(Piece {
            index: self.read_blob(&index.blob, BLOCK_BYTES as u64).await?,
            blob: content.blob,
        }))
    }

    /// Streams ranges of pieces into a blob, as [`receive_blob`](Self::receive_blob) does with a body.
    #[boxed::future]
    pub async fn join_pieces(
        &self,
        name: &str,
        sha256: BlobId,
        ranges: &[(&Piece, Range<u64>)],
    ) -> Result<()> {
        let (target, blobs) = (self.target(name).await?, &self.registry().state.forge.blobs);
        let size = ranges.iter().map(|(_, it)| it.end - it.start).sum();
        let mut writer = self.start_blob(&target, sha256, size).await?;
        for (piece, range) in ranges {
            let mut reader = blobs.read(&piece.blob, range.clone());
            while let Some(bytes) = Box::pin(reader.next()).await? {
                writer.write(bytes).await?;
            }
        }
        Box::pin(self.finish_blob(&target, writer)).await
    }
}
