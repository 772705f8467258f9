//! The storage statistics of a large site, which a job measures because it reads every file's row.

use std::time::Duration;

use frontend_core::time::rfc3339;
use platform_db::{Batch, DbError, Schema, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{LARGE_SITE_ROWS, STATISTICS_LIFE, STATISTICS_REFRESH};
use crate::storage::{Storage, StorageStats};

pub(crate) const SCHEMA: Schema = Schema {
    module: "registry_management",
    migrations: &[("statistics", STATISTICS), ("space", SPACE)],
};

/// The one row holds the last measurement as JSON.
const STATISTICS: &str = "CREATE TABLE registry_statistics (
    id BIGINT NOT NULL PRIMARY KEY,
    measured BIGINT NOT NULL,
    content TEXT NOT NULL
)";

/// The last measurement of each large owner, whose id is the `scope`, and of a large site's owners, with the scope 0.
/// The row with the `owner_id` 0 dates a complete measurement.
const SPACE: &str = "CREATE TABLE registry_space (
    scope BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    type TEXT NOT NULL,
    name_key TEXT NOT NULL,
    size BIGINT NOT NULL,
    unique_size BIGINT NOT NULL,
    deleted_size BIGINT NOT NULL,
    last_used BIGINT,
    measured BIGINT NOT NULL,
    PRIMARY KEY (scope, owner_id, type, name_key)
)";

/// The job that measures a large site: on a schedule, and when a request finds old figures.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct MeasureStorage {
    is_requested: bool,
}

impl Job for MeasureStorage {
    const NAME: &'static str = "registry.measure";
    const TIMEOUT: Duration = Duration::from_secs(3600);

    fn dedup_key(&self) -> Option<String> {
        Some("requested".to_owned())
    }
}

impl MeasureStorage {
    pub(crate) async fn run(storage: Storage, job: Self) -> Result<Progress, JobError> {
        let life = match job.is_requested {
            true => STATISTICS_REFRESH,
            false => STATISTICS_LIFE,
        };
        let is_due = storage.stored().await?.is_none_or(|(_, age)| age >= life);
        if is_due && storage.is_large().await? {
            storage.measure_and_store().await?;
        }
        Ok(Progress::Done)
    }
}

impl Storage {
    /// Returns the figures of this moment, or for a large site the last ones with their time.
    pub(crate) async fn stats(&self) -> Result<StorageStats, DbError> {
        if !self.is_large().await? {
            return self.measure().await;
        }
        let Some((stats, age)) = self.stored().await? else {
            // The job stores a result even if the client does not wait for this one.
            self.request_measurement(STATISTICS_REFRESH).await?;
            return self.measure_and_store().await;
        };
        if age >= STATISTICS_REFRESH {
            self.request_measurement(Duration::ZERO).await?;
        }
        Ok(stats)
    }

    async fn request_measurement(&self, delay: Duration) -> Result<(), DbError> {
        let (db, mut batch) = (&self.registry.db, Batch::new());
        MeasureStorage { is_requested: true }.enqueue_after(db, &mut batch, delay)?;
        db.execute(batch).await.map(drop)
    }

    /// Returns whether one of the tables has more than [`LARGE_SITE_ROWS`]. It counts no further.
    async fn is_large(&self) -> Result<bool, DbError> {
        let select = format!(
            "SELECT coalesce((SELECT 1 FROM registry_files LIMIT 1 OFFSET {LARGE_SITE_ROWS}), \
             (SELECT 1 FROM registry_blobs LIMIT 1 OFFSET {LARGE_SITE_ROWS}), \
             (SELECT 1 FROM registry_cache LIMIT 1 OFFSET {LARGE_SITE_ROWS}), 0) AS is_large"
        );
        self.registry.db.fetch_one(sql!(select)).await
    }

    /// Returns the last figures with their age. Those that this release cannot read count as none.
    async fn stored(&self) -> Result<Option<(StorageStats, Duration)>, DbError> {
        let db = &self.registry.db;
        let select = sql!("SELECT measured, content FROM registry_statistics WHERE id = 1");
        let row: Option<(Timestamp, String)> = db.fetch_optional(select).await?;
        Ok(row.and_then(|(measured, content)| {
            let mut stats: StorageStats = serde_json::from_str(&content).ok()?;
            stats.measured_at = Some(rfc3339(measured));
            Some((stats, db.now().since(measured)))
        }))
    }

    async fn measure_and_store(&self) -> Result<StorageStats, DbError> {
        let db = &self.registry.db;
        let measured = db.now();
        let stats = self.measure().await?;
        let content = serde_json::to_string(&stats)
            .map_err(|error| DbError::Encode(format!("the storage statistics: {error}")))?;
        let store = "INSERT INTO registry_statistics (id, measured, content) VALUES (1, $1, $2) \
             ON CONFLICT (id) DO UPDATE SET measured = excluded.measured, content = excluded.content \
             WHERE registry_statistics.measured <= excluded.measured";
        db.execute(sql!(store, measured, content)).await?;
        Ok(stats)
    }
}
