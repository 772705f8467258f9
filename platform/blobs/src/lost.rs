//! The record of lost content, and its repair by an upload.
//!
//! The record alone fails no read, because a cache may still have the bytes. Everything that would tell a client that
//! it need not send a file does.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use chunking::{BlobId, Chunk, ChunkId};
use platform_db::{Batch, DbError, Guard, ReadPoint, SqlBuilder, Statement, sql};
use platform_jobs::{Job, Lane};
use serde::{Deserialize, Serialize};
use storage_node_api::blob::put_renewed;
use storage_node_api::content::{GetError, batches};
use storage_node_api::limits::PUT_BATCH_BYTES;
use storage_node_api::{DedupDomain, OwnerId};

use crate::cache::lock;
use crate::convert::{REFERENCE_KIND as RECIPE, Stage, forget_recipes};
use crate::limits::{COLLECT_BATCH, DIRECT_BYTES, LISTED_USES, REPAIR_WINDOW};
use crate::schema::{digest_value, domain_value, from_hex};
use crate::source::Source;
use crate::{Blob, BlobContent, BlobError, Blobs, Reference};

/// The time in which a frontend records the loss of a blob once.
const REPORT_INTERVAL: Duration = Duration::from_secs(600);

/// The job that compares the record with the storage nodes. The module of backups runs it.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct FindLost;

impl Job for FindLost {
    const NAME: &'static str = "content.find_lost";
    const TIMEOUT: Duration = Duration::from_secs(6 * 3600);
    const LANE: Lane = Lane::Bulk;

    fn dedup_key(&self) -> Option<String> {
        Some(String::new())
    }
}

/// Returns the SQL condition that the blob of a row with the columns `sha256` and `domain` is lost.
pub fn is_lost_sql(row: &str) -> String {
    format!(
        "EXISTS (SELECT 1 FROM lost_blobs l WHERE l.sha256 = {row}.sha256 AND l.domain = {row}.domain AND l.repaired IS NULL)"
    )
}

/// A file that needs an owner record, and one reference to it.
#[derive(Clone, Debug)]
pub struct BlobUse {
    /// The file.
    pub digest: BlobId,
    /// The kind and the holder of the reference. An upload that nothing uses has none.
    pub reference: Option<(String, String)>,
}

/// Returns a query that has a row if a blob is lost.
pub(crate) fn select_lost(domain: DedupDomain, digest: BlobId) -> Statement {
    sql!(
        "SELECT domain FROM lost_blobs WHERE sha256 = $1 AND domain = $2 AND repaired IS NULL",
        digest_value(digest),
        domain_value(domain),
    )
}

fn mark_lost(domain: DedupDomain, digest: BlobId) -> Statement {
    sql!(
        "INSERT INTO lost_blobs (sha256, domain) VALUES ($1, $2) ON CONFLICT (sha256, domain) DO UPDATE SET repaired = NULL",
        digest_value(digest),
        domain_value(domain),
    )
}

fn decode((domain, digest): (i64, String)) -> Result<(DedupDomain, BlobId), DbError> {
    let digest = BlobId::from_bytes(from_hex(&digest)?);
    Ok((DedupDomain(domain.cast_unsigned()), digest))
}

impl Blobs {
    /// Returns whether this frontend has recently recorded the loss of a blob, and not repaired it. It makes no query.
    pub fn was_just_reported(&self, domain: DedupDomain, digest: BlobId) -> bool {
        let reported = lock(&self.0.losses).get(&(domain, digest)).copied();
        reported.is_some_and(|it| self.0.db.now().since(it) < REPORT_INTERVAL)
    }

    /// Records that a read has found a file or a pack to be lost, which notifies the administrators. Cheap to repeat.
    #[boxed::future]
    pub async fn report_loss(&self, domain: DedupDomain, digest: BlobId) {
        let (db, key) = (&self.0.db, (domain, digest));
        if self.was_just_reported(domain, digest) {
            return;
        }
        tracing::error!(blob = %digest, "content is lost: `devflow admin lost` names it");
        let record = async {
            let mut batch = Batch::from(mark_lost(domain, digest));
            FindLost.enqueue(db, &mut batch)?;
            db.record_use(batch).await
        };
        match record.await {
            Ok(()) => drop(lock(&self.0.losses).insert(key, db.now(), 1)),
            Err(error) => tracing::warn!(%error, "cannot record lost content"),
        }
    }

    /// Returns the error of a failed read for its user, and records a loss.
    #[boxed::future]
    pub(crate) async fn read_error(&self, blob: &Blob, error: BlobError) -> BlobError {
        let BlobError::Get(GetError::Missing { .. }) = error else {
            return error;
        };
        self.report_loss(blob.domain, blob.digest).await;
        BlobError::Lost
    }

    /// Fails if a long range of a blob that is recorded as lost cannot be read. A response that has begun could not say so.
    #[boxed::future]
    pub async fn require_readable(&self, blob: &Blob, range: Range<u64>) -> Result<(), BlobError> {
        if range.end - range.start <= DIRECT_BYTES / 2 {
            return Ok(());
        }
        let db = self.0.db.at(ReadPoint::Stale);
        let recorded = db.fetch_optional::<i64>(select_lost(blob.domain, blob.digest));
        // A cached blob is served without the database.
        if let Ok(Some(_)) = recorded.await {
            let mut reader = self.read(blob, range);
            while reader.next().await?.is_some() {}
        }
        Ok(())
    }

