use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use git_id::HashKind;
use platform_resources::{LocalStore, Purpose};
use storage_node_api::{RepositoryId, UploadId};

use super::pack_cache::State;
use super::{CacheError, PackCache};

impl PackCache {
    /// Evicts the least recently used idle repositories until the cache is within its limit.
    pub(crate) async fn evict(&self) {
        let evicted_paths = self.move_out_evicted(self.limit);
        if evicted_paths.is_empty() {
            return;
        }
        let removal = self.blocking("evict repositories", move || delete(evicted_paths));
        // During shutdown, the deletion is left to the next start.
        let _ = removal.await;
    }

    /// Deletes everything that is cached of one repository, also if it is in use. Running requests keep
    /// their memory maps.
    pub(crate) async fn evict_repository(
        &self,
        id: RepositoryId,
        hash: HashKind,
    ) -> Result<(), CacheError> {
        let entry = self.entry(id, hash);
        let _exclusive = entry.maintenance.lock().await;
        let mut open = entry.open.lock().await;
        for download in open.iter_mut().flat_map(|open| &mut open.downloads) {
            download.wait().await;
        }
        *open = None;
        entry.publish(None);
        entry.forget_refs();
        self.answers.forget(&entry.answer_scope());
        {
            let mut state = self.state();
            state.disk.remove(&id);
            self.update_gauges(&state);
        }
        // Deleted in place, so that a repeated call finds what a failed one has left.
        let directory = self.layout.repository(id);
        let removal = self.blocking("evict a repository", move || {
            match fs::remove_dir_all(&directory) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                result => result.map_err(CacheError::io(&directory)),
            }
        });
        removal.await?
    }

    /// Shrinks the frontend's caches if the disk lacks room for `bytes` more.
    pub(crate) async fn make_room(&self, bytes: u64, purpose: Purpose) -> Result<(), CacheError> {
        if self.budget.has_room(bytes, purpose) {
            return Ok(());
        }
        let budget = self.budget.clone();
        Ok(self
            .blocking("shrink caches", move || budget.make_room(bytes, purpose))
            .await??)
    }

    /// Chooses the repositories to evict and moves their directories away, so that the next request
    /// for one starts from an empty directory.
    fn move_out_evicted(&self, limit: u64) -> Vec<PathBuf> {
        let mut state = self.state();
        let mut evicted_paths = Vec::new();
        while state.bytes() > limit
            && let Some(id) = state.least_recently_used()
        {
            state.open.remove(&id);
            state.disk.remove(&id);
            self.metrics.evicted.inc();
            let name = UploadId::random(&*self.runtime.random).to_string();
            let target = self.layout.evicted().join(name);
            // Rename under the lock, so that no request opens it after it was chosen.
            match fs::rename(self.layout.repository(id), &target) {
                Ok(()) => evicted_paths.push(target),
                Err(error) => tracing::warn!(repo.id = %id, %error, "cannot evict a repository"),
            }
        }
        self.update_gauges(&state);
        evicted_paths
    }
}

impl LocalStore for PackCache {
    fn name(&self) -> &'static str {
        "Copies of packs"
    }

    fn bytes(&self) -> u64 {
        self.state().bytes()
    }

    fn set_limit(&self, bytes: u64) {
        delete(self.move_out_evicted(bytes));
    }
}

/// Deletes evicted repositories. Leftovers are removed at the next start.
fn delete(paths: Vec<PathBuf>) {
    for path in paths {
        if let Err(error) = fs::remove_dir_all(&path) {
            tracing::warn!(path = %path.display(), %error, "cannot delete an evicted repository");
        }
    }
}

impl State {
    fn bytes(&self) -> u64 {
        self.disk.values().map(|disk| disk.bytes).sum()
    }

    fn least_recently_used(&self) -> Option<RepositoryId> {
        let is_idle = |id: &RepositoryId| {
            self.open
                .get(id)
                .is_none_or(|(entry, _)| Arc::strong_count(entry) == 1)
        };
        let idle = self.disk.iter().filter(|(id, _)| is_idle(id));
        idle.min_by_key(|(_, disk)| disk.last_use)
            .map(|(id, _)| *id)
    }
}
