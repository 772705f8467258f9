//! Giving durable content a row and an owner record.

use std::convert::Infallible;
use std::fmt::Display;

use bytes::Bytes;
use chunking::{BlobId, Chunk, Hashes, Manifest};
use futures_util::future::try_join_all;
use futures_util::{Stream, stream};
use platform_db::{Batch, CommitError, sql};
use runtime::Timestamp;
use storage_node_api::blob::{StoredBlob, put_renewed};
use storage_node_api::content::{Certificate, batches};
use storage_node_api::limits::PUT_BATCH_BYTES;
use storage_node_api::order::{Command, Refusal};
use storage_node_api::{BlobOwner, DedupDomain, OwnerId, Slot, UploadId};

use crate::convert::Stage;
use crate::limits::{OWNER_ATTEMPTS, SHORT_GRACE, STAGE_CONCURRENCY};
use crate::lost::select_lost;
use crate::schema::{digest_value, domain_value, from_hex};
use crate::{Blob, BlobContent, BlobError, Blobs, Expected, SessionId, WriteOptions};

/// A blob that is durable but not visible. It is collected after the grace period unless a
/// reference is attached.
#[derive(Clone, Debug)]
pub struct StagedBlob {
    /// The blob.
    pub blob: Blob,
    /// Its SHA-256 and the digests that were requested.
    pub hashes: Hashes,
    /// Whether the blob had been lost, and this upload has repaired it.
    pub is_repair: bool,
    pub(crate) row: i64,
    pub(crate) staged_at: Timestamp,
    /// The session that ends when the blob is attached, and its number of parts.
    pub(crate) session: Option<(SessionId, u32)>,
}

/// A row of `blobs`, with the owner record that it stands for.
struct Reservation {
    row: i64,
    slot: Slot,
    owner: OwnerId,
    is_lost: bool,
}

