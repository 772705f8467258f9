//! The deduplication domains of owners, and the borders of confined ones.

use std::collections::BTreeMap;

use platform_db::Db;
use storage_node_api::DedupDomain;

use super::{ContentError, Repositories, Repository};
use crate::accounts::Owner;

/// Returns the domain of an owner's new content. The cluster's assignment precedes this frontend's settings.
pub(crate) fn domain_of_owner(
    db: &Db,
    configured: &BTreeMap<String, DedupDomain>,
    owner: &str,
) -> Option<DedupDomain> {
    let assigned = db.storage().residency().domain_of(owner);
    assigned.or_else(|| configured.get(&owner.to_ascii_lowercase()).copied())
}

impl Repositories {
    /// Returns whether a copy for another owner would take confined content out of its regions.
    #[boxed::future]
    pub async fn leaves_confinement(
        &self,
        repository: &Repository,
        to: &Owner,
    ) -> Result<bool, ContentError> {
        Ok(self.crosses_confinement(repository, to).await?
            && self
                .storage
                .residency()
                .confinement(self.record(repository).await?.domain)
                .is_some())
    }

    /// Returns the domain of an owner's new content.
    pub fn domain_of(&self, owner: &str) -> DedupDomain {
        domain_of_owner(&self.db, &self.domains, owner).unwrap_or_default()
    }

    /// Returns whether a repository's content would be on the wrong side of a confinement under a new owner.
    pub(super) async fn crosses_confinement(
        &self,
        repository: &Repository,
        to: &Owner,
    ) -> Result<bool, ContentError> {
        let residency = self.storage.residency();
        if residency.confined_domains().is_empty() {
            return Ok(false);
        }
        let (stored, wanted) = (
            self.record(repository).await?.domain,
            self.domain_of(&to.name),
        );
        Ok(residency.confinement(stored) != residency.confinement(wanted))
    }
}
