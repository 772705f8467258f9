//! Turning a session's parts into one blob.

use std::convert::Infallible;
use std::fmt::Display;
use std::future::ready;
use std::pin::pin;

use bytes::Bytes;
use chunking::{DigestKind, DigestSet, Hashes};
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use platform_db::sql;
use storage_node_api::content::batches;
use storage_node_api::limits::PUT_BATCH_BYTES;

use super::parts::{PART_COLUMNS, Part, PartRow};
use super::{Joined, UploadSession};
use crate::limits::PARTS_AHEAD;
use crate::writer::body_error;
use crate::{BlobContent, BlobError, BlobWriter, Blobs, Expected, StagedBlob, WriteOptions};

impl Blobs {
    /// Stages the blob that consists of the session's parts followed by `last_body`. The session
    /// ends in the batch that attaches the blob, so it survives a wrong digest.
    pub async fn complete<E: Display>(
        &self,
        session: &UploadSession,
        options: &WriteOptions,
        expected: &Expected,
        last_body: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<StagedBlob, BlobError> {
        let body = last_body.map(body_error);
        let mut body = pin!(body.try_filter(|bytes| ready(!bytes.is_empty())).fuse());
        let first = body.try_next().await?;
        let digests = options.digests | expected.digests();
        let whole = session.first_part.as_ref().filter(|part| {
            first.is_none() && part.blob.size == session.size && has_all(&part.hashes, digests)
        });
        let joined = self.take_joined(session).filter(|it| {
            digests.kinds().all(|kind| it.kinds.contains(kind))
                && it
                    .parts
                    .iter()
                    .all(|part| part.options.profile == options.profile)
        });
        let mut staged = match whole {
            Some(part) => self.stage_part(part, options, expected)?,
            None => {
                let domain = session.domain;
                let options = WriteOptions { domain, ..*options };
                let body = stream::iter(first.map(Ok)).chain(body);
                self.stage(&Box::pin(self.join(session, (&options, expected), joined, body)).await?)
                    .await?
            }
        };
        let is_saved = session.unsaved.is_none();
        staged.session = is_saved.then_some((session.id, session.parts));
        Ok(staged)
    }

    async fn join(
        &self,
        session: &UploadSession,
        (options, expected): (&WriteOptions, &Expected),
        joined: Option<Joined>,
        mut body: impl Stream<Item = Result<Bytes, BlobError>> + Unpin,
    ) -> Result<BlobContent, BlobError> {
        let (parts, mut writer) = (
            self.contiguous_parts(session).await?,
            self.writer(options, expected).await?,
        );
        // A named session may have ended and begun again on another frontend.
        let is_current = |it: &Joined| {
            it.parts
                .iter()
                .map(BlobContent::digest)
                .eq(parts.iter().map(|it| it.blob.digest))
        };
        let Some(mut joined) = joined
            .filter(is_current)
            .filter(|_| session.size <= options.max_size)
        else {
            Box::pin(self.copy_parts(&parts, &mut writer)).await?;
            while let Some(bytes) = body.try_next().await? {
                writer.write(bytes).await?;
            }
            return writer.finish().await;
        };
        let last = self
            .write_part(
                session.size,
                (options, &Expected::default()),
                Some(&mut joined),
                body,
            )
            .await?;
        expected.verify(session.size + last.size(), &joined.digests.clone().finish())?;
        joined.parts.push(last.clone());
        if let Some(whole) = self.concatenate(joined, *options).await? {
            return Ok(whole);
        }
        Box::pin(self.copy_parts(&parts, &mut writer)).await?;
        for batch in batches(last.chunks(), PUT_BATCH_BYTES) {
            for bytes in self.0.storage.get(options.domain, batch).await? {
                writer.write(bytes).await?;
            }
        }
        writer.finish().await
    }

    /// Like [`Self::complete`] when all bytes have arrived as parts.
    #[boxed::future]
    pub async fn join_parts(
        &self,
        session: &UploadSession,
        options: &WriteOptions,
        expected: &Expected,
    ) -> Result<StagedBlob, BlobError> {
        let nothing = stream::empty::<Result<Bytes, Infallible>>();
        self.complete(session, options, expected, nothing).await
    }

    /// Uses a session's only part as its result.
    fn stage_part(
        &self,
        part: &Part,
        options: &WriteOptions,
        expected: &Expected,
    ) -> Result<StagedBlob, BlobError> {
        let limit = options.max_size;
        if part.blob.size > limit {
            return Err(BlobError::TooLarge { limit });
        }
        expected.verify(part.blob.size, &part.hashes)?;
        let mut blob = part.blob;
        blob.slot_hint = None;
        Ok(StagedBlob {
            blob,
            hashes: *part.hashes,
            is_repair: false,
            row: part.row,
            staged_at: self.0.db.now(),
            session: None,
        })
    }

    async fn copy_parts(&self, parts: &[Part], writer: &mut BlobWriter) -> Result<(), BlobError> {
        for parts in parts.chunks(PARTS_AHEAD) {
            let sources = parts.iter().map(|part| self.shared_source(&part.blob));
            let sources: Vec<_> = sources.collect();
            let forms = sources.iter().map(|source| source.form());
            futures_util::future::try_join_all(forms).await?;
            for source in &sources {
                source.copy_to(writer).await?;
            }
        }
        Ok(())
    }

    async fn contiguous_parts(&self, session: &UploadSession) -> Result<Vec<Part>, BlobError> {
        if session.parts == 0 {
            return Ok(Vec::new());
        }
        let query = sql!(
            format!(
                "SELECT {PART_COLUMNS} FROM blob_upload_parts p JOIN blobs b ON b.id = p.blob_id \
                 WHERE p.upload_id = $1 ORDER BY p.pos"
            ),
            session.id,
        );
        let rows: Vec<PartRow> = self.0.db.fetch_all(query).await?;
        let mut parts = Vec::with_capacity(rows.len());
        let mut offset = 0;
        for row in rows {
            let part = row.decode(session.domain)?;
            if part.offset != offset {
                return Err(BlobError::MissingPart { offset });
            }
            offset += part.blob.size;
            parts.push(part);
        }
        match offset == session.size {
            true => Ok(parts),
            false => Err(self.session_conflict(session.id).await),
        }
    }
}

fn has_all(hashes: &Hashes, digests: DigestSet) -> bool {
    digests.kinds().all(|kind| match kind {
        DigestKind::Blake3 => hashes.blake3.is_some(),
        DigestKind::Sha256 => hashes.sha256.is_some(),
        DigestKind::Sha1 => hashes.sha1.is_some(),
        DigestKind::Sha512 => hashes.sha512.is_some(),
        DigestKind::Md5 => hashes.md5.is_some(),
    })
}
