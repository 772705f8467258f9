//! Adding parts to a session.

use std::fmt::Display;
use std::pin::pin;

use bytes::Bytes;
use chunking::{BlobId, DigestSet, Digests, Hashes};
use futures_util::{Stream, StreamExt};
use platform_db::{Batch, DbError, Guard, Statement, sql};
use serde::Deserialize;
use storage_node_api::{DedupDomain, Slot};

use super::{Joined, REFERENCE_KIND, UploadSession};
use crate::limits::SESSION_PARTS;
use crate::schema::from_hex;
use crate::writer::body_error;
use crate::{Blob, BlobContent, BlobError, Blobs, ChunkWriter, Expected, Reference, WriteOptions};

/// The columns of a [`PartRow`], from `blob_upload_parts p` and `blobs b`.
pub(super) const PART_COLUMNS: &str =
    "p.pos, b.id, b.size, b.slot, b.sha256, b.sha512, b.sha1, b.md5, b.blake3";

#[derive(Deserialize)]
pub(super) struct PartRow {
    pos: u64,
    id: i64,
    size: u64,
    slot: u16,
    sha256: String,
    sha512: Option<String>,
    sha1: Option<String>,
    md5: Option<String>,
    blake3: Option<String>,
}

/// A stored part.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub(super) offset: u64,
    pub(super) row: i64,
    pub(super) blob: Blob,
    pub(super) hashes: Box<Hashes>,
}

impl PartRow {
    pub(super) fn decode(self, domain: DedupDomain) -> Result<Part, DbError> {
        let sha256 = from_hex(&self.sha256)?;
        let blob = Blob::new(domain, BlobId::from_bytes(sha256), self.size);
        Ok(Part {
            offset: self.pos,
            row: self.id,
            blob: blob.with_slot_hint(Slot(self.slot)),
            hashes: Box::new(Hashes {
                sha256: Some(sha256),
                sha512: self.sha512.as_deref().map(from_hex).transpose()?,
                sha1: self.sha1.as_deref().map(from_hex).transpose()?,
                md5: self.md5.as_deref().map(from_hex).transpose()?,
                blake3: self.blake3.as_deref().map(from_hex).transpose()?,
            }),
        })
    }
}

impl Blobs {
    /// Appends a part at `offset`, which must be the session's size. `expected` describes this
    /// part alone. If the body fails, the session is unchanged.
    pub async fn append<E: Display>(
        &self,
        session: &UploadSession,
        offset: u64,
        options: &WriteOptions,
        expected: &Expected,
        body: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<UploadSession, BlobError> {
        if offset != session.size {
            let expected = session.size;
            return Err(BlobError::WrongOffset { expected });
        }
        if session.parts >= SESSION_PARTS {
            return Err(BlobError::TooManyParts);
        }
        let domain = session.domain;
        let options = WriteOptions { domain, ..*options };
        let mut joined = match session.parts {
            0 => Some(Joined::new(options.digests | expected.digests())),
            _ => self.take_joined(session),
        };
        let body = pin!(body.map(body_error));
        let content = self
            .write_part(offset, (&options, expected), joined.as_mut(), body)
            .await?;
        if content.size() == 0 {
            return Ok(session.clone());
        }
        let size = offset + content.size();
        let advance = sql!(
            "UPDATE blob_uploads SET size = $3, parts = parts + 1, updated = $4 \
             WHERE id = $1 AND size = $2",
            session.id,
            offset,
            size,
            self.0.db.now(),
        );
        let part = self.add_part(session, offset, &content, advance).await?;
        if let Some(mut joined) = joined {
            joined.parts.push(content);
            self.keep_joined(session, joined);
        }
        Ok(UploadSession {
            size,
            parts: session.parts + 1,
            first_part: session.first_part.clone().or(Some(part)),
            unsaved: None,
            ..*session
        })
    }

    /// Writes a part, and continues the hashes of the whole. Those of a first part are the same.
    pub(super) async fn write_part(
        &self,
        offset: u64,
        (options, expected): (&WriteOptions, &Expected),
        joined: Option<&mut Joined>,
        mut body: impl Stream<Item = Result<Bytes, BlobError>> + Unpin,
    ) -> Result<BlobContent, BlobError> {
        let mut writer = ChunkWriter::new(self, options, expected).await?;
        writer.0.size_before = offset;
        let mut whole = joined.as_ref().map(|it| self.hasher(it.digests.clone()));
        let own = Digests::new(DigestSet::SHA256 | expected.digests());
        let mut own = whole
            .take_if(|_| offset == 0)
            .unwrap_or_else(|| self.hasher(own));
        while let Some(bytes) = body.next().await.transpose()? {
            if let Some(whole) = &mut whole {
                whole.update(bytes.clone()).await?;
            }
            own.update(bytes.clone()).await?;
            writer.write(bytes).await?;
        }
        let own = own.into_state().await?;
        if let Some(joined) = joined {
            joined.digests = match whole {
                Some(whole) => whole.into_state().await?,
                None => own.clone(),
            };
        }
        writer.finish(own.finish()).await
    }

    /// Stores a part at any offset, replacing an earlier one there. This is for protocols that
    /// send parts concurrently; `content` must have been written to the session's domain.
    #[boxed::future]
    pub async fn put_part(
        &self,
        session: &UploadSession,
        offset: u64,
        content: &BlobContent,
    ) -> Result<(), BlobError> {
        if session.parts >= SESSION_PARTS {
            return Err(BlobError::TooManyParts);
        }
        let extend = sql!(
            "UPDATE blob_uploads SET size = CASE WHEN size < $2 THEN $2 ELSE size END, \
             parts = parts + 1, updated = $3 WHERE id = $1",
            session.id,
            offset.saturating_add(content.size()),
            self.0.db.now(),
        );
        self.add_part(session, offset, content, extend).await?;
        Ok(())
    }

    /// Commits a part together with `update`, which must change the session's row.
    async fn add_part(
        &self,
        session: &UploadSession,
        offset: u64,
        content: &BlobContent,
        update: Statement,
    ) -> Result<Part, BlobError> {
        let staged = self.stage(content).await?;
        let mut batch = Batch::new();
        if let Some(owner) = &session.unsaved {
            batch.push(session.insert(owner, self.0.db.now()));
        }
        batch.push(update.guarded(Guard::Rows(1)));
        batch.push(sql!(
            "INSERT INTO blob_upload_parts (upload_id, pos, blob_id) VALUES ($1, $2, $3) \
             ON CONFLICT (upload_id, pos) DO UPDATE SET blob_id = excluded.blob_id",
            session.id,
            offset,
            staged.row,
        ));
        let reference = Reference::new(REFERENCE_KIND, session.id);
        match self.commit(&staged, &reference, batch).await {
            Ok(_) => Ok(Part {
                offset,
                row: staged.row,
                blob: staged.blob,
                hashes: Box::new(staged.hashes),
            }),
            Err(BlobError::Db(error)) if error.failed_guard().is_some() => {
                Err(self.session_conflict(session.id).await)
            }
            Err(error) => Err(error),
        }
    }
}
