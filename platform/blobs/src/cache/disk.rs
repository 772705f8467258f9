//! The cache directory: one file per segment, evicted least recently used first.
//!
//! The files are the truth. The index only decides what to evict, so the directory can be
//! deleted at any time. All methods block.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};

use bytes::Bytes;
use platform_resources::LocalStore;

use super::lock;
use super::lru::WeightedLru;
use super::segment::{SegmentFile, SegmentKey};
use crate::Metrics;
use crate::limits::DISK_ENTRY_MIN_BYTES;

const TEMPORARY_PREFIX: &str = "tmp.";

type Index = WeightedLru<SegmentKey, ()>;

#[derive(Debug)]
pub(crate) struct DiskCache {
    directory: PathBuf,
    capacity: u64,
    /// Loaded before the first write, so that a start never waits for a directory scan.
    index: OnceLock<Mutex<Index>>,
    next_temporary: AtomicU64,
    metrics: Metrics,
}

impl DiskCache {
    pub(super) fn new(directory: PathBuf, capacity: u64, metrics: Metrics) -> Self {
        Self {
            directory,
            capacity,
            index: OnceLock::new(),
            next_temporary: AtomicU64::new(0),
            metrics,
        }
    }

    /// Opens a cached segment of `len` bytes.
    pub(crate) fn open(&self, key: SegmentKey, len: usize) -> Option<SegmentFile> {
        match SegmentFile::open(&self.path(key), key, len) {
            Ok(file) => {
                if let Some(index) = self.index.get() {
                    lock(index).get(&key);
                }
                Some(file)
            }
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                self.discard(key, &error);
                None
            }
            Err(_) => None,
        }
    }

    /// Reads one verified block, and discards the segment if that fails.
    pub(crate) fn read(&self, key: SegmentKey, file: &SegmentFile, block: usize) -> Option<Bytes> {
        let bytes = file.read_block(block);
        bytes.inspect_err(|error| self.discard(key, error)).ok()
    }

    /// Stores a segment and evicts others to make room.
    pub(super) fn store(&self, key: SegmentKey, pieces: &[Bytes]) -> io::Result<SegmentFile> {
        let index = self.index.get_or_init(|| Mutex::new(self.scan()));
        let number = self.next_temporary.fetch_add(1, Ordering::Relaxed);
        let temporary = self.directory.join(format!("{TEMPORARY_PREFIX}{number}"));
        let create = || File::create_new(&temporary);
        let file = create().or_else(|_| {
            fs::create_dir_all(&self.directory)?;
            create()
        })?;
        let written = SegmentFile::write(file, key, pieces).and_then(|file| {
            fs::rename(&temporary, self.path(key))?;
            Ok(file)
        });
        let file = written.inspect_err(|_| drop(fs::remove_file(&temporary)))?;
        let len = pieces.iter().map(|piece| piece.len() as u64).sum();
        let evicted = self.update(index, |index| index.insert(key, (), weight(len)));
        evicted.into_iter().for_each(|key| self.unlink(key));
        Ok(file)
    }

    fn discard(&self, key: SegmentKey, error: &io::Error) {
        tracing::warn!(blob = %key.digest, %error, "discarding a damaged file of the blob cache");
        self.metrics.cache_corrupt.inc();
        self.remove(key);
    }

    /// Lists the cached segments.
    pub(super) fn keys(&self) -> Vec<SegmentKey> {
        let index = self.index.get_or_init(|| Mutex::new(self.scan()));
        lock(index).keys().copied().collect()
    }

    pub(super) fn remove(&self, key: SegmentKey) {
        self.unlink(key);
        if let Some(index) = self.index.get() {
            self.update(index, |index| index.remove(&key));
        }
    }

    fn update<T>(&self, index: &Mutex<Index>, change: impl FnOnce(&mut Index) -> T) -> T {
        let mut index = lock(index);
        let result = change(&mut index);
        let bytes = i64::try_from(index.weight()).unwrap_or(i64::MAX);
        self.metrics.cache_bytes.set(bytes);
        result
    }

    /// Indexes the files of earlier runs, oldest first, and deletes their unfinished ones.
    fn scan(&self) -> Index {
        let mut found = Vec::new();
        let entries = fs::read_dir(&self.directory).into_iter().flatten();
        for entry in entries.flatten() {
            let name = entry.file_name();
            let name = name.to_string_lossy();
            if name.starts_with(TEMPORARY_PREFIX) {
                drop(fs::remove_file(entry.path()));
            } else if let Some(key) = SegmentKey::from_file_name(&name)
                && let Ok(metadata) = entry.metadata()
            {
                found.push((metadata.modified().ok(), key, metadata.len()));
            }
        }
        found.sort_unstable_by_key(|(modified, ..)| *modified);
        let mut index = Index::new(self.capacity);
        for (_, key, len) in found {
            let evicted = index.insert(key, (), weight(len));
            evicted.into_iter().for_each(|key| self.unlink(key));
        }
        index
    }

    fn unlink(&self, key: SegmentKey) {
        // The file may be gone already.
        drop(fs::remove_file(self.path(key)));
    }

    fn path(&self, key: SegmentKey) -> PathBuf {
        self.directory.join(key.file_name())
    }
}

impl LocalStore for DiskCache {
    fn name(&self) -> &'static str {
        "Copies of downloads"
    }

    fn bytes(&self) -> u64 {
        lock(self.index.get_or_init(|| Mutex::new(self.scan()))).weight()
    }

    fn set_limit(&self, bytes: u64) {
        let index = self.index.get_or_init(|| Mutex::new(self.scan()));
        let evicted = self.update(index, |index| index.set_capacity(bytes.min(self.capacity)));
        evicted.into_iter().for_each(|key| self.unlink(key));
    }
}

fn weight(len: u64) -> u64 {
    len.max(DISK_ENTRY_MIN_BYTES)
}
