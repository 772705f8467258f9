//! The files of the log: full ones, the one that is written to, and a spare one.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use runtime::{File, Files, Random};

use super::mark::Mark;

/// The name of the file that is used next.
const SPARE: &str = "spare.journal";

/// In how many steps a new file grows.
const STEPS: u64 = 16;

/// What a file in use is called, and what its records are marked with.
///
/// A file that is used again still holds values that strangers chose. They cannot know its next salt, so
/// nothing that they had written can pass for a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Label {
    pub(super) number: u32,
    pub(super) salt: u64,
}

/// The salt of files whose names have none, as the first journals made them.
const UNSALTED: u64 = 0x314a_6644;

impl Label {
    fn new(number: u32, random: &dyn Random) -> Self {
        let salt = random.u64();
        Self { number, salt }
    }

    pub(super) fn name(self) -> String {
        match self.salt {
            UNSALTED => format!("{:010}.journal", self.number),
            salt => format!("{:010}-{salt:016x}.journal", self.number),
        }
    }

    pub(super) fn of(name: &str) -> Option<Self> {
        let name = name.strip_suffix(".journal")?;
        let (number, salt) = match name.split_once('-') {
            Some((number, salt)) => (number, u64::from_str_radix(salt, 16).ok()?),
            None => (name, UNSALTED),
        };
        let number = number.parse().ok()?;
        Some(Self { number, salt })
    }
}

/// The bytes at this place of a file are not what was written.
pub(super) fn damaged(number: u32, at: u64) -> io::Error {
    let told = format!("file {number} of the journal is damaged at byte {at}");
    io::Error::new(io::ErrorKind::InvalidData, told)
}

/// Where a log is and what it is made with.
#[derive(Clone, Debug)]
pub(super) struct Home {
    pub(super) files: Arc<dyn Files>,
    pub(super) random: Arc<dyn Random>,
    /// Bytes of a file, unless one record has more.
    pub(super) file_bytes: u64,
}

/// The log as files with consecutive numbers.
#[derive(Debug)]
pub(super) struct LogFiles {
    pub(super) home: Home,
    /// The lengths of the full ones. All of their bytes are records, and synced.
    pub(super) full: BTreeMap<Label, u64>,
    /// The newest, which is written to.
    pub(super) newest: Arc<dyn File>,
    pub(super) label: Label,
    /// Where its last record ends.
    pub(super) end: u64,
    /// Up to where it is synced.
    pub(super) synced: u64,
    /// How long it is: after the last record come zeros, or what it held under an earlier number.
    length: u64,
    spare: Option<Arc<dyn File>>,
    mark: Mark,
}

impl LogFiles {
    /// An empty log.
    pub(super) fn begin(home: Home, mark: Mark) -> io::Result<Self> {
        let label = Label::new(1, &*home.random);
        let newest = home.files.create(&label.name())?;
        Self::resume(home, mark, BTreeMap::new(), (label, newest), 0)
    }

    /// A log that goes on at `end` of its newest file; what comes after that is cut off. All of it
    /// is on the disk when this returns.
    pub(super) fn resume(
        home: Home,
        mark: Mark,
        full: BTreeMap<Label, u64>,
        (label, newest): (Label, Arc<dyn File>),
        end: u64,
    ) -> io::Result<Self> {
        if newest.len()? > end {
            newest.set_len(end)?;
        }
        newest.sync_data()?;
        // A process that ended early may have left names that are not on the disk.
        home.files.sync_dir("")?;
        mark.write(label.number, end)?;
        let spare = match home.files.open(SPARE) {
            Ok(spare) => Some(spare),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        Ok(Self {
            home,
            full,
            newest,
            label,
            end,
            synced: end,
            length: end,
            spare,
            mark,
        })
    }

    /// Bytes of all records.
    pub(super) fn bytes(&self) -> u64 {
        self.full.values().sum::<u64>() + self.end
    }

    /// Makes room for a record of so many bytes, in the next file if need be.
    pub(super) fn make_room(&mut self, bytes: u64) -> io::Result<()> {
        if self.end > 0 && self.end + bytes > self.home.file_bytes {
            self.turn_over()?;
        }
        while self.length < self.end + bytes {
            // Written, not just reserved: else each sync would have to note that they are now.
            let step = (self.home.file_bytes / STEPS).max(1);
            let step = vec![0; usize::try_from(step).unwrap_or(usize::MAX)];
            match self.newest.write_at(&step, self.length) {
                Ok(()) => self.length += step.len() as u64,
                // The record alone may still fit.
                Err(error) if error.kind() == io::ErrorKind::StorageFull => break,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Adds a record, for which room was made.
    pub(super) fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.newest.write_at(record, self.end)?;
        self.end += record.len() as u64;
        self.length = self.length.max(self.end);
        Ok(())
    }

    /// Everything appended so far is on the disk when this returns.
    pub(super) fn sync(&mut self) -> io::Result<()> {
        self.newest.sync_data()?;
        self.synced = self.end;
        self.mark.write(self.label.number, self.synced)
    }

    /// Deletes the spare file and goes on in a new one, which holds no old bytes.
    pub(super) fn begin_blank_file(&mut self) -> io::Result<()> {
        if self.spare.take().is_some() {
            self.home.files.remove(SPARE)?;
        }
        self.turn_over()
    }

    /// Goes on in the next file.
    fn turn_over(&mut self) -> io::Result<()> {
        self.newest.set_len(self.end)?;
        // Nothing in the next file may survive without what is in this one.
        self.sync()?;
        let files = &self.home.files;
        let label = Label::new(self.label.number + 1, &*self.home.random);
        let (file, length) = match self.spare.take() {
            Some(spare) => {
                files.rename(SPARE, &label.name())?;
                let length = spare.len()?;
                (spare, length)
            }
            None => (files.create(&label.name())?, 0),
        };
        files.sync_dir("")?;
        self.full.insert(self.label, self.end);
        (self.newest, self.label, self.length) = (file, label, length);
        (self.end, self.synced) = (0, 0);
        Ok(())
    }

    /// Takes the oldest file out of the log. It becomes the spare one if there is none and nobody
    /// else has `file`.
    pub(super) fn retire(&mut self, label: Label, file: Option<Arc<dyn File>>) -> io::Result<()> {
        self.full.remove(&label);
        let files = &self.home.files;
        match file {
            Some(file) if self.spare.is_none() && Arc::strong_count(&file) == 1 => {
                files.rename(&label.name(), SPARE)?;
                self.spare = Some(file);
            }
            _ => files.remove(&label.name())?,
        }
        // The next oldest may go only after this one: it may hold the removal of what is in here.
        files.sync_dir("")
    }
}
