//! Measuring large accounts in a job, because reading all their rows takes too long for a request.

use platform_db::{Batch, DbError, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::AccountId;
use crate::limits::{LARGE_ACCOUNT_ROWS, QUOTA_ESTIMATE_LIFE};
use crate::quotas::{Limit, QuotaKind, Quotas};

/// The bytes that an account stored at some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Measurement {
    /// The bytes in use.
    pub bytes: u64,
    /// The time at which the measurement began.
    pub measured: Timestamp,
}

/// The job that measures a large account.
#[derive(Debug, Serialize, Deserialize)]
pub struct MeasureUsage {
    pub(super) owner: AccountId,
}

impl Job for MeasureUsage {
    const NAME: &'static str = "quota.measure";

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

impl MeasureUsage {
    /// Measures each kind of storage of which the account has very many rows.
    #[boxed::future]
    pub async fn run(quotas: Quotas, job: Self) -> Result<Progress, JobError> {
        for kind in QuotaKind::ALL {
            if quotas.is_large(job.owner, kind).await? {
                quotas.measure_and_store(job.owner, kind).await?;
            }
        }
        Ok(Progress::Done)
    }
}

impl Quotas {
    /// Measures an account now, however long that takes, and stores the result.
    #[boxed::future]
    pub async fn measure_and_store(
        &self,
        owner: AccountId,
        kind: QuotaKind,
    ) -> Result<Measurement, DbError> {
        let measured = self.db.now();
        let setting = Limit::read(&self.db, owner, kind).await?;
        let before = self.estimate(owner, kind).await?;
        let bytes = self.measure(owner, kind).await?;
        let mut batch = Batch::from(sql!(
            "INSERT INTO usage_measurements (owner_id, kind, bytes, measured) \
             VALUES ($1, $2, $3, $4) ON CONFLICT (owner_id, kind) DO UPDATE \
             SET bytes = excluded.bytes, measured = excluded.measured \
             WHERE usage_measurements.measured <= excluded.measured",
            owner,
            kind,
            bytes,
            measured
        ));
        let is_limited = setting.resolve(self.defaults.get().of(kind)).is_some();
        batch.extend(match (is_limited, before) {
            // Writes are not counted while there is no limit.
            (false, None) => None,
            (false, Some(_)) => Some(sql!(
                "DELETE FROM quota_usage WHERE owner_id = $1 AND kind = $2",
                owner,
                kind
            )),
            (true, None) => Some(sql!(
                "INSERT INTO quota_usage (owner_id, kind, bytes, measured) \
                 VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
                owner,
                kind,
                bytes,
                measured
            )),
            // Keeps what was admitted meanwhile, and an estimate that has replaced the one read.
            (true, Some(before)) => Some(sql!(
                "UPDATE quota_usage SET bytes = bytes - $5 + $3, measured = $4 \
                 WHERE owner_id = $1 AND kind = $2 AND measured = $6 AND bytes >= $5",
                owner,
                kind,
                bytes,
                measured,
                before.bytes,
                before.measured
            )),
        });
        self.db.execute(batch).await?;
        Ok(Measurement { bytes, measured })
    }

    /// Has a large account measured again after a change that was not charged, such as a deletion.
    /// A failure is only logged, because the hourly survey measures it too.
    #[boxed::future]
    pub async fn note_change(&self, owner: AccountId, kind: QuotaKind) {
        let request = async {
            match self.last_measurement(owner, kind).await? {
                Some(last) => self.request_measurement(owner, Some(last)).await,
                None => Ok(()),
            }
        };
        if let Err(error) = request.await {
            tracing::warn!(%error, "cannot enqueue the measurement of an account's storage");
        }
    }

    /// Returns the last measurement of a large account, and requests another unless it is recent.
    pub(super) async fn stored_usage(
        &self,
        owner: AccountId,
        kind: QuotaKind,
    ) -> Result<Option<Measurement>, DbError> {
        let last = self.last_measurement(owner, kind).await?;
        if last.is_none_or(|last| last.measured <= self.oldest_estimate()) {
            self.request_measurement(owner, last).await?;
        }
        Ok(last)
    }

    /// Enqueues the job, for no earlier than [`QUOTA_ESTIMATE_LIFE`] after the last measurement.
    pub(super) async fn request_measurement(
        &self,
        owner: AccountId,
        last: Option<Measurement>,
    ) -> Result<(), DbError> {
        let age = last.map_or(QUOTA_ESTIMATE_LIFE, |it| self.db.now().since(it.measured));
        let (mut batch, delay) = (Batch::new(), QUOTA_ESTIMATE_LIFE.saturating_sub(age));
        MeasureUsage { owner }.enqueue_after(&self.db, &mut batch, delay)?;
        self.db.record_use(batch).await
    }

    pub(super) async fn last_measurement(
        &self,
        owner: AccountId,
        kind: QuotaKind,
    ) -> Result<Option<Measurement>, DbError> {
        let select =
            "SELECT bytes, measured FROM usage_measurements WHERE owner_id = $1 AND kind = $2";
        self.db.fetch_optional(sql!(select, owner, kind)).await
    }

    /// Returns a measurement plus all writes that were admitted since.
    pub(super) async fn estimate(
        &self,
        owner: AccountId,
        kind: QuotaKind,
    ) -> Result<Option<Measurement>, DbError> {
        let select = "SELECT bytes, measured FROM quota_usage WHERE owner_id = $1 AND kind = $2";
        self.db.fetch_optional(sql!(select, owner, kind)).await
    }

    pub(super) async fn is_large(
        &self,
        owner: AccountId,
        kind: QuotaKind,
    ) -> Result<bool, DbError> {
        Ok(!self.large_among(&[owner], kind).await?.is_empty())
    }

    /// Returns the accounts with more than [`LARGE_ACCOUNT_ROWS`] rows. It counts no further.
    pub(super) async fn large_among(
        &self,
        owners: &[AccountId],
        kind: QuotaKind,
    ) -> Result<Vec<AccountId>, DbError> {
        let mut large = Vec::new();
        for source in self.sources_of(kind) {
            let Some(table) = source.digests else {
                continue;
            };
            let select = format!(
                "SELECT u.id FROM users u WHERE (SELECT 1 FROM {table} t WHERE t.owner_id = u.id \
                 LIMIT 1 OFFSET {LARGE_ACCOUNT_ROWS}) IS NOT NULL"
            );
            let query = SqlBuilder::new(sql!(select))
                .push_in("AND u.id", owners)
                .build();
            large.extend(self.db.fetch_all::<AccountId>(query).await?);
        }
        large.sort_unstable();
        large.dedup();
        Ok(large)
    }
}
