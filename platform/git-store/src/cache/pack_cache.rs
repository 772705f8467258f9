use std::collections::HashMap;
use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use chunking::BlobId;
use domain::Forge;
use git_id::{HashKind, ObjectId};
use git_pack::Objects;
use git_serve::Answers;
use platform_jobs::ContentReaders;
use runtime::{Runtime, run_blocking};
use storage_node_api::order::{Answer, Query};
use storage_node_api::{ReadPoint, RepositoryId, Storage};

use super::entry::OpenPacks;
use super::layout::Layout;
use super::readers::RecentRepositories;
use super::{CacheError, Entry, Quarantine};
use crate::Config;
use crate::limits::{CACHED_REFS, MAX_STREAMING_FETCHES, OPEN_OBJECTS, OPEN_REPOSITORIES};
use crate::maintenance::{Extent, MaintenanceQueue, MaintenanceRequest};
use crate::metrics::{CacheMetrics, Metrics};
use crate::refs::VersionedRefs;

/// A frontend's cache of packs and refs.
#[derive(Debug)]
pub struct PackCache {
    pub(crate) layout: Layout,
    pub(crate) limit: u64,
    pub(crate) budget: platform_resources::Disk,
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) runtime: Runtime,
    /// Receives the reports of lost packs.
    pub(super) forge: Forge,
    pub(crate) metrics: CacheMetrics,
    /// Generated packs that several clients share.
    pub(crate) answers: Arc<Answers>,
    /// The requests and jobs that have opened repositories.
    pub content_readers: ContentReaders,
    /// Repositories that need maintenance.
    pub(crate) maintenance_queue: MaintenanceQueue,
    /// Whether packs may be served while they are downloading.
    streams_downloads: bool,
    /// The pack count that triggers maintenance; 0 disables it.
    maintenance_threshold: u32,
    state: Mutex<State>,
    /// The lock on the cache directory, held for the life of the process.
    _lock: File,
}

#[derive(Debug, Default)]
pub(crate) struct State {
    /// A logical clock for least-recently-used ordering.
    uses: u64,
    /// Open repositories and the time of their last use.
    pub(crate) open: HashMap<RepositoryId, (Arc<Entry>, u64)>,
    /// The open repositories that keep their readers.
    recent: RecentRepositories,
    /// Repositories on disk.
    pub(crate) disk: HashMap<RepositoryId, DiskUsage>,
}

/// The files that a repository has on disk.
#[derive(Debug, Default)]
pub(crate) struct DiskUsage {
    /// Their total size.
    pub(crate) bytes: u64,
    /// The logical time of the last use.
    pub(crate) last_use: u64,
    /// The packs that this process has verified, by checksum.
    pub(crate) verified: HashMap<ObjectId, BlobId>,
}

