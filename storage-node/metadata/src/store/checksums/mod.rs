//! Page checksums, which SQLite lacks.
//!
//! Every page that SQLite reads from the database or its write-ahead log is verified (`vfs`), and a
//! mismatch is `SQLITE_CORRUPT`. The checksums are kept outside the database, so its format and its
//! snapshots are those of every release. A release without checksums deletes their file as a
//! leftover, and the next start of this one computes them again.
//!
//! A crash can leave a page and its checksum different, but only a page that a checkpoint was
//! writing. SQLite reads that page from the log until a checkpoint has synced both files.
//!
//! The file, with little-endian numbers:
//!
//! ```text
//! 16  the synced part of the write-ahead log: see `wal::Synced`
//!  1  1 while the database has a write-ahead log
//!  1  1 if the last checkpoint copied the whole log
//!  6  zeros
//!  8  for each page, its CRC-32 twice, so that damage to one copy is harmless
//! ```

mod vfs;
mod wal;

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

pub(super) use vfs::name as vfs_name;

use super::directory::beside;
use crate::Fault;

/// The suffix of the checksum file's name, with the version of its format.
pub(super) const SUFFIX: &str = "-checksums-v1";

/// The page size of every release.
pub(super) const PAGE_BYTES: usize = 4096;
const HAS_WAL_AT: u64 = 16;
const IS_WHOLE_AT: u64 = 17;
const HEADER_BYTES: usize = 24;
const ENTRY_BYTES: usize = 8;

/// The checksum file of one database.
#[derive(Debug)]
pub(super) struct Checksums {
    file: File,
    wal: PathBuf,
}

impl Checksums {
    /// Opens the checksums for writing, and first computes them if there are no current ones.
    ///
    /// That reads the database without SQLite, so call it before opening a connection.
    pub(super) fn prepare(database: &Path) -> Result<Self, Fault> {
        let prepare = || match Self::open_current(database, true)? {
            Some(checksums) => Ok(checksums),
            None => compute(database).and_then(|()| Self::open(database, true)),
        };
        prepare().map_err(Fault::file("prepare the checksums of", database))
    }

    /// Returns whether the database has current checksums, which shows that no other program has written it.
    ///
    /// It deletes outdated ones, because a new write-ahead log would make them look current.
    pub(super) fn keep_if_current(database: &Path) -> Result<bool, Fault> {
        let keep = || {
            if Self::open_current(database, false)?.is_some() {
                return Ok(true);
            }
            match fs::remove_file(beside(database, SUFFIX)) {
                Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
                _ => Ok(false),
            }
        };
        keep().map_err(Fault::file("read the checksums of", database))
    }

    /// Opens the checksums unless they are missing or outdated.
    ///
    /// Another program that opens the database of a killed process moves the write-ahead log into it
    /// and deletes the log, even if it only queries. That outdates the checksums and is no damage.
    fn open_current(database: &Path, write: bool) -> io::Result<Option<Self>> {
        let checksums = match Self::open(database, write) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        let is_outdated = checksums.read(HAS_WAL_AT)? == [1] && !checksums.wal.try_exists()?;
        Ok((!is_outdated).then_some(checksums))
    }

    fn open(database: &Path, write: bool) -> io::Result<Self> {
        let path = beside(database, SUFFIX);
        Ok(Self {
            file: File::options().read(true).write(write).open(path)?,
            wal: beside(database, "-wal"),
        })
    }

    /// Records whether the database has a write-ahead log now.
    pub(super) fn record_wal(&self) -> io::Result<()> {
        let has_wal = u8::from(self.wal.try_exists()?);
        self.file.write_all_at(&[has_wal], HAS_WAL_AT)
    }

    /// Records that SQLite has synced the write-ahead log, as it does before a checkpoint.
    fn begin_checkpoint(&self, synced: wal::Synced) -> io::Result<()> {
        self.file.write_all_at(&[0], IS_WHOLE_AT)?;
        self.file.write_all_at(&synced.encode(), 0)
    }

    /// Syncs the checksums. SQLite syncs the database once it has copied the whole log.
    fn finish_checkpoint(&self) -> io::Result<()> {
        self.file.sync_data()?;
        self.file.write_all_at(&[1], IS_WHOLE_AT)
    }

