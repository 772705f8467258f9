use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use domain::{Commits, Forge, Repository};
use runtime::Runtime;
use storage_node_api::{RepositoryId, Storage};

use crate::storage_repository::Pusher;
use crate::{
    Authorization, BranchDelegation, CacheError, Config, MaintenanceRequest, Metrics, NameCache,
    PackCache, PushCheck, PushOrigin, RefLog, StorageRepository,
};

/// One process's access to all git repositories.
#[derive(Debug, boxed::ThreadSafe)]
pub struct GitStore {
    /// The settings that it was opened with.
    pub config: Config,
    /// Cached packs and refs.
    pub cache: Arc<PackCache>,
    /// Cached resolutions of repository names.
    pub names: NameCache,
    /// Cached results of computations over objects.
    results: Mutex<git_services::Cache>,
    pub(crate) forge: Forge,
    pub(crate) commits: Commits,
    pub(crate) metrics: Metrics,
    /// Repositories whose HEAD needs no repair.
    pub(crate) checked_heads: Mutex<HashSet<RepositoryId>>,
    pub(crate) delegation: OnceLock<Arc<dyn BranchDelegation>>,
    pub(crate) ref_log: Arc<OnceLock<Arc<dyn RefLog>>>,
    push_checks: OnceLock<Arc<[Arc<dyn PushCheck>]>>,
}

impl GitStore {
    /// Opens and locks the cache directory.
    pub fn open(
        config: Config,
        forge: Forge,
        storage: Arc<dyn Storage>,
        runtime: Runtime,
        metrics: Metrics,
    ) -> Result<Self, CacheError> {
        let commits = Commits::new(Arc::clone(&storage), runtime.clone());
        let cache = Arc::new(PackCache::open(
            &config,
            forge.clone(),
            storage,
            runtime,
            &metrics,
        )?);
        config.disk.add(cache.clone());
        config.disk.add(cache.answers.clone());
        Ok(Self {
            config,
            cache,
            names: NameCache::default(),
            results: Mutex::default(),
            forge,
            commits,
            metrics,
            checked_heads: Mutex::default(),
            delegation: OnceLock::new(),
            ref_log: Arc::default(),
            push_checks: OnceLock::new(),
        })
    }

    /// Installs the checks that every push must pass.
    ///
    /// # Panics
    ///
    /// If it is called twice.
    pub fn set_push_checks(&self, checks: Vec<Arc<dyn PushCheck>>) {
        let result = self.push_checks.set(checks.into());
        result.expect("push checks are installed once");
    }

    pub(crate) fn results(&self) -> MutexGuard<'_, git_services::Cache> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn push_checks(&self) -> Arc<[Arc<dyn PushCheck>]> {
        self.push_checks.get().cloned().unwrap_or_default()
    }

    /// Opens a repository for a push under that authorization.
    pub fn open_for_push(
        &self,
        repository: &Repository,
        authorization: Authorization,
    ) -> StorageRepository {
        let mut opened = StorageRepository::new(Arc::clone(&self.cache), repository);
        opened.pusher = Some(Pusher {
            authorization,
            delegated: None,
            origin: PushOrigin::Client,
            commits: self.commits.clone(),
            threads: self.config.push_threads,
            repository: Arc::new(repository.clone()),
            checks: self.push_checks(),
            edited: Arc::default(),
            note: None,
        });
        opened
    }

    /// Returns whether a repository's refs and packs are open in memory.
    pub fn is_open(&self, repository: &Repository) -> bool {
        let entry = self.cache.entry(repository.storage, repository.hash);
        entry.cached().is_some()
    }

    /// Queues maintenance of a repository. Returns false if the queue is full.
    pub fn request_maintenance(&self, request: MaintenanceRequest) -> bool {
        self.cache.maintenance_queue.enqueue(request)
    }
}
