//! A log that goes round.
//!
//! Batches are appended to numbered files, one record each, and an index in memory says where each
//! key's value is. Once most of the log is dead, each write takes along some of what lives in the
//! oldest file; once nothing does, the file is used again under a new number. So a
//! sync writes data only: the file has its length and its blocks already, and the file system has
//! nothing to note down.
//!
//! Made for what is written in order, seldom read and soon removed, like a Raft log: the index costs
//! some hundred bytes of memory for each key, and every batch is written once, or again while it
//! stays.

mod files;
mod index;
mod mark;
mod record;
mod recovery;
mod writer;

#[cfg(test)]
mod tests;

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use bytes::Bytes;
use runtime::{Files, Random};

use self::files::Home;
use self::index::SharedIndex;
use self::writer::Writer;
use crate::{
    Batch, Direction, Durability, Family, KeyValue, KvError, OpenError, Range, View, Visit,
};

/// Bytes of a file, unless one batch has more.
const FILE_BYTES: u64 = 16 << 20;

/// A store in a log that goes round.
///
/// Nobody else may use its directory: the caller holds a lock on it.
#[derive(Debug)]
pub struct Journal {
    writer: Mutex<Writer>,
    index: SharedIndex,
    damaged: AtomicBool,
    /// A write has failed.
    poisoned: AtomicBool,
}

impl Journal {
    /// Opens the store in the root directory of `files` with exactly these families; makes what is
    /// missing. All that it then holds is on the disk. Files that are not its own are left alone.
    ///
    /// A record cut off at the very end is taken as a write that never returned, unless it is known
    /// to have been synced. Other damage is refused, for nothing else would notice what is lost.
    /// What `random` gives keeps values from passing for records.
    pub fn open(
        files: Arc<dyn Files>,
        families: &[Family],
        random: Arc<dyn Random>,
    ) -> Result<Self, OpenError> {
        Self::open_sized(files, families, random, FILE_BYTES)
    }

    /// Like [`open`](Self::open) with files of another size, in bytes.
    pub fn open_sized(
        files: Arc<dyn Files>,
        families: &[Family],
        random: Arc<dyn Random>,
        file_bytes: u64,
    ) -> Result<Self, OpenError> {
        let home = Home {
            files,
            random,
            file_bytes,
        };
        let (index, log) = recovery::open(home, families)?;
        let index = Arc::new(RwLock::new(index));
        Ok(Self {
            writer: Mutex::new(Writer::new(Arc::clone(&index), log)),
            index,
            damaged: AtomicBool::new(false),
            poisoned: AtomicBool::new(false),
        })
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a step that writes, unless an earlier one has failed.
    fn with_writer<T>(&self, step: fn(&mut Writer) -> io::Result<T>) -> Result<T, KvError> {
        let mut writer = self.writer();
        writer.check()?;
        let result = step(&mut writer);
        self.poisoned.fetch_or(result.is_err(), Ordering::AcqRel);
        self.note(result).map_err(|error| KvError::Write {
            source: error.into(),
        })
    }

    /// Remembers that the files are not what was written.
    fn note<T>(&self, result: io::Result<T>) -> io::Result<T> {
        if let Err(error) = &result
            && error.kind() == io::ErrorKind::InvalidData
        {
            self.damaged.store(true, Ordering::Release);
        }
        result
    }
}

impl View for Journal {
    fn get(&self, family: Family, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        let range = index::only(key);
        let selection = index::read(&self.index).select(family, range, Direction::Ascending)?;
        self.note(selection.first())
            .map_err(|error| KvError::read(family, error))
    }

    fn scan(
        &self,
        family: Family,
        range: Range<'_>,
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), KvError> {
        let selection = index::read(&self.index).select(family, range, direction)?;
        self.note(selection.show(visit))
            .map_err(|error| KvError::read(family, error))
    }
}

impl KeyValue for Journal {
    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError> {
        let mut writer = self.writer();
        writer.check()?;
        {
            let index = index::read(&self.index);
            let mut operations = batch.operations().iter();
            operations.try_for_each(|operation| index.check(operation.family()))?;
        }
        let written = writer.write(&batch, durability);
        self.poisoned.fetch_or(written.is_err(), Ordering::AcqRel);
        self.note(written).map_err(|error| KvError::Write {
            source: error.into(),
        })
    }

    fn sync(&self) -> Result<(), KvError> {
        let mut writer = self.writer();
        writer.check()?;
        let synced = writer.sync();
        self.poisoned.fetch_or(synced.is_err(), Ordering::AcqRel);
        synced.map_err(|error| KvError::Sync {
            source: error.into(),
        })
    }

    fn erase_deleted(&self, room_bytes: u64) -> Result<bool, KvError> {
        // Each old file is deleted as soon as its live values have moved.
        if index::read(&self.index).live_bytes().min(2 * FILE_BYTES) > room_bytes {
            return Ok(false);
        }
        self.with_writer(Writer::begin_erasure)?;
        while !self.with_writer(Writer::continue_erasure)? {
            // The lock is not fair, and writers wait for it.
            std::thread::yield_now();
        }
        Ok(true)
    }

    fn is_poisoned(&self) -> bool {
        self.poisoned.load(Ordering::Acquire)
    }

    fn is_damaged(&self) -> bool {
        self.damaged.load(Ordering::Acquire)
    }

    /// The next write copies the index of each family that it changes.
    fn view(&self) -> Box<dyn View> {
        Box::new(index::read(&self.index).clone())
    }
}
