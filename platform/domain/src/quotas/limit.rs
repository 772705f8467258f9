//! Default limits, and their overrides per account.

use std::fmt;

use platform_db::{Batch, Db, DbError, sql};
use platform_jobs::Job;
use serde::Deserialize;

use crate::AccountId;
use crate::accounts::Owner;
use crate::audit::Event;
use crate::quotas::{MeasureUsage, QuotaKind, Quotas};

/// The `[frontend.quotas]` settings: the limits of accounts without an override.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct QuotaDefaults {
    /// The limit for git repositories.
    pub git_bytes: Option<u64>,
    /// The limit for LFS objects.
    pub lfs_bytes: Option<u64>,
    /// The limit for packages and release assets.
    pub packages_bytes: Option<u64>,
}

impl QuotaDefaults {
    /// Returns the default limit of a kind; `None` is unlimited.
    pub fn of(&self, kind: QuotaKind) -> Option<u64> {
        match kind {
            QuotaKind::Git => self.git_bytes,
            QuotaKind::Lfs => self.lfs_bytes,
            QuotaKind::Packages => self.packages_bytes,
        }
    }
}

/// The limit that an account is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The instance's default.
    Default,
    /// No limit.
    Unlimited,
    /// A number of bytes.
    Bytes(u64),
}

impl Limit {
    pub(super) fn resolve(self, default: Option<u64>) -> Option<u64> {
        match self {
            Self::Default => default,
            Self::Unlimited => None,
            Self::Bytes(bytes) => Some(bytes),
        }
    }

    pub(super) async fn read(db: &Db, owner: AccountId, kind: QuotaKind) -> Result<Self, DbError> {
        let select = "SELECT bytes FROM quota_limits WHERE owner_id = $1 AND kind = $2";
        Ok(match db.fetch_optional(sql!(select, owner, kind)).await? {
            None => Self::Default,
            Some(None) => Self::Unlimited,
            Some(Some(bytes)) => Self::Bytes(bytes),
        })
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::Unlimited => f.write_str("unlimited"),
            Self::Bytes(bytes) => write!(f, "{bytes}"),
        }
    }
}

impl Quotas {
    /// Changes some of an account's limits. Data above a new limit stays.
    #[boxed::future]
    pub async fn set_limits(
        &self,
        owner: &Owner,
        limits: &[(QuotaKind, Limit)],
    ) -> Result<(), DbError> {
        let mut batch = Batch::new();
        let mut needs_measurement = false;
        let mut event = Event::new("quota.update", &owner.name).owner(owner.id);
        for &(kind, limit) in limits {
            if Limit::read(&self.db, owner.id, kind).await? == limit {
                continue;
            }
            event = event.detail(kind.as_str(), limit);
            batch.push(match limit {
                Limit::Default => sql!(
                    "DELETE FROM quota_limits WHERE owner_id = $1 AND kind = $2",
                    owner.id,
                    kind
                ),
                Limit::Unlimited | Limit::Bytes(_) => sql!(
                    "INSERT INTO quota_limits (owner_id, kind, bytes) VALUES ($1, $2, $3) \
                     ON CONFLICT (owner_id, kind) DO UPDATE SET bytes = excluded.bytes",
                    owner.id,
                    kind,
                    limit.resolve(None)
                ),
            });
            // Writes are not counted while there is no limit, so the estimate may be too low.
            let forget = "DELETE FROM quota_usage WHERE owner_id = $1 AND kind = $2";
            batch.push(sql!(forget, owner.id, kind));
            needs_measurement |= limit.resolve(self.defaults.get().of(kind)).is_some()
                && self.is_large(owner.id, kind).await?;
        }
        if needs_measurement {
            MeasureUsage { owner: owner.id }.enqueue(&self.db, &mut batch)?;
        }
        if !batch.is_empty() {
            batch.push(event.statement(&self.db));
            self.db.execute(batch).await?;
        }
        Ok(())
    }
}
