//! The disk budget of a frontend.

mod budget;
mod temporary;

use std::fmt::Debug;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

pub use self::temporary::TemporaryFile;
use crate::lock;

/// The space that is left free on a disk without a storage node.
const FRONTEND_RESERVE: u64 = 64 << 20;

/// The most of the reserve that reads leave free.
const DELETION_BYTES: u64 = 256 << 20;

/// A cache or an index: local data that can be made again. Its methods may block.
pub trait LocalStore: Debug + Send + Sync {
    /// Returns its name for administrators.
    fn name(&self) -> &'static str;

    /// Returns its size in bytes.
    fn bytes(&self) -> u64;

    /// Sets its part of the budget, and shrinks to it as far as it can. Its own size setting stays an upper limit.
    fn set_limit(&self, bytes: u64);

    /// Returns whether it is expensive to make again, and so gets its space before the caches.
    fn is_index(&self) -> bool {
        false
    }
}

/// The settings of a [`Disk`].
#[derive(Clone, Debug, Default)]
pub struct DiskConfig {
    /// The directory of caches, indexes and temporary files.
    pub directory: PathBuf,
    /// The most bytes of all of them; 0 for no limit but the file system.
    pub max_bytes: u64,
    /// The reserve of the storage node that shares the disk, if one does.
    pub node_reserve: Option<u64>,
}

/// The reason why space is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// To receive new content. It leaves the reserve free.
    Write,
    /// To serve a read. It may use the reserve, except for a part that is kept for deletions.
    Read,
}

/// There is no room, even without the caches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the server's disk is full; delete content that is not needed, or ask an administrator to free space"
)]
pub struct DiskFull;

impl From<DiskFull> for io::Error {
    fn from(error: DiskFull) -> Self {
        Self::new(io::ErrorKind::StorageFull, error)
    }
}

/// The disk that holds a frontend's local data. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct Disk(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    config: DiskConfig,
    stores: Mutex<Vec<Weak<dyn LocalStore>>>,
    /// The size of all stores when they were last measured.
    store_bytes: AtomicU64,
    temporary_bytes: AtomicU64,
}

impl Disk {
    /// Creates a budget without stores.
    pub fn new(config: DiskConfig) -> Self {
        Self(Arc::new(Shared {
            config,
            ..Shared::default()
        }))
    }

    /// Makes a store a part of the budget for as long as it lives.
    pub fn add(&self, store: Arc<dyn LocalStore>) {
        lock(&self.0.stores).push(Arc::downgrade(&store));
    }

    /// Returns the directory.
    pub fn directory(&self) -> &Path {
        &self.0.config.directory
    }

    /// Returns the free bytes and the size of the file system, if they can be read. The directory may have been deleted.
    pub fn free_and_total_bytes(&self) -> Option<(u64, u64)> {
        let status = self
            .directory()
            .ancestors()
            .find_map(|it| rustix::fs::statvfs(it).ok())?;
        Some(
            [status.f_bavail, status.f_blocks]
                .map(|it| it.saturating_mul(status.f_frsize))
                .into(),
        )
    }

    fn free_bytes(&self) -> Option<u64> {
        self.free_and_total_bytes().map(|it| it.0)
    }

    /// Returns the name and size of each store, and of the temporary files. It may block.
    pub fn usage(&self) -> Vec<(&'static str, u64)> {
        let mut usage = Vec::from_iter(self.stores().iter().map(|it| (it.name(), it.bytes())));
        usage.push((
            "Temporary files",
            self.0.temporary_bytes.load(Ordering::Relaxed),
        ));
        usage
    }

    /// Returns whether `bytes` more fit without shrinking a cache.
    pub fn has_room(&self, bytes: u64, purpose: Purpose) -> bool {
        self.is_free(bytes, purpose)
            && self
                .0
                .store_bytes
                .load(Ordering::Relaxed)
                .saturating_add(bytes)
                <= self.configured_room()
    }

    /// Shrinks the caches if `bytes` more do not fit otherwise. Data in use may exceed `max_bytes`. It may block.
    pub fn make_room(&self, bytes: u64, purpose: Purpose) -> Result<(), DiskFull> {
        if self.has_room(bytes, purpose) {
            return Ok(());
        }
        self.balance(bytes);
        self.is_free(bytes, purpose).then_some(()).ok_or(DiskFull)
    }

    fn is_free(&self, bytes: u64, purpose: Purpose) -> bool {
        let floor = match purpose {
            Purpose::Write => self.reserve(),
            Purpose::Read => (self.reserve() / 2).min(DELETION_BYTES),
        };
        self.free_bytes()
            .is_none_or(|free| free >= floor.saturating_add(bytes))
    }

    /// Gives every store its limit for the current free space, less `needed` bytes. It may block.
    pub fn balance(&self, needed: u64) {
        let (Some(free), stores) = (self.free_bytes(), self.stores()) else {
            return;
        };
        let sizes = Vec::from_iter(stores.iter().map(|it| (it.bytes(), it.is_index())));
        let usable = free.saturating_add(sizes.iter().map(|it| it.0).sum());
        let usable = usable.saturating_sub(self.reserve()).saturating_sub(needed);
        // Beside a node, as much stays free for new content as the stores take.
        let share = match self.0.config.node_reserve {
            Some(_) => usable / 2,
            None => usable / 5 * 4,
        };
        let total = share.min(self.configured_room().saturating_sub(needed) / 8 * 7);
        for (store, limit) in stores.iter().zip(budget::divide(total, &sizes)) {
            // A passing need is not worth an index.
            if needed == 0 || !store.is_index() {
                store.set_limit(limit);
            }
        }
        self.0
            .store_bytes
            .store(stores.iter().map(|it| it.bytes()).sum(), Ordering::Relaxed);
    }

    fn stores(&self) -> Vec<Arc<dyn LocalStore>> {
        lock(&self.0.stores)
            .iter()
            .filter_map(Weak::upgrade)
            .collect()
    }

    fn reserve(&self) -> u64 {
        self.0.config.node_reserve.unwrap_or(FRONTEND_RESERVE)
    }

    /// Returns the part of `max_bytes` that temporary files leave.
    fn configured_room(&self) -> u64 {
        match self.0.config.max_bytes {
            0 => u64::MAX,
            limit => limit.saturating_sub(self.0.temporary_bytes.load(Ordering::Relaxed)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::{Disk, DiskConfig, LocalStore, Purpose};

    impl LocalStore for AtomicU64 {
        fn name(&self) -> &'static str {
            "cache"
        }

        fn bytes(&self) -> u64 {
            self.load(Ordering::Relaxed)
        }

        fn set_limit(&self, bytes: u64) {
            self.fetch_min(bytes, Ordering::Relaxed);
        }
    }

    #[test]
    fn a_cache_gives_way_to_temporary_files_before_anything_is_refused() {
        let disk = Disk::new(DiskConfig {
            directory: std::env::temp_dir(),
            max_bytes: 8000,
            node_reserve: None,
        });
        let cache = Arc::new(AtomicU64::new(9000));
        disk.add(cache.clone());
        disk.balance(0);
        assert_eq!(cache.bytes(), 7000);
        let file = disk.temporary(Purpose::Write).unwrap();
        file.write_at(&[1; 4000], 0).unwrap();
        assert_eq!(disk.usage(), [("cache", 3500), ("Temporary files", 4000)]);
        let error = disk.make_room(u64::MAX, Purpose::Read).unwrap_err();
        assert!(error.to_string().contains("disk is full"), "{error}");
        drop(file);
        assert!(disk.has_room(8000, Purpose::Write));
    }
}
