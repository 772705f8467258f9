//! Expiry of upload sessions and collection of blobs without references.

use std::time::Duration;

use chunking::BlobId;
use futures_util::future::join_all;
use platform_db::{CommitError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Job, Progress, Registry};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use storage_node_api::order::{Command, Refusal};
use storage_node_api::{BlobOwner, DedupDomain, OwnerId, Slot};

use crate::convert::forget_recipes;
use crate::limits::{COLLECT_BATCH, COLLECT_CONCURRENCY, SHORT_GRACE};
use crate::schema::{digest_value, domain_value, from_hex};
use crate::session::close_session;
use crate::{BlobError, Blobs};

/// The result of one collection pass.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Collected {
    /// Upload sessions that expired.
    pub sessions: u64,
    /// Owner records that were removed from the storage tier.
    pub blobs: u64,
}

/// The result of [`Blobs::collect_now`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Removal {
    /// The blobs that stay, because they have a reference.
    pub kept: Vec<BlobId>,
    /// Whether a backup delays the removal of others. Repeat the call until it is false.
    pub is_pending: bool,
}

/// The cron job. Each run handles one batch.
#[derive(Default, Serialize, Deserialize)]
struct Collect;

impl Job for Collect {
    const NAME: &'static str = "blob.collect";
}

impl Blobs {
    /// Schedules collection and conversion.
    pub fn register_jobs(&self, registry: &mut Registry) {
        let schedule = self.0.config.collect_schedule.clone();
        registry.schedule(schedule, self.clone(), |blobs, Collect| async move {
            Ok(blobs.collect_batch(&mut Collected::default(), None).await?)
        });
        self.register_conversion(registry);
    }

    /// Does the cron job's work now: expires sessions and removes the owner records of blobs that
    /// have had no reference for the grace period. Several passes may run at once, and a pass
    /// that finds nothing writes nothing.
    #[boxed::future]
    pub async fn collect(&self) -> Result<Collected, BlobError> {
        let mut collected = Collected::default();
        while self.collect_batch(&mut collected, None).await? == Progress::More {}
        Ok(collected)
    }

    /// Like [`collect`](Self::collect) for released blobs, with a shorter grace period. New uploads keep theirs.
    #[boxed::future]
    pub async fn collect_released(&self, grace: Duration) -> Result<Collected, BlobError> {
        let mut collected = Collected::default();
        while self
            .collect_batch(&mut collected, Some(grace.max(SHORT_GRACE)))
            .await?
            == Progress::More
        {}
        Ok(collected)
    }

    /// Collects those of `digests` that have no reference, with their recipes, without a grace period. Other released
    /// blobs get the shortest one, because the parts of a resumable upload hold the same chunks.
    #[boxed::future]
    pub async fn collect_now(
        &self,
        domain: DedupDomain,
        digests: &[BlobId],
    ) -> Result<Removal, BlobError> {
        let (db, mut removal) = (&self.0.db, Removal::default());
        for digests in digests.chunks(COLLECT_BATCH as usize) {
            let select = |head: Statement| {
                let digests = digests.iter().copied().map(digest_value);
                SqlBuilder::new(head).push_in("sha256", digests).build()
            };
            let in_domain = |column: &str| {
                let head = format!("SELECT {column} FROM blobs WHERE domain = $1 AND");
                select(sql!(head, domain_value(domain)))
            };
            let ids: Vec<i64> = db.fetch_all(in_domain("id")).await?;
            // The parts of their recipes count as released long ago, so that any later pass takes them.
            self.bury(&ids, Timestamp(u64::MAX), Timestamp(0)).await?;
            self.collect_released(Duration::ZERO).await?;
            for digest in db.fetch_all::<String>(in_domain("sha256")).await? {
                removal.kept.push(BlobId::from_bytes(from_hex(&digest)?));
            }
            let buried = select(sql!("SELECT count(*) FROM blob_tombstones WHERE"));
            removal.is_pending |= db.fetch_one::<u64>(buried).await? > 0;
        }
        Ok(removal)
    }

    /// Returns the size of the released blobs that wait for collection, and the end of the last grace period.
    #[boxed::future]
    pub async fn released(&self) -> Result<(u64, Option<Timestamp>), platform_db::DbError> {
        let select = "SELECT CAST(coalesce(sum(size), 0) AS BIGINT) AS bytes, max(idle_since) AS latest FROM blobs \
             WHERE idle_since >= 0 AND stored = 1 AND NOT EXISTS (SELECT 1 FROM blob_references WHERE blob_id = blobs.id)";
        let (bytes, latest): (u64, Option<Timestamp>) = self.0.db.fetch_one(sql!(select)).await?;
        Ok((bytes, latest.map(|it| it.plus(self.0.config.grace))))
    }

    async fn collect_batch(
        &self,
        collected: &mut Collected,
        short_grace: Option<Duration>,
    ) -> Result<Progress, BlobError> {
        let sessions = self.expire_sessions().await?;
        let examined = self.bury_idle(short_grace).await?;
        let blobs = self.remove_buried().await?;
        collected.sessions += sessions;
        collected.blobs += blobs;
        let largest = sessions.max(examined).max(blobs);
        Ok(Progress::more_if(largest == u64::from(COLLECT_BATCH)))
    }

