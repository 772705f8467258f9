//! Storage quotas of users and organisations.
//!
//! Usage is derived from what is stored, so it cannot drift. `quota_usage` caches the last
//! measurement plus everything admitted since. That estimate can only admit a write: a refusal always
//! follows a new measurement, so a deletion takes effect at once. Without a limit, a check is one
//! read from the nearest replica.
//!
//! A large account is measured by a job instead, and its estimate also refuses. `usage_measurements`
//! holds the job's last result, which is shown with its age.
//!
//! `quota_limits` holds overrides of the defaults; `NULL` means unlimited. `repository_sizes` mirrors
//! sizes that only the storage tier knows.

mod background;
mod check;
mod limit;
mod listing;
mod sizes;
mod usage;

use std::sync::{Arc, RwLock};

use platform_db::{Db, text_enum};

pub use background::{MeasureUsage, Measurement};
pub use check::QuotaError;
pub use limit::{Limit, QuotaDefaults};
pub use listing::SizedRepository;
pub use usage::{Quota, UsageSource, digest_ranges, format_size};

use crate::accounts::OwnedData;

text_enum! {
    /// A kind of storage that has its own quota.
    pub enum QuotaKind {
        /// The packs of repositories.
        Git = "git",
        /// Git LFS objects.
        Lfs = "lfs",
        /// Packages and release assets.
        Packages = "packages",
    }
}

impl QuotaKind {
    /// All kinds, in the order in which they are shown.
    pub const ALL: [Self; 3] = [Self::Git, Self::Lfs, Self::Packages];
}

/// An account's quota rows. They never prevent its deletion.
pub const QUOTA_ROWS: OwnedData = OwnedData {
    name: "quotas",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "DELETE FROM quota_limits WHERE owner_id = $1",
        "DELETE FROM quota_usage WHERE owner_id = $1",
        "DELETE FROM usage_measurements WHERE owner_id = $1",
    ],
};

/// The quota service. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Quotas {
    db: Db,
    /// The limits of accounts without their own.
    pub defaults: crate::Live<QuotaDefaults>,
    sources: Arc<RwLock<Vec<UsageSource>>>,
}

impl Quotas {
    pub(crate) fn new(db: Db) -> Self {
        Self {
            db,
            defaults: crate::Live::default(),
            sources: Arc::new(RwLock::new(usage::BUILT_IN.to_vec())),
        }
    }
}
