use domain::Repository;

use super::{CacheError, Entry, PackCache};

impl PackCache {
    /// Refuses a repository that is confined to other regions, before a protocol receives or sends anything.
    #[boxed::future]
    pub async fn require_resident(&self, repository: &Repository) -> Result<(), CacheError> {
        self.require_resident_entry(&self.entry(repository.storage, repository.hash))
            .await
    }

    pub(super) async fn require_resident_entry(&self, entry: &Entry) -> Result<(), CacheError> {
        let residency = self.storage.residency();
        if !residency.refused_domains().is_empty() {
            residency.require(self.domain(entry).await?).await?;
        }
        Ok(())
    }
}
