//! The index of ratings by CVE, from which advisories without a rating take theirs.

use std::collections::BTreeSet;
use std::time::Duration;

use domain::DbError;
use platform_db::{Batch, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress};
use scan_core::Severity;
use scan_dependencies::{Advisory, Ratings, SharedRating};
use serde::{Deserialize, Serialize};

use crate::Advisories;
use crate::store::KEYS_PER_QUERY;

/// The most records that one run of [`IndexRatings`] reads.
const RECORDS_PER_RUN: u32 = 250;
/// The most packages of a record that it reads.
const PACKAGES_PER_RECORD: u32 = 8;
/// The time after which a frontend that could not start the job tries again.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// `name` is the id that the record `advisory_id` rates. Earlier releases dropped some ratings and CVEs,
/// so each synced file is read once more.
pub(crate) const TABLE: &str = "
CREATE TABLE advisory_ratings (
    name TEXT NOT NULL,
    advisory_id TEXT NOT NULL,
    severity TEXT NOT NULL,
    is_exact BIGINT NOT NULL,
    PRIMARY KEY (name, advisory_id)
);
CREATE INDEX advisory_ratings_advisory ON advisory_ratings (advisory_id);
ALTER TABLE advisory_revision ADD COLUMN has_unindexed_ratings BIGINT;
UPDATE advisory_revision SET has_unindexed_ratings = 1;
UPDATE advisory_sources SET etag = '', last_modified = ''
";

/// Indexes the records that an earlier release stored, in the order of their ids.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct IndexRatings {
    after: String,
}

impl Job for IndexRatings {
    const NAME: &'static str = "advisories.index_ratings";

    fn dedup_key(&self) -> Option<String> {
        Some(self.after.clone())
    }
}

/// Adds ratings, each with the id of its record, unless that record has rated the id already.
pub(crate) fn insert(batch: &mut Batch, ratings: &[(&String, SharedRating)]) {
    let insert = "INSERT INTO advisory_ratings (name, advisory_id, severity, is_exact)";
    for group in ratings.chunks(KEYS_PER_QUERY) {
        let rows = group.iter().map(|(record, it)| {
            sql!(
                "",
                it.id,
                record.as_str(),
                it.severity.as_str(),
                it.is_exact
            )
            .params
        });
        batch.push(
            SqlBuilder::new(sql!(insert))
                .push_values(rows)
                .push(sql!("ON CONFLICT DO NOTHING"))
                .build(),
        );
    }
}

impl Advisories {
    /// Loads what all stored records say about some ids.
    pub(crate) async fn ratings(&self, ids: BTreeSet<String>) -> Result<Ratings, DbError> {
        let (ids, mut ratings) = (Vec::from_iter(ids), Ratings::default());
        for ids in ids.chunks(KEYS_PER_QUERY) {
            let select = sql!("SELECT DISTINCT name, severity, is_exact FROM advisory_ratings");
            let query = SqlBuilder::new(select).push_in("WHERE name", ids).build();
            let rows: Vec<(String, Severity, bool)> = self.db.fetch_all(query).await?;
            for (id, severity, is_exact) in rows {
                ratings.add(SharedRating {
                    id,
                    severity,
                    is_exact,
                });
            }
        }
        Ok(ratings)
    }

    /// Enqueues [`IndexRatings`] if it is needed. During an upgrade, this waits for the migration.
    pub(crate) async fn start_indexing(&self) {
        while self.try_start_indexing().await.is_err() {
            self.db.runtime().clock.sleep(RETRY_DELAY).await;
        }
    }

    async fn try_start_indexing(&self) -> Result<(), DbError> {
        let query = sql!("SELECT id FROM advisory_revision WHERE has_unindexed_ratings = 1");
        if self.db.fetch_optional::<i64>(query).await?.is_some() {
            let mut batch = Batch::new();
            IndexRatings::default().enqueue(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    pub(crate) async fn index_ratings(self, job: IndexRatings) -> Result<Progress, JobError> {
        let query = "SELECT id FROM advisories WHERE id > $1 ORDER BY id LIMIT $2";
        let ids: Vec<String> = self
            .db
            .fetch_all(sql!(query, job.after, RECORDS_PER_RUN))
            .await?;
        let Some(after) = ids.last().cloned() else {
            let finish = "UPDATE advisory_revision SET has_unindexed_ratings = 0, is_pending = 1";
            self.db.execute(sql!(finish)).await?;
            self.announce().await?;
            return Ok(Progress::Done);
        };
        let select = "SELECT advisory_id, advisory FROM advisory_packages WHERE number < $1";
        let query = SqlBuilder::new(sql!(select, PACKAGES_PER_RECORD))
            .push_in("AND advisory_id", &ids)
            .build();
        let rows: Vec<(String, String)> = self.db.fetch_all(query).await?;
        let (mut ratings, mut batch) = (Vec::new(), Batch::new());
        for (record, json) in &rows {
            let advisory: Advisory = serde_json::from_str(json)?;
            let shared = advisory.shared_ratings().into_iter();
            // Only records of this release have upper bounds, and those are indexed.
            ratings.extend(shared.filter(|it| it.is_exact).map(|it| (record, it)));
        }
        // The highest rating among a record's packages is kept.
        ratings.sort_by(|a, b| (a.0, &a.1.id, b.1.severity).cmp(&(b.0, &b.1.id, a.1.severity)));
        ratings.dedup_by(|a, b| a.0 == b.0 && a.1.id == b.1.id);
        insert(&mut batch, &ratings);
        IndexRatings { after }.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }
}