impl Blobs {
    /// Stores a stream as a blob.
    pub async fn put<E: Display>(
        &self,
        options: &WriteOptions,
        expected: &Expected,
        body: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<StagedBlob, BlobError> {
        let mut writer = self.writer(options, expected).await?;
        writer.write_all(body).await?;
        self.stage(&writer.finish().await?).await
    }

    /// Stores bytes that are in memory as a blob.
    #[boxed::future]
    pub async fn put_bytes(
        &self,
        options: &WriteOptions,
        expected: &Expected,
        bytes: Bytes,
    ) -> Result<StagedBlob, BlobError> {
        let body = stream::iter([Ok::<_, Infallible>(bytes)]);
        self.put(options, expected, body).await
    }

    /// Copies a blob into the domain of `options`. Within a domain, use [`Self::link`].
    #[boxed::future]
    pub async fn copy(&self, blob: &Blob, options: &WriteOptions) -> Result<StagedBlob, BlobError> {
        let expected = Expected {
            sha256: Some(blob.digest),
            size: Some(blob.size),
            ..Expected::default()
        };
        let mut writer = self.writer(options, &expected).await?;
        if let Err(error) = self.shared_source(blob).copy_to(&mut writer).await {
            return Err(self.read_error(blob, error).await);
        }
        self.stage(&writer.finish().await?).await
    }

    /// Gives written content its row and its owner record. That repairs a lost blob with the same bytes.
    #[boxed::future]
    pub async fn stage(&self, content: &BlobContent) -> Result<StagedBlob, BlobError> {
        let Self(inner) = self;
        for _ in 0..OWNER_ATTEMPTS {
            let started = inner.db.now();
            let reservation = self.reserve(content).await?;
            let Reservation {
                row, slot, owner, ..
            } = reservation;
            let added = self.add_owner(content, slot, owner).await;
            let was_slow = inner.db.now().since(started) >= inner.config.grace.min(SHORT_GRACE) / 2;
            let is_reserved = !was_slow || self.renew(&reservation, content.digest()).await?;
            added?;
            if is_reserved {
                if reservation.is_lost {
                    self.repair(content, row, owner).await?;
                }
                inner.metrics.uploads.inc();
                inner.metrics.uploaded_bytes.inc_by(content.size());
                return Ok(StagedBlob {
                    blob: Blob::new(content.options.domain, content.digest(), content.size()),
                    hashes: content.finished.hashes,
                    is_repair: reservation.is_lost,
                    row,
                    staged_at: inner.db.now(),
                    session: None,
                });
            }
        }
        Err(BlobError::Expired)
    }

    /// Inserts the blob's row, or restarts the grace period of the existing one. Concurrent
    /// uploads of the same content share the row and write the same owner record. A released blob
    /// becomes a new upload again, which an urgent collection spares. A converted blob becomes whole again.
    async fn reserve(&self, content: &BlobContent) -> Result<Reservation, BlobError> {
        let Self(inner) = self;
        let (domain, hashes) = (content.options.domain, &content.finished.hashes);
        let slot = match content.options.slot {
            Some(slot) => slot,
            None => inner.commits.slot_for(domain).await?,
        };
        let upsert = sql!(
            "INSERT INTO blobs \
             (id, domain, sha256, size, sha512, sha1, md5, blake3, slot, owner, stored, idle_since, used, stage) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, 0, $11, $11, $12) \
             ON CONFLICT (domain, sha256) DO UPDATE SET idle_since = excluded.idle_since, used = excluded.used, \
             stage = CASE WHEN blobs.stage >= $13 THEN excluded.stage ELSE blobs.stage END, \
             stored = CASE WHEN EXISTS (SELECT 1 FROM blob_references WHERE blob_id = blobs.id) \
             THEN blobs.stored ELSE 0 END, \
             sha512 = coalesce(blobs.sha512, excluded.sha512), \
             sha1 = coalesce(blobs.sha1, excluded.sha1), \
             md5 = coalesce(blobs.md5, excluded.md5), \
             blake3 = coalesce(blobs.blake3, excluded.blake3) \
             RETURNING id, slot, owner",
            self.new_row_id(),
            domain_value(domain),
            digest_value(content.digest()),
            content.size(),
            hashes.sha512.map(hex::encode),
            hashes.sha1.map(hex::encode),
            hashes.md5.map(hex::encode),
            hashes.blake3.map(hex::encode),
            slot.0,
            OwnerId::random(&*inner.runtime.random).to_string(),
            inner.db.now(),
            Stage::of_new(content.size()),
            Stage::Converted,
        );
        let lost = select_lost(domain, content.digest());
        let results = inner.db.execute(vec![upsert, lost]).await?;
        let (row, slot, owner): (i64, u16, String) = results.one(0)?;
        Ok(Reservation {
            is_lost: results.optional::<i64>(1)?.is_some(),
            row,
            slot: Slot(slot),
            owner: OwnerId(from_hex(&owner)?),
        })
    }

    /// Restarts the grace period after a slow write, and returns whether the row still names the owner.
    /// If not, the owner record may have been written after collection removed it, so it gets
    /// another tombstone.
    async fn renew(&self, reservation: &Reservation, digest: BlobId) -> Result<bool, BlobError> {
        let db = &self.0.db;
        let Reservation {
            row, slot, owner, ..
        } = reservation;
        let mut batch = Batch::new();
        let renewed = batch.push(sql!(
            "UPDATE blobs SET idle_since = $2 WHERE id = $1 AND owner = $3",
            row,
            db.now(),
            owner.to_string(),
        ));
        batch.push(sql!(
            "INSERT INTO blob_tombstones (id, sha256, slot, owner) SELECT $2, $3, $4, $5 \
             WHERE NOT EXISTS (SELECT 1 FROM blobs WHERE id = $1 AND owner = $5)",
            row,
            self.new_row_id(),
            digest_value(digest),
            slot.0,
            owner.to_string(),
        ));
        Ok(db.execute(batch).await?.changed(renewed) == 1)
    }

    /// Row ids never reach clients, so they use all 63 bits.
    pub(crate) fn new_row_id(&self) -> i64 {
        (self.0.runtime.random.u64() >> 1).cast_signed()
    }

    /// Writes an owner record without a row. This is for content that the caller tracks and
    /// removes itself, with [`Self::remove_owner`]; everything else uses [`Self::stage`].
    #[boxed::future]
    pub async fn add_owner(
        &self,
        content: &BlobContent,
        slot: Slot,
        owner: OwnerId,
    ) -> Result<(), BlobError> {
        let (domain, manifest) = (content.options.domain, &content.finished.manifest);
        let commits = &self.0.commits;
        let mut certificate = content.finished.certificate.clone();
        let mut attempts = 1;
        loop {
            let upload = UploadId::random(&*self.0.runtime.random);
            let (blob, parts) = StoredBlob::staged(manifest.clone(), certificate, upload, 0);
            for parts in parts.chunks(STAGE_CONCURRENCY) {
                let staging = parts.iter().map(|part| commits.commit(slot, part.clone()));
                try_join_all(staging).await?;
            }
            let put = Command::PutBlob {
                slot,
                blob,
                owner: BlobOwner::Named(owner),
                domain,
            };
            match commits.commit(slot, put).await {
                Ok(_) => return Ok(()),
                Err(CommitError::Refused(
                    Refusal::SessionExpired
                    | Refusal::NotDurable { .. }
                    | Refusal::NotStaged { .. },
                )) if attempts < OWNER_ATTEMPTS => attempts += 1,
                Err(error) => return Err(error.into()),
            }
            certificate = self.pin_again(domain, manifest).await?;
        }
    }

    /// Gets fresh receipts for chunks whose storage session has expired, by writing them again.
    async fn pin_again(
        &self,
        domain: DedupDomain,
        manifest: &Manifest,
    ) -> Result<Certificate, BlobError> {
        let (storage, clock) = (&self.0.storage, &*self.0.runtime.clock);
        let session = storage.begin(domain).await?;
        let mut certificate = Certificate::default();
        for refs in batches(&manifest.chunks, PUT_BATCH_BYTES) {
            let chunks = refs.iter().zip(storage.get(domain, refs).await?);
            let chunks = chunks.map(|(chunk, bytes)| Chunk {
                id: chunk.id,
                bytes,
            });
            let chunks = chunks.collect();
            for held in put_renewed(&**storage, clock, session, chunks).await? {
                certificate.push(&held);
            }
        }
        Ok(certificate)
    }
}
