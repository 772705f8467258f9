//! The disks of a node, and their faults.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use kv::Memory;
use objects::Objects;
use runtime::{File, FileHooks, HookedFiles, MemoryFiles, Survives};
use storage_node_metadata::MemoryDirectory;
use storage_node_server::start::{MetadataPlace, Stores};

use crate::slow::SlowLog;

/// The disks of one node, which survive it as far as they were synced.
#[derive(Clone, Debug)]
pub(crate) struct Disks {
    pub(crate) files: MemoryFiles,
    pub(crate) volumes: MemoryFiles,
    pub(crate) log: Memory,
    pub(crate) state: Memory,
    pub(super) facts: MemoryDirectory,
    /// How much longer a sync of its log takes than it should, in milliseconds.
    pub(super) slow_log: Arc<AtomicU64>,
    /// Where its volumes go, if anywhere.
    pub(crate) bucket: Option<Arc<dyn Objects>>,
}

impl Disks {
    pub(crate) fn new() -> Self {
        Self {
            files: MemoryFiles::new(),
            volumes: MemoryFiles::new(),
            log: Memory::new(&raft::FAMILIES),
            state: Memory::new(&Stores::state_families()),
            facts: MemoryDirectory::default(),
            slow_log: Arc::default(),
            bucket: None,
        }
    }

    pub(super) fn stores(&self, syncs: &Arc<VolumeSyncs>) -> Stores {
        Stores {
            files: Arc::new(self.files.clone()),
            volumes: Arc::new(HookedFiles::new(
                Arc::new(self.volumes.clone()),
                Arc::clone(syncs) as Arc<dyn FileHooks>,
            )),
            log: Arc::new(SlowLog {
                log: self.log.clone(),
                millis: Arc::clone(&self.slow_log),
            }),
            state: Arc::new(self.state.clone()),
            metadata: MetadataPlace::Memory(self.facts.clone()),
            cold: self.bucket.clone(),
        }
    }

    /// Returns the disks as they are after a power failure.
    pub(crate) fn crashed(&self, survives: Survives) -> Self {
        Self {
            files: self.files.crash(survives),
            volumes: self.volumes.crash(survives),
            log: self.log.crash(survives),
            state: self.state.crash(survives),
            facts: self.facts.crash(),
            slow_log: Arc::clone(&self.slow_log),
            bucket: self.bucket.clone(),
        }
    }
}

/// Syncs that may be told to wait, or to do nothing: the fault that a test must see.
#[derive(Debug, Default)]
pub(super) struct VolumeSyncs {
    pub(super) lie: AtomicBool,
    pub(super) stalls: Arc<()>,
}

impl FileHooks for VolumeSyncs {
    fn sync_data(&self, file: &dyn File) -> io::Result<()> {
        while Arc::strong_count(&self.stalls) > 1 {
            std::thread::sleep(Duration::from_millis(5));
        }
        if self.lie.load(Ordering::SeqCst) {
            return Ok(());
        }
        file.sync_data()
    }
}
