//! The registry's part in the package quota.

use domain::AccountId;
use domain::quotas::{QuotaKind, UsageSource};
use frontend_core::permission::Write;

use crate::{Authorized, Registry, RegistryError};

/// The blobs that a live version uses or that wait for one. Content that several packages of an
/// owner share counts once.
pub(crate) const USAGE: UsageSource = UsageSource {
    kind: QuotaKind::Packages,
    digests: Some("registry_blobs"),
    rows: "SELECT DISTINCT b.owner_id, b.sha256, b.size FROM registry_blobs b \
           WHERE b.expires + 0 > 0 OR EXISTS (SELECT 1 FROM registry_files f \
           JOIN registry_versions v ON v.id = f.version_id \
           JOIN registry_packages p ON p.id = v.package_id \
           WHERE f.blob_id = b.id AND v.deletion IS NULL AND p.tombstone = 0)",
};

impl Registry {
    /// Reports a deletion or a restore, which no quota check sees.
    pub(crate) async fn note_usage_change(&self, owner: AccountId) {
        let quotas = &self.state.forge.quotas;
        quotas.note_change(owner, QuotaKind::Packages).await;
    }

    /// Fails if `bytes` more would exceed the owner's quota. Call it before receiving an upload.
    #[boxed::future]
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
    #[boxed::future]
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
