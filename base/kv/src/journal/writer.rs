//! Appends records, and moves on what lives in the oldest file.

use std::io;

use super::files::{LogFiles, damaged};
use super::index::{self, SharedIndex};
use super::record::{Draft, HEAD_BYTES, Kind, Record};
use crate::{Batch, Durability, KvError};

/// Bytes of the oldest file that a write looks through besides twice of its own.
const LOOK_BYTES: u64 = 64 << 10;

/// Bytes of the oldest file that one step of an erasure looks through. Writes wait meanwhile.
const ERASE_STEP_BYTES: u64 = 1 << 20;

/// Files that the log may have more than twice of what lives.
const ROOM_FILES: u64 = 3;

/// The one who writes.
#[derive(Debug)]
pub(super) struct Writer {
    index: SharedIndex,
    log: LogFiles,
    /// Up to where the oldest file has been looked through.
    looked: u64,
    /// Files with lower numbers are emptied however short the log is, and deleted instead of recycled.
    erase_before: u32,
    draft: Draft,
    failed: bool,
}

impl Writer {
    pub(super) fn new(index: SharedIndex, log: LogFiles) -> Self {
        Self {
            index,
            log,
            looked: 0,
            erase_before: 0,
            draft: Draft::default(),
            failed: false,
        }
    }

    /// Refuses everything after a write that failed.
    pub(super) fn check(&self) -> Result<(), KvError> {
        match self.failed {
            true => Err(KvError::Poisoned),
            false => Ok(()),
        }
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        let synced = self.log.sync();
        self.failed |= synced.is_err();
        synced
    }

    pub(super) fn write(&mut self, batch: &Batch, durability: Durability) -> io::Result<()> {
        let look_bytes = 2 * batch.size_bytes() as u64 + LOOK_BYTES;
        let written = self.try_write(batch, durability, look_bytes);
        self.failed |= written.is_err();
        written
    }

    /// Starts to erase all present files.
    pub(super) fn begin_erasure(&mut self) -> io::Result<()> {
        let begun = self.log.begin_blank_file();
        self.failed |= begun.is_err();
        self.erase_before = self.log.label.number;
        begun
    }

    /// Moves some live values out of the files that are being erased. Returns whether those files are gone.
    pub(super) fn continue_erasure(&mut self) -> io::Result<bool> {
        let written = self.try_write(&Batch::new(), Durability::Synced, ERASE_STEP_BYTES);
        self.failed |= written.is_err();
        let oldest = self.log.full.keys().next();
        written.map(|()| oldest.is_none_or(|label| label.number >= self.erase_before))
    }

    fn try_write(
        &mut self,
        batch: &Batch,
        durability: Durability,
        look_bytes: u64,
    ) -> io::Result<()> {
        self.draft.clear();
        self.take_along(look_bytes)?;
        for operation in batch.operations() {
            self.draft.push(operation)?;
        }
        if !self.draft.is_empty() {
            self.log.make_room(self.draft.len())?;
            let (label, at) = (self.log.label, self.log.end);
            let record = self.draft.finish(label, self.log.synced)?;
            self.log.append(record.bytes())?;
            if durability == Durability::Synced {
                self.log.sync()?;
            }
            let mut index = index::write(&self.index);
            index.add_file(label.number, &self.log.newest);
            let applied = index.apply(label.number, at, record);
            applied.map_err(|_| damaged(label.number, at))?;
        } else if durability == Durability::Synced {
            self.log.sync()?;
        }
        self.retire()
    }

    /// Puts what lives in the next so many bytes of the oldest file into the record that is being
    /// made, if the log is long for what lives in it or the file is being erased.
    fn take_along(&mut self, bytes: u64) -> io::Result<()> {
        let index = index::read(&self.index);
        let Some((&label, &length)) = self.log.full.first_key_value() else {
            return Ok(());
        };
        let is_due = label.number < self.erase_before
            || self.log.bytes() > 2 * index.live_bytes() + ROOM_FILES * self.log.home.file_bytes;
        let Some(file) = index.file(label.number).filter(|_| is_due) else {
            return Ok(());
        };
        let until = length.min(self.looked + bytes);
        let mut record = Vec::new();
        while self.looked < until {
            record.resize(HEAD_BYTES, 0);
            file.read_at(&mut record, self.looked)?;
            let bad = || damaged(label.number, self.looked);
            let bytes = Record::length(&record, label);
            let bytes = bytes.filter(|bytes| self.looked + *bytes as u64 <= length);
            record.resize(bytes.ok_or_else(bad)?, 0);
            file.read_at(&mut record, self.looked)?;
            let whole = Record::read(&record, label).ok_or_else(bad)?;
            for change in whole.changes() {
                let change = change.ok_or_else(bad)?;
                if change.kind == Kind::Put && index.has(label.number, self.looked, &change) {
                    self.draft
                        .push_parts(change.kind, change.family, change.key, change.value)?;
                }
            }
            self.looked += record.len() as u64;
        }
        Ok(())
    }

    /// Takes the oldest file out of the log if nothing lives in it any more, also after a crash.
    fn retire(&mut self) -> io::Result<()> {
        let oldest = self.log.full.first_key_value();
        let Some(label) = oldest.and_then(|(label, length)| {
            let is_done = self.looked == *length && self.log.synced == self.log.end;
            is_done.then_some(*label)
        }) else {
            return Ok(());
        };
        self.looked = 0;
        let file = index::write(&self.index).remove_file(label.number);
        let recycled = file.filter(|_| label.number >= self.erase_before);
        self.log.retire(label, recycled)
    }
}