    /// Removes an owner record. Returns false if it has to stay until a backup has finished.
    #[boxed::future]
    pub async fn remove_owner(
        &self,
        slot: Slot,
        digest: BlobId,
        owner: OwnerId,
    ) -> Result<bool, BlobError> {
        let command = Command::RemoveOwner {
            slot,
            blob: digest,
            owner: BlobOwner::Named(owner),
        };
        match self.0.commits.commit(slot, command).await {
            Ok(_) => Ok(true),
            Err(CommitError::Refused(Refusal::Held { .. })) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) fn cutoff(&self, age: Duration) -> Timestamp {
        let age = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        Timestamp(self.0.db.now().millis().saturating_sub(age))
    }

    /// Uses one batch per session, since a session may have thousands of parts.
    async fn expire_sessions(&self) -> Result<u64, BlobError> {
        let db = &self.0.db;
        let cutoff = self.cutoff(self.0.config.session_expiry);
        let query = sql!(
            "SELECT id FROM blob_uploads WHERE updated <= $1 ORDER BY updated LIMIT $2",
            cutoff,
            COLLECT_BATCH,
        );
        let mut expired = 0;
        for id in db.fetch_all::<String>(query).await? {
            let still_idle = sql!(
                "SELECT 1 FROM blob_uploads WHERE id = $1 AND updated <= $2",
                id,
                cutoff
            );
            let mut batch = vec![still_idle.guarded(Guard::Rows(1))];
            batch.extend(close_session(id.parse()?, db.now()));
            match db.execute(batch).await {
                Ok(_) => expired += 1,
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        self.0.metrics.expired_sessions.inc_by(expired);
        Ok(expired)
    }

    /// Replaces idle rows without references by tombstones; returns how many rows it examined.
    async fn bury_idle(&self, short_grace: Option<Duration>) -> Result<u64, BlobError> {
        let db = &self.0.db;
        let cutoff = self.cutoff(short_grace.unwrap_or(self.0.config.grace));
        let query = sql!(
            "SELECT id FROM blobs WHERE idle_since <= $1 AND stored >= $3 ORDER BY idle_since LIMIT $2",
            cutoff,
            COLLECT_BATCH,
            short_grace.is_some(),
        );
        let ids: Vec<i64> = db.fetch_all(query).await?;
        self.bury(&ids, cutoff, db.now()).await?;
        Ok(ids.len() as u64)
    }

    /// Replaces those rows by tombstones that have had no reference since `cutoff`, and releases the parts of their
    /// recipes as of `released`. The batch checks every condition, so `ids` may be arbitrarily old.
    async fn bury(
        &self,
        ids: &[i64],
        cutoff: Timestamp,
        released: Timestamp,
    ) -> Result<(), BlobError> {
        if ids.is_empty() {
            return Ok(());
        }
        let for_ids = |head: &str, condition: &Statement| {
            let mut statement = SqlBuilder::new(sql!(head));
            statement.push_in("WHERE id", ids).push(condition.clone());
            statement.build()
        };
        let referenced =
            sql!("AND EXISTS (SELECT 1 FROM blob_references WHERE blob_id = blobs.id)");
        // `+ 0` keeps the planner on the primary key.
        let idle = sql!("AND idle_since + 0 <= $1", cutoff);
        let bury = "INSERT INTO blob_tombstones (id, sha256, slot, owner) \
                    SELECT id, sha256, slot, owner FROM blobs";
        let mut batch = vec![
            for_ids("UPDATE blobs SET idle_since = NULL", &referenced),
            for_ids(bury, &idle),
            for_ids("DELETE FROM blobs", &idle),
        ];
        let buried = for_ids("FROM blob_tombstones", &sql!(""));
        batch.extend(forget_recipes(&buried, released));
        self.0.db.execute(batch).await?;
        Ok(())
    }

    /// Removes the owner records of tombstones, then the tombstones; returns how many.
    async fn remove_buried(&self) -> Result<u64, BlobError> {
        let db = &self.0.db;
        let query = sql!(
            "SELECT id, slot, sha256, owner FROM blob_tombstones ORDER BY id LIMIT $1",
            COLLECT_BATCH,
        );
        let tombstones: Vec<Tombstone> = db.fetch_all(query).await?;
        let mut removed = Vec::new();
        let mut outcome = Ok(());
        for group in tombstones.chunks(COLLECT_CONCURRENCY) {
            let results = join_all(group.iter().map(|row| self.remove_one(row))).await;
            for (row, result) in group.iter().zip(results) {
                match result {
                    Ok(true) => removed.push(row.id),
                    Ok(false) => {}
                    Err(error) => outcome = Err(error),
                }
            }
            if outcome.is_err() {
                break;
            }
        }
        if !removed.is_empty() {
            let mut delete = SqlBuilder::new(sql!("DELETE FROM blob_tombstones"));
            let delete = delete.push_in("WHERE id", &removed).build();
            let deleted = db.execute(delete).await?.changed(0);
            self.0.metrics.collected.inc_by(deleted);
        }
        outcome.map(|()| removed.len() as u64)
    }

    async fn remove_one(&self, row: &Tombstone) -> Result<bool, BlobError> {
        let digest = BlobId::from_bytes(from_hex(&row.sha256)?);
        let owner = OwnerId(from_hex(&row.owner)?);
        self.remove_owner(Slot(row.slot), digest, owner).await
    }
}

#[derive(Deserialize)]
struct Tombstone {
    id: i64,
    slot: u16,
    sha256: String,
    owner: String,
}
