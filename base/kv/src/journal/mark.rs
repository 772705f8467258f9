//! How far the log is known to be synced, noted beside it.
//!
//! Written after each sync and left to the operating system, so it costs no sync of its own. It may
//! be old after a power failure, but is true even then: a log that ends before it is damaged, even
//! where that looks like a write that was cut off.
//!
//! Number of the file, bytes of it, and the CRC-32 of both; 4, 8 and 4 bytes, little-endian.

use std::io;
use std::sync::Arc;

use runtime::{File, Files};

const NAME: &str = "synced.journal";
const BYTES: usize = 16;

/// The file that it is noted in.
#[derive(Debug)]
pub(super) struct Mark {
    file: Arc<dyn File>,
}

impl Mark {
    /// Opens the file, making it if it is missing, and reads the number and the bytes of what was
    /// noted; nothing if nothing was, or not to its end.
    pub(super) fn open(files: &dyn Files) -> io::Result<(Self, Option<(u32, u64)>)> {
        let file = match files.open(NAME) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => files.create(NAME)?,
            opened => opened?,
        };
        let mut bytes = [0; BYTES];
        file.read_at(&mut bytes, 0)?;
        let [a, b, c, d, place @ .., e, f, g, h] = bytes;
        let is_whole = crc32fast::hash(&bytes[..12]).to_le_bytes() == [e, f, g, h];
        let noted = is_whole.then(|| (u32::from_le_bytes([a, b, c, d]), u64::from_le_bytes(place)));
        Ok((Self { file }, noted))
    }

    pub(super) fn write(&self, number: u32, synced: u64) -> io::Result<()> {
        let mut bytes = [0; BYTES];
        bytes[..4].copy_from_slice(&number.to_le_bytes());
        bytes[4..12].copy_from_slice(&synced.to_le_bytes());
        let checksum = crc32fast::hash(&bytes[..12]);
        bytes[12..].copy_from_slice(&checksum.to_le_bytes());
        self.file.write_at(&bytes, 0)
    }
}