    /// Returns those of some digests that are lost, with their domains.
    #[boxed::future]
    pub async fn lost_among(
        &self,
        digests: &[BlobId],
    ) -> Result<Vec<(DedupDomain, BlobId)>, DbError> {
        let mut rows: Vec<(i64, String)> = Vec::new();
        for group in digests.chunks(COLLECT_BATCH as usize) {
            let select = sql!("SELECT domain, sha256 FROM lost_blobs WHERE repaired IS NULL");
            let digests = group.iter().map(|it| hex::encode(it.as_bytes()));
            let query = SqlBuilder::new(select)
                .push_in("AND sha256", digests)
                .build();
            rows.extend(self.0.db.fetch_all(query).await?);
        }
        rows.into_iter().map(decode).collect()
    }

    /// Returns whether a blob of a holder is lost.
    #[boxed::future]
    pub async fn is_lost(&self, reference: &Reference) -> Result<bool, DbError> {
        let select = format!(
            "SELECT b.id FROM blob_references r JOIN blobs b ON b.id = r.blob_id \
             WHERE r.kind = $1 AND r.holder = $2 AND {} LIMIT 1",
            is_lost_sql("b")
        );
        let query = sql!(select, reference.kind, reference.holder);
        Ok(self.0.db.fetch_optional::<i64>(query).await?.is_some())
    }

    /// Replaces the record by the result of a search of all content.
    #[boxed::future]
    pub async fn set_lost(&self, lost: &BTreeSet<(DedupDomain, BlobId)>) -> Result<(), DbError> {
        let db = &self.0.db;
        let select = sql!("SELECT domain, sha256 FROM lost_blobs WHERE repaired IS NULL");
        let known = db.fetch_all(select).await?.into_iter().map(decode);
        let known = known.collect::<Result<BTreeSet<_>, _>>()?;
        let expire = "DELETE FROM lost_blobs WHERE repaired < $1";
        let mut statements = vec![sql!(expire, self.cutoff(REPAIR_WINDOW))];
        statements.extend(lost.difference(&known).map(|it| mark_lost(it.0, it.1)));
        statements.extend(known.difference(lost).map(|it| self.mark_repaired(*it)));
        for batch in statements.chunks(COLLECT_BATCH as usize) {
            db.execute(batch.to_vec()).await?;
        }
        Ok(())
    }

    fn mark_repaired(&self, (domain, digest): (DedupDomain, BlobId)) -> Statement {
        lock(&self.0.losses).remove(&(domain, digest));
        sql!(
            "UPDATE lost_blobs SET repaired = $3 WHERE sha256 = $1 AND domain = $2",
            digest_value(digest),
            domain_value(domain),
            self.0.db.now(),
        )
    }

    /// Returns what needs an owner record: its own blob, and the converted files of which that is a part.
    #[boxed::future]
    pub async fn uses(
        &self,
        (domain, digest): (DedupDomain, BlobId),
        owner: OwnerId,
    ) -> Result<Vec<BlobUse>, DbError> {
        type Row = (String, Option<String>, Option<String>);
        let select = "SELECT b.sha256, r.kind, r.holder FROM blobs b LEFT JOIN blob_references r ON r.blob_id = b.id";
        let own =
            format!("{select} WHERE b.domain = $1 AND b.sha256 = $2 AND b.owner = $3 LIMIT $4");
        let (domain, digest) = (domain_value(domain), digest_value(digest));
        let own = sql!(own, domain, digest, owner.to_string(), LISTED_USES);
        let mut rows: Vec<Row> = self.0.db.fetch_all(own).await?;
        let parts = rows.extract_if(.., |it| it.1.as_deref() == Some(RECIPE));
        for id in Vec::from_iter(parts.filter_map(|it| it.2?.parse::<i64>().ok())) {
            let converted = format!("{select} WHERE b.id = $1 AND b.stage + 0 >= $2 LIMIT $3");
            let converted = sql!(converted, id, Stage::Converted, LISTED_USES);
            rows.extend(self.0.db.fetch_all::<Row>(converted).await?);
        }
        let decode = |(digest, kind, holder): Row| {
            Ok(BlobUse {
                digest: BlobId::from_bytes(from_hex(&digest)?),
                reference: kind.zip(holder),
            })
        };
        rows.into_iter().map(decode).collect()
    }

    /// Completes the repair of a lost blob whose bytes have been written again under its row's owner record.
    #[boxed::future]
    pub(crate) async fn repair(
        &self,
        content: &BlobContent,
        row: i64,
        owner: OwnerId,
    ) -> Result<(), BlobError> {
        let (inner, written) = (&self.0, Source::written(self, content));
        let blob = written.blob;
        // An existing manifest stays, and an upload in parts has cut the bytes elsewhere.
        let stored = Source::whole(self, &blob);
        let chunks = &stored.manifest().await?.chunks;
        let (session, mut offset) = (inner.storage.begin(blob.domain).await?, 0);
        for batch in batches(chunks, PUT_BATCH_BYTES).filter(|_| chunks != content.chunks()) {
            let end = offset + batch.iter().map(|it| u64::from(it.length)).sum::<u64>();
            let mut rest = Bytes::from(written.fetch_whole(offset..end).await?.concat());
            let cut = batch.iter().map(|it| rest.split_to(it.length as usize));
            let cut = Vec::from_iter(cut.map(|bytes| Chunk {
                id: ChunkId::of(&bytes),
                bytes,
            }));
            put_renewed(&*inner.storage, &*inner.runtime.clock, session, cut).await?;
            offset = end;
        }
        let is_whole = "SELECT id FROM blobs WHERE id = $1 AND owner = $2";
        let mut batch = Batch::from(sql!(is_whole, row, owner.to_string()).guarded(Guard::Rows(1)));
        batch.extend(forget_recipes(
            &sql!("FROM blobs WHERE id = $1", row),
            inner.db.now(),
        ));
        batch.push(self.mark_repaired((blob.domain, blob.digest)));
        FindLost.enqueue(&inner.db, &mut batch)?;
        inner.db.execute(batch).await?;
        Ok(())
    }
}
