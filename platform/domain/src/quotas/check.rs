//! Admitting and refusing writes.

use std::time::Duration;

use platform_db::{Batch, DbError, ReadPoint, Statement, sql};
use runtime::Timestamp;
use storage_node_api::metadata::QueryError;

use crate::accounts::Owner;
use crate::limits::{LARGE_ESTIMATE_LIFE, LARGE_ESTIMATE_REFRESH, QUOTA_ESTIMATE_LIFE};
use crate::quotas::background::Measurement;
use crate::quotas::{Limit, QuotaKind, Quotas, format_size};
use crate::{Failure, Repository, RepositoryKey};

/// The condition that `$3` more bytes fit below the limit `$4` by an estimate made after `$5`.
const FITS: &str =
    "owner_id = $1 AND kind = $2 AND bytes <= $4 - CAST($3 AS BIGINT) AND measured > $5";

/// An error from checking a quota.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QuotaError {
    /// The write does not fit.
    #[error(
        "{} quota exceeded: {owner} uses {} of {}, and this needs {} more; {}, or ask an administrator to raise the quota{}",
        .kind.noun(), format_size(*.used), format_size(*.limit), format_size(*.needed), .kind.remedy(),
        describe_age(*.age)
    )]
    Exceeded {
        /// The name of the user or organisation.
        owner: String,
        /// The kind of storage.
        kind: QuotaKind,
        /// The bytes in use.
        used: u64,
        /// The limit in bytes.
        limit: u64,
        /// The size of the write.
        needed: u64,
        /// The age of the measurement that `used` is estimated from, for a large account.
        age: Option<Duration>,
    },
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

fn describe_age(age: Option<Duration>) -> String {
    age.map_or_else(String::new, |age| {
        format!(
            "; the usage is estimated from a measurement {} min ago, and deletions count after \
             the next one, in about a minute",
            age.as_secs() / 60
        )
    })
}

impl QuotaError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Exceeded { .. } => Failure::Forbidden,
            Self::Db(error) => error.failure(),
        }
    }
}

impl QuotaKind {
    fn noun(self) -> &'static str {
        match self {
            Self::Git => "git",
            Self::Lfs => "LFS",
            Self::Packages => "package",
        }
    }

    fn remedy(self) -> &'static str {
        match self {
            Self::Git => "delete repositories that you no longer need",
            Self::Lfs => "delete repositories with large files",
            Self::Packages => "delete old package versions or release assets",
        }
    }
}

impl Quotas {
    /// Fails if `bytes` more would exceed the owner's quota. Call it before receiving an upload.
    #[boxed::future]
    pub async fn check(
        &self,
        owner: &Owner,
        kind: QuotaKind,
        bytes: u64,
    ) -> Result<(), QuotaError> {
        let Some(limit) = self.limit_for_write(owner, kind, bytes).await? else {
            return Ok(());
        };
        let select = format!("SELECT bytes FROM quota_usage WHERE {FITS}");
        let select = sql!(select, owner.id, kind, bytes, limit, self.oldest_estimate());
        match self.db.fetch_optional::<u64>(select).await? {
            Some(_) => Ok(()),
            None => self.admit(owner, kind, bytes, limit, 0).await,
        }
    }

    /// Like [`check`](Self::check), and counts the bytes. Call it just before they become visible.
    #[boxed::future]
    pub async fn charge(
        &self,
        owner: &Owner,
        kind: QuotaKind,
        bytes: u64,
    ) -> Result<(), QuotaError> {
        self.charge_for(owner, kind, bytes, None).await
    }

    /// Charges a pushed pack to the repository's owner.
    #[boxed::future]
    pub async fn charge_push(&self, repository: &Repository, bytes: u64) -> Result<(), QuotaError> {
        let (owner, key) = (&repository.owner, Some(repository.key));
        self.charge_for(owner, QuotaKind::Git, bytes, key).await
    }

    /// Charges a repository's packs and LFS objects to an owner who is about to get it by a fork, a
    /// transfer or a restore.
    #[boxed::future]
    pub async fn charge_repository(
        &self,
        owner: &Owner,
        repository: &Repository,
    ) -> Result<(), QuotaError> {
        for kind in [QuotaKind::Git, QuotaKind::Lfs] {
            if self.limit_for_write(owner, kind, 1).await?.is_none() {
                continue;
            }
            let bytes = if kind == QuotaKind::Git {
                let storage = repository.storage.to_string();
                let bytes = Box::pin(self.git_bytes(&storage)).await;
                bytes.ok_or(DbError::Query(QueryError::Unavailable))?
            } else {
                let sum = "SELECT CAST(coalesce(sum(size), 0) AS BIGINT) AS bytes \
                           FROM lfs_objects WHERE repository_id = $1";
                self.db.fetch_one::<u64>(sql!(sum, repository.key)).await?
            };
            self.charge(owner, kind, bytes).await?;
        }
        Ok(())
    }

