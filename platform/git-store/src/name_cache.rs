use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use domain::Repository;
use git_id::HashKind;
use storage_node_api::RepositoryId;

use crate::limits::CACHED_NAMES;

/// Caches the most recent resolution of each repository name. An entry is only a hint that lets
/// refs be prefetched while the name is looked up; the database is authoritative.
#[derive(Debug, Default)]
pub struct NameCache(Mutex<HashMap<(String, String), CachedName>>);

/// The repository that a name resolved to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CachedName {
    /// Its id in the storage tier.
    pub id: RepositoryId,
    /// Its hash function.
    pub hash: HashKind,
}

impl NameCache {
    /// Returns the repository that the name last resolved to.
    pub fn get(&self, owner: &str, name: &str) -> Option<CachedName> {
        self.names().get(&key(owner, name)).copied()
    }

    /// Records the result of a lookup. `None` removes the entry.
    pub fn update(&self, owner: &str, name: &str, found: Option<&Repository>) {
        let mut names = self.names();
        let Some(found) = found else {
            names.remove(&key(owner, name));
            return;
        };
        if names.len() >= CACHED_NAMES {
            // The next request for each name adds it again.
            names.clear();
        }
        let cached = CachedName {
            id: found.storage,
            hash: found.hash,
        };
        names.insert(key(owner, name), cached);
    }

    fn names(&self) -> MutexGuard<'_, HashMap<(String, String), CachedName>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn key(owner: &str, name: &str) -> (String, String) {
    (owner.to_ascii_lowercase(), name.to_ascii_lowercase())
}
