//! Temporary files that count against the budget.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicU64, Ordering};

use super::{Disk, Purpose};

/// A file without a name. Its methods block, and writes fail with [`io::ErrorKind::StorageFull`] past the budget.
#[derive(Debug)]
pub struct TemporaryFile {
    file: File,
    disk: Disk,
    purpose: Purpose,
    bytes: AtomicU64,
}

impl Disk {
    /// Creates an empty temporary file.
    pub fn temporary(&self, purpose: Purpose) -> io::Result<TemporaryFile> {
        let file = tempfile::tempfile_in(self.directory())?;
        Ok(TemporaryFile {
            file,
            disk: self.clone(),
            purpose,
            bytes: AtomicU64::new(0),
        })
    }
}

impl TemporaryFile {
    /// Returns the file, for reading.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Writes bytes to a part of the file that has none yet.
    pub fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.grow(bytes.len() as u64)?;
        self.file.write_all_at(bytes, offset)
    }

    fn grow(&self, bytes: u64) -> io::Result<()> {
        self.disk.make_room(bytes, self.purpose)?;
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.disk
            .0
            .temporary_bytes
            .fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }
}

impl io::Write for TemporaryFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.grow(bytes.len() as u64)?;
        self.file.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl io::Read for TemporaryFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read(buffer)
    }
}

impl io::Seek for TemporaryFile {
    fn seek(&mut self, to: io::SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        self.disk
            .0
            .temporary_bytes
            .fetch_sub(*self.bytes.get_mut(), Ordering::Relaxed);
    }
}
