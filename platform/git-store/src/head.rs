//! Adopting a default branch while HEAD is unborn.
//!
//! HEAD moves after the push that created the branch, and whenever refs are read in that state.
//! The latter repairs a crash between the two steps.

use std::sync::{Arc, PoisonError};

use domain::repositories::ContentError;
use domain::{Commits, Repository};
use git_id::RefName;
use git_serve::RefSnapshot;
use storage_node_api::order::Command;
use storage_node_api::repository::Repository as Record;
use storage_node_api::{ReadPoint, scope};

use crate::cache::{CacheError, Entry};
use crate::limits::CHECKED_HEADS;
use crate::refs::VersionedRefs;
use crate::{GitStore, PackCache, error_chain};

/// Returns the branch for an unborn HEAD: `main`, `master`, `pushed`, or else the first by name.
fn branch_to_adopt<'a>(refs: &'a RefSnapshot, pushed: Option<&RefName>) -> Option<&'a RefName> {
    if refs.head_id().is_some() {
        return None;
    }
    let named = |name| refs.get(&RefName::branch(name).ok()?);
    let branch = named("main")
        .or_else(|| named("master"))
        .or_else(|| refs.get(pushed?))
        .or_else(|| refs.beginning_with("refs/heads/").first());
    branch.map(|branch| &branch.name)
}

impl PackCache {
    /// Reads all refs linearizably, after pointing an unborn HEAD to a branch if there is one.
    /// `pushed` is the first branch of the push that has just been committed.
    pub(crate) async fn refs_with_head(
        &self,
        entry: &Entry,
        pushed: Option<&RefName>,
    ) -> Result<Arc<VersionedRefs>, CacheError> {
        let refs = self.read_refs(entry, ReadPoint::Linearizable).await?;
        if scope::current().is_none() {
            return self.adopt_head(entry, refs, pushed).await;
        } else if branch_to_adopt(&refs.snapshot, pushed).is_none()
            || scope::offline_age().is_some()
        {
            return Ok(refs);
        }
        let adopt = async {
            let refs = self.read_refs(entry, ReadPoint::Linearizable).await?;
            self.adopt_head(entry, refs, pushed).await
        };
        scope::enter(None, Box::pin(adopt)).await
    }

    async fn adopt_head(
        &self,
        entry: &Entry,
        refs: Arc<VersionedRefs>,
        pushed: Option<&RefName>,
    ) -> Result<Arc<VersionedRefs>, CacheError> {
        let Some(head) = branch_to_adopt(&refs.snapshot, pushed) else {
            return Ok(refs);
        };
        let command = Command::SetHead {
            repository: entry.id,
            head: head.clone(),
        };
        let commits = Commits::new(Arc::clone(&self.storage), self.runtime.clone());
        if let Err(error) = commits.commit(entry.id.slot(), command).await {
            tracing::warn!(repo.id = %entry.id, error = %error_chain(&error), "cannot set the default branch");
            return Ok(refs);
        }
        self.read_refs(entry, ReadPoint::Linearizable).await
    }
}

impl GitStore {
    /// Reads a repository's record, with the same HEAD that a clone would get.
    #[boxed::future]
    pub async fn record(&self, repository: &Repository) -> Result<Record, ContentError> {
        let repositories = &self.forge.repositories;
        let checked = || {
            self.checked_heads
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
        };
        let record = repositories.record(repository).await?;
        if record.packs == 0 || checked().contains(&record.id) {
            return Ok(record);
        }
        // Bypass the cache, so that listing repositories does not evict those in use.
        let refs = VersionedRefs::from(repositories.refs(repository).await?);
        if branch_to_adopt(&refs.snapshot, None).is_some() {
            let entry = self.cache.entry(repository.storage, repository.hash);
            // If this fails, the next request tries again.
            drop(self.cache.refs(&entry).await);
            return repositories.record(repository).await;
        }
        let mut checked = checked();
        if checked.len() >= CHECKED_HEADS {
            checked.clear();
        }
        checked.insert(record.id);
        Ok(record)
    }
}