impl PackCache {
    /// Opens the cache directory and locks it for this process.
    pub(crate) fn open(
        config: &Config,
        forge: Forge,
        storage: Arc<dyn Storage>,
        runtime: Runtime,
        metrics: &Metrics,
    ) -> Result<Self, CacheError> {
        let root = &config.cache_directory;
        fs::create_dir_all(root).map_err(CacheError::io(root))?;
        let layout = Layout::new(root.to_owned());
        let path = layout.lock_file();
        let lock = File::create(&path).map_err(CacheError::io(&path))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(CacheError::InUse(root.to_owned())),
            Err(TryLockError::Error(source)) => return Err(CacheError::Io { path, source }),
        }
        layout.prepare()?;
        let state = State {
            disk: scan(&layout.repositories())?,
            ..State::default()
        };
        let cache = Self {
            content_readers: ContentReaders::default(),
            answers: Arc::new(Answers::new(
                layout.answers(),
                config.answer_bytes,
                metrics.answers.clone(),
            )),
            layout,
            limit: config.cache_bytes,
            budget: config.disk.clone(),
            storage,
            runtime,
            forge,
            metrics: metrics.cache.clone(),
            maintenance_queue: MaintenanceQueue::default(),
            streams_downloads: config.concurrent_fetches <= MAX_STREAMING_FETCHES,
            maintenance_threshold: config.maintenance_packs,
            state: Mutex::new(state),
            _lock: lock,
        };
        cache.update_gauges(&cache.state());
        Ok(cache)
    }

    /// Returns the free space on the cache's file system.
    pub fn available_bytes(&self) -> io::Result<u64> {
        let disk = rustix::fs::statvfs(self.layout.incoming())?;
        Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
    }

    /// Returns the objects for a caller that only sends them. Large packs may still be downloading.
    pub(crate) async fn objects_to_send(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<Objects, CacheError> {
        match self.streams_downloads {
            true => Ok(self.open_streaming(entry, at_least).await?.objects),
            false => self.objects(entry, at_least).await,
        }
    }

    /// Queues maintenance of a repository if it needs any.
    pub(super) fn schedule_maintenance(&self, entry: &Entry, open: &OpenPacks) {
        if self.maintenance_threshold == 0 {
            return;
        }
        let has_many_packs = open.objects.pack_count() >= self.maintenance_threshold as usize;
        let repack = has_many_packs.then_some(Extent::Geometric);
        let needed = open
            .needed_maintenance(self.runtime.clock.now())
            .max(repack);
        if let Some(extent) = needed {
            self.maintenance_queue.enqueue(MaintenanceRequest {
                id: entry.id,
                hash: entry.hash,
                extent,
            });
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Opens a repository. It is not evicted while the entry is held.
    pub(crate) fn entry(&self, id: RepositoryId, hash: HashKind) -> Arc<Entry> {
        self.content_readers.note_open(id, self.runtime.clock.now());
        let mut state = self.state();
        state.uses += 1;
        let now = state.uses;
        if let Some(disk) = state.disk.get_mut(&id) {
            disk.last_use = now;
        }
        let is_new = !state.open.contains_key(&id);
        let fresh = || (Arc::new(Entry::new(id, hash)), now);
        let (entry, last_use) = state.open.entry(id).or_insert_with(fresh);
        *last_use = now;
        let entry = Arc::clone(entry);
        let State { recent, open, .. } = &mut *state;
        recent.record_use(id, |id| open.get(&id).map(|(entry, _)| entry));
        if is_new {
            state.close_excess();
        }
        entry
    }

    /// Reads all refs linearizably. For an unchanged repository this is one small query.
    pub(crate) async fn refs(&self, entry: &Entry) -> Result<Arc<VersionedRefs>, CacheError> {
        self.require_resident_entry(entry).await?;
        self.refs_at(entry, ReadPoint::Linearizable).await
    }

    /// Reads all refs at the given consistency level.
    pub(crate) async fn refs_at(
        &self,
        entry: &Entry,
        point: ReadPoint,
    ) -> Result<Arc<VersionedRefs>, CacheError> {
        match point {
            ReadPoint::Linearizable => self.refs_with_head(entry, None).await,
            _ => self.read_refs(entry, point).await,
        }
    }

    /// Reads all refs as they are stored.
    pub(crate) async fn read_refs(
        &self,
        entry: &Entry,
        point: ReadPoint,
    ) -> Result<Arc<VersionedRefs>, CacheError> {
        let cached = entry.refs();
        let known = cached.as_ref().map(|refs| refs.version);
        let query = Query::Refs {
            repository: entry.id,
            known,
        };
        let slot = entry.id.slot();
        match (self.storage.read(slot, point, query).await?, cached) {
            // The replica is behind the cached refs.
            (Answer::Refs(Some(list)), Some(cached)) if list.version < cached.version => Ok(cached),
            (Answer::Refs(Some(list)), _) => {
                let refs = Arc::new(VersionedRefs::from(list));
                entry.set_refs(Arc::clone(&refs));
                self.state().drop_excess_refs(entry.id);
                Ok(refs)
            }
            (Answer::Unchanged, Some(cached)) => Ok(cached),
            (Answer::Refs(None), _) => Err(CacheError::NotFound(entry.id)),
            _ => Err(CacheError::UnexpectedResponse),
        }
    }

    /// Returns the size of a repository's cached files, if it has any.
    pub fn stored_bytes(&self, id: RepositoryId) -> Option<u64> {
        self.state().disk.get(&id).map(|disk| disk.bytes)
    }

    /// Creates a quarantine directory.
    pub(crate) async fn quarantine(&self) -> Result<Quarantine, CacheError> {
        let layout = self.layout.clone();
        self.blocking("create a quarantine", move || layout.quarantine())
            .await?
    }

    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        name: &'static str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, CacheError> {
        let result = run_blocking(&*self.runtime.tasks, name, work).await;
        result.map_err(|_| CacheError::ShuttingDown)
    }

    pub(crate) fn update_gauges(&self, state: &State) {
        let bytes = state.disk.values().map(|disk| disk.bytes).sum::<u64>();
        self.metrics
            .bytes
            .set(i64::try_from(bytes).unwrap_or(i64::MAX));
        self.metrics
            .repositories
            .set(i64::try_from(state.disk.len()).unwrap_or(i64::MAX));
    }
}

impl State {
    /// Returns a repository's disk usage record and marks it as just used.
    pub(crate) fn disk_usage(&mut self, id: RepositoryId) -> &mut DiskUsage {
        self.uses += 1;
        let disk = self.disk.entry(id).or_default();
        disk.last_use = self.uses;
        disk
    }

    /// Closes the least recently used idle repositories beyond the limits.
    fn close_excess(&mut self) {
        let count = |(entry, _): &(Arc<Entry>, u64)| {
            (entry.open_objects()).map_or(0, |(_, objects)| u64::from(objects.packed_objects()))
        };
        let mut objects: u64 = self.open.values().map(count).sum();
        while self.open.len() > OPEN_REPOSITORIES || objects > OPEN_OBJECTS {
            let idle = self
                .open
                .iter()
                .filter(|(_, (entry, _))| Arc::strong_count(entry) == 1);
            let Some(id) = idle
                .min_by_key(|(_, (_, last_use))| *last_use)
                .map(|(id, _)| *id)
            else {
                return;
            };
            objects = objects.saturating_sub(self.open.remove(&id).as_ref().map_or(0, count));
        }
    }

    /// Drops the cached refs of the least recently used repositories beyond the limit, except those
    /// of `keep`.
    fn drop_excess_refs(&mut self, keep: RepositoryId) {
        let count = |entry: &Entry| entry.refs().map_or(0, |refs| refs.snapshot.refs().len());
        let mut entries: Vec<_> = self.open.values().collect();
        let mut total: usize = entries.iter().map(|(entry, _)| count(entry)).sum();
        if total <= CACHED_REFS {
            return;
        }
        entries.sort_unstable_by_key(|(_, last_use)| *last_use);
        for (entry, _) in entries.into_iter().filter(|(entry, _)| entry.id != keep) {
            if total <= CACHED_REFS {
                return;
            }
            total -= count(entry);
            entry.forget_refs();
        }
    }
}

/// Lists the repositories left by an earlier process. Their files are not verified yet.
fn scan(repositories: &Path) -> Result<HashMap<RepositoryId, DiskUsage>, CacheError> {
    let mut disk = HashMap::new();
    for entry in fs::read_dir(repositories).map_err(CacheError::io(repositories))? {
        let path = entry.map_err(CacheError::io(repositories))?.path();
        let Some(id) = path
            .file_name()
            .and_then(|name| name.to_str()?.parse().ok())
        else {
            continue;
        };
        let packs: PathBuf = path.join("objects").join("pack");
        let files = fs::read_dir(&packs).into_iter().flatten().flatten();
        let bytes = files
            .filter_map(|file| file.metadata().ok())
            .map(|file| file.len())
            .sum();
        disk.insert(
            id,
            DiskUsage {
                bytes,
                ..DiskUsage::default()
            },
        );
    }
    Ok(disk)
}
