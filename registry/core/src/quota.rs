//! The registry's part in the package quota.

use domain::quotas::{QuotaKind, UsageSource};
use frontend_core::permission::Write;

use crate::{Authorized, Registry, RegistryError};

/// Builds a source for each range of SHA-256 digests.
macro_rules! usage_by_digest {
    ($($from:tt .. $to:tt),*) => {
        [$(UsageSource {
            kind: QuotaKind::Packages,
            rows: concat!(
                "SELECT DISTINCT b.owner_id, b.sha256, b.size FROM registry_blobs b \
                 WHERE b.sha256 >= '", $from, "' AND b.sha256 < '", $to, "' \
                 AND (b.expires + 0 > 0 OR EXISTS (SELECT 1 FROM registry_files f \
                 JOIN registry_versions v ON v.id = f.version_id \
                 JOIN registry_packages p ON p.id = v.package_id \
                 WHERE f.blob_id = b.id AND v.deletion IS NULL AND p.tombstone = 0))"
            ),
        }),*]
    };
}

/// The blobs that a live version uses or that wait for one. Content that several packages of an
/// owner share counts once. They are split because one query can cover only about 800,000 blobs.
pub(crate) const USAGE: [UsageSource; 16] = usage_by_digest! {
    "0".."1", "1".."2", "2".."3", "3".."4", "4".."5", "5".."6", "6".."7", "7".."8",
    "8".."9", "9".."a", "a".."b", "b".."c", "c".."d", "d".."e", "e".."f", "f".."g"
};

impl Registry {
    /// Fails if `bytes` more would exceed the owner's quota. Call it before receiving an upload.
    pub async fn check_quota(
        &self,
        target: &Authorized<Write>,
        bytes: u64,
    ) -> Result<(), RegistryError> {
        let quotas = &self.state.forge.quotas;
        Ok(quotas
            .check(&target.owner, QuotaKind::Packages, bytes)
            .await?)
    }

    /// Like [`check_quota`](Self::check_quota), and counts the bytes.
    pub async fn charge_quota(
        &self,
        target: &Authorized<Write>,
        bytes: u64,
    ) -> Result<(), RegistryError> {
        let quotas = &self.state.forge.quotas;
        Ok(quotas
            .charge(&target.owner, QuotaKind::Packages, bytes)
            .await?)
    }
}