    async fn charge_for(
        &self,
        owner: &Owner,
        kind: QuotaKind,
        bytes: u64,
        pushed: Option<RepositoryKey>,
    ) -> Result<(), QuotaError> {
        let Some(limit) = self.limit_for_write(owner, kind, bytes).await? else {
            return Ok(());
        };
        let add = add_if_fits(owner, kind, bytes, limit, self.oldest_estimate());
        let outdate = "UPDATE repository_sizes SET measured = 0 WHERE repository_id = $1";
        let outdate = pushed.map(|key| sql!(outdate, key));
        let mut batch = Batch::from(add);
        batch.extend(outdate.clone());
        if self.db.execute(batch).await?.changed(0) == 0 {
            self.admit(owner, kind, bytes, limit, bytes).await?;
            // The measurement has just renewed the size that this push is about to change.
            if let Some(outdate) = outdate {
                self.db.execute(outdate).await?;
            }
        }
        Ok(())
    }

    /// Returns the limit that applies to a write, if any.
    async fn limit_for_write(
        &self,
        owner: &Owner,
        kind: QuotaKind,
        bytes: u64,
    ) -> Result<Option<u64>, DbError> {
        if bytes == 0 {
            return Ok(None);
        }
        let default = self.defaults.get().of(kind);
        let nearby = Limit::read(&self.db.at(ReadPoint::Stale), owner.id, kind).await;
        if nearby.is_ok_and(|limit| limit.resolve(default).is_none()) {
            return Ok(None);
        }
        Ok(Limit::read(&self.db, owner.id, kind)
            .await?
            .resolve(default))
    }

    /// Decides on `needed` bytes that no recent estimate admits, and counts `charged` of them.
    async fn admit(
        &self,
        owner: &Owner,
        kind: QuotaKind,
        needed: u64,
        limit: u64,
        charged: u64,
    ) -> Result<(), QuotaError> {
        let oldest = self.ago(LARGE_ESTIMATE_LIFE);
        let mut estimate = None;
        if self.is_large(owner.id, kind).await? {
            estimate = self.estimate(owner.id, kind).await?;
            // An estimate counts repeated content each time, so it must not refuse what may fit.
            let has_room = |it: &Measurement| it.bytes.saturating_add(needed) <= limit;
            let last = self.last_measurement(owner.id, kind).await?;
            let is_in_doubt =
                last.as_ref().is_some_and(has_room) && !estimate.as_ref().is_some_and(has_room);
            if is_in_doubt || estimate.is_none_or(|it| it.measured <= oldest) {
                self.measure_and_store(owner.id, kind).await?;
                estimate = self.estimate(owner.id, kind).await?;
            }
        }
        let Some(estimate) = estimate else {
            return (self.measure_and_admit(owner, kind, needed, limit, charged)).await;
        };
        let mut fits = estimate.bytes.saturating_add(needed) <= limit;
        if fits && charged > 0 {
            let add = add_if_fits(owner, kind, charged, limit, oldest);
            fits = self.db.execute(add).await?.changed(0) > 0;
        }
        let age = self.db.now().since(estimate.measured);
        if !fits || age >= LARGE_ESTIMATE_REFRESH {
            self.request_measurement(owner.id, Some(estimate)).await?;
        }
        match fits {
            true => Ok(()),
            false => Err(QuotaError::Exceeded {
                owner: owner.name.clone(),
                kind,
                used: estimate.bytes,
                limit,
                needed,
                age: Some(age),
            }),
        }
    }

    /// Measures the usage and, if `needed` bytes fit, stores it plus `charged` as the new estimate.
    async fn measure_and_admit(
        &self,
        owner: &Owner,
        kind: QuotaKind,
        needed: u64,
        limit: u64,
        charged: u64,
    ) -> Result<(), QuotaError> {
        let used = self.measure(owner.id, kind).await?;
        if used.saturating_add(needed) > limit {
            return Err(QuotaError::Exceeded {
                owner: owner.name.clone(),
                kind,
                used,
                limit,
                needed,
                age: None,
            });
        }
        let store = sql!(
            "INSERT INTO quota_usage (owner_id, kind, bytes, measured) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (owner_id, kind) DO UPDATE \
             SET bytes = excluded.bytes, measured = excluded.measured",
            owner.id,
            kind,
            used.saturating_add(charged),
            self.db.now()
        );
        self.db.execute(store).await?;
        Ok(())
    }

    pub(super) fn oldest_estimate(&self) -> Timestamp {
        self.ago(QUOTA_ESTIMATE_LIFE)
    }

    fn ago(&self, age: Duration) -> Timestamp {
        Timestamp(self.db.now().millis().saturating_sub(age.as_secs() * 1000))
    }
}

/// Returns the statement that counts a write, if it fits by an estimate made after `oldest`.
fn add_if_fits(
    owner: &Owner,
    kind: QuotaKind,
    bytes: u64,
    limit: u64,
    oldest: Timestamp,
) -> Statement {
    let add = format!("UPDATE quota_usage SET bytes = bytes + $3 WHERE {FITS}");
    sql!(add, owner.id, kind, bytes, limit, oldest)
}