    /// Whether a page that was read at this offset of the database is the one that was written.
    fn verify(&self, offset: u64, page: &[u8]) -> io::Result<bool> {
        let entry: [u8; ENTRY_BYTES] = self.read(entry_offset(offset))?;
        let (copies, _) = entry.as_chunks();
        Ok(copies.contains(&checksum(page).to_le_bytes()))
    }

    fn update(&self, offset: u64, page: &[u8]) -> io::Result<()> {
        let entry = entry(page);
        (self.file).write_all_at(entry.as_flattened(), entry_offset(offset))
    }

    /// Reads zeros beyond the end of the file.
    fn read<const N: usize>(&self, offset: u64) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        match self.file.read_exact_at(&mut bytes, offset) {
            Err(error) if error.kind() != ErrorKind::UnexpectedEof => Err(error),
            _ => Ok(bytes),
        }
    }
}

/// Whether SQLite may read the write-ahead log, if there is one.
///
/// SQLite takes damage for the end of the log. In a part that a checkpoint has copied, it would
/// combine the older pages before the damage with newer ones in the database. Such a log must be
/// ignored, which is a fault unless the checkpoint was complete. Raft replays the commits that are lost.
pub(super) fn is_wal_usable(database: &Path) -> Result<bool, Fault> {
    let path = beside(database, "-wal");
    let check = || -> io::Result<_> {
        let checksums = Checksums::open(database, false)?;
        let synced = wal::Synced::decode(checksums.read(0)?);
        let is_intact = synced.map_or(Ok(true), |synced| synced.is_intact(&path))?;
        Ok((is_intact, checksums.read(IS_WHOLE_AT)? == [1]))
    };
    match check() {
        Ok((false, false)) => Err(Fault::DamagedWal { path }),
        Ok((is_intact, _)) => Ok(is_intact),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
        Err(error) => Err(Fault::file("read", path)(error)),
    }
}

/// Empties a write-ahead log that SQLite must not read. Call it before opening a connection.
pub(super) fn repair_wal(database: &Path) -> Result<(), Fault> {
    if is_wal_usable(database)? {
        return Ok(());
    }
    let path = beside(database, "-wal");
    tracing::warn!(path = %path.display(), "discarding a damaged write-ahead log");
    let emptied = File::create(&path).and_then(|file| file.sync_all());
    emptied.map_err(Fault::file("empty", path))
}

/// Replaces the checksums by those of the database as it is.
fn compute(database: &Path) -> io::Result<()> {
    let temporary = beside(database, ".part");
    let mut output = BufWriter::new(File::create(&temporary)?);
    output.write_all(&[0; HEADER_BYTES])?;
    if database.try_exists()? {
        let mut input = File::open(database)?;
        let mut page = [0; PAGE_BYTES];
        for _ in 0..input.metadata()?.len() / PAGE_BYTES as u64 {
            input.read_exact(&mut page)?;
            output.write_all(entry(&page).as_flattened())?;
        }
    }
    output.into_inner()?.sync_all()?;
    fs::rename(temporary, beside(database, SUFFIX))
}

/// The CRC-32 without its inversions, so that a page that was never written matches a missing entry.
fn checksum(page: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(!0);
    hasher.update(page);
    !hasher.finalize()
}

fn entry(page: &[u8]) -> [[u8; 4]; 2] {
    [checksum(page).to_le_bytes(); 2]
}

fn entry_offset(page_offset: u64) -> u64 {
    HEADER_BYTES as u64 + page_offset / PAGE_BYTES as u64 * ENTRY_BYTES as u64
}

#[cfg(test)]
mod tests {
    use super::{Checksums, PAGE_BYTES, fs};

    #[test]
    fn the_file_keeps_its_format() {
        let place = tempfile::tempdir().unwrap();
        let database = place.path().join("db");
        fs::write(&database, [[0; PAGE_BYTES], [7; PAGE_BYTES]].concat()).unwrap();
        fs::write(place.path().join("db-wal"), []).unwrap();
        Checksums::prepare(&database).unwrap().record_wal().unwrap();
        let sum = [0x46, 0xb6, 0xca, 0x9c];
        let expected = [&[0; 16][..], &[1], &[0; 15], &sum, &sum].concat();
        let found = fs::read(place.path().join("db-checksums-v1")).unwrap();
        assert_eq!(found, expected);
    }
}
