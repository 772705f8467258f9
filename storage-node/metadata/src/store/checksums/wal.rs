//! Verifying the write-ahead log, whose own checksums SQLite reads only when it recovers the log.
//!
//! The format is described at <https://sqlite.org/fileformat2.html#walformat>.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::{PAGE_BYTES, checksum};

const HEADER_BYTES: usize = 32;
const FRAME_HEADER_BYTES: usize = 24;
const FRAME_BYTES: usize = FRAME_HEADER_BYTES + PAGE_BYTES;

/// The logs that this process has open.
static OPEN: Mutex<BTreeMap<PathBuf, Weak<Frames>>> = Mutex::new(BTreeMap::new());

/// The state of one log, as this process has written or recovered it. All its connections share this.
#[derive(Debug, Default)]
pub(super) struct Frames(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The checksum of each frame's page.
    pages: Vec<Option<u32>>,
    /// The last commit, until it is synced.
    commit: Option<Synced>,
}

impl Frames {
    pub(super) fn of(path: &Path) -> Arc<Self> {
        let mut open = OPEN.lock().unwrap_or_else(PoisonError::into_inner);
        open.retain(|_, frames| frames.strong_count() > 0);
        let frames = open.get(path).and_then(Weak::upgrade).unwrap_or_default();
        open.insert(path.to_owned(), Arc::downgrade(&frames));
        frames
    }

    /// Whether the bytes that were read at this offset are those that were written.
    pub(super) fn verify(&self, offset: u64, bytes: &[u8]) -> bool {
        let Some(page) = bytes.last_chunk::<PAGE_BYTES>() else {
            return true;
        };
        let (found, mut state) = (checksum(page), self.lock());
        let known = state.page(offset);
        // Recovery reads whole frames, and verifies them itself.
        if bytes.len() == FRAME_BYTES {
            known.get_or_insert(found);
        }
        known.is_none_or(|known| known == found)
    }

    /// Records a write. SQLite writes a frame's header and its page separately.
    pub(super) fn update(&self, offset: u64, bytes: &[u8]) {
        if bytes.len() == PAGE_BYTES {
            let written = checksum(bytes);
            *self.lock().page(offset) = Some(written);
        } else if bytes.len() == FRAME_HEADER_BYTES && bytes[4..8] != [0; 4] {
            self.lock().commit = Some(Synced {
                salt: array(bytes, 8),
                frames: frame(offset) + 1,
            });
        }
    }

    /// Returns the last commit that was written, and forgets it.
    pub(super) fn take_commit(&self) -> Option<Synced> {
        self.lock().commit.take()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn page(&mut self, offset: u64) -> &mut Option<u32> {
        let index = frame(offset) as usize;
        if index >= self.pages.len() {
            self.pages.resize(index + 1, None);
        }
        &mut self.pages[index]
    }
}

fn frame(offset: u64) -> u32 {
    let index = offset.saturating_sub(HEADER_BYTES as u64) / FRAME_BYTES as u64;
    u32::try_from(index).expect("SQLite counts frames in 32 bits")
}

/// The frames that SQLite synced before a checkpoint. No crash loses them.
///
/// It is stored without a sync of its own, because an old one is still true: SQLite changes the
/// salt, and syncs that, before it reuses the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Synced {
    salt: [u8; 8],
    frames: u32,
}

impl Synced {
    /// The salt, the number of frames, and the CRC-32 of both.
    pub(super) fn encode(self) -> [u8; 16] {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&self.salt);
        bytes[8..12].copy_from_slice(&self.frames.to_le_bytes());
        let sum = crc32fast::hash(&bytes[..12]);
        bytes[12..].copy_from_slice(&sum.to_le_bytes());
        bytes
    }

    pub(super) fn decode(bytes: [u8; 16]) -> Option<Self> {
        let synced = Self {
            salt: array(&bytes, 0),
            frames: u32::from_le_bytes(array(&bytes, 8)),
        };
        (synced.encode() == bytes).then_some(synced)
    }

    /// Whether SQLite would recover these frames from the log, or has reused it since.
    pub(super) fn is_intact(self, path: &Path) -> io::Result<bool> {
        let file = File::open(path)?;
        let is_whole = match self.verify_frames(BufReader::new(&file)) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => false,
            verified => verified?,
        };
        // Read last, because a running server may reuse the log meanwhile.
        let mut start = [0; HEADER_BYTES + FRAME_HEADER_BYTES];
        match file.read_exact_at(&mut start, 0) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(true),
            read => read?,
        }
        let salt_at = match RunningSum::of_header(&start) {
            Some(_) => 16,
            None => HEADER_BYTES + 8,
        };
        Ok(is_whole || array::<8>(&start, salt_at) != self.salt)
    }

    fn verify_frames(self, mut log: impl Read) -> io::Result<bool> {
        let mut frame = [0; FRAME_BYTES];
        log.read_exact(&mut frame[..HEADER_BYTES])?;
        let Some(mut sum) = RunningSum::of_header(&frame) else {
            return Ok(false);
        };
        for _ in 0..self.frames {
            log.read_exact(&mut frame)?;
            sum.add(&frame[..8]);
            sum.add(&frame[FRAME_HEADER_BYTES..]);
            if frame[8..16] != self.salt || !sum.matches(&frame[16..24]) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// SQLite's checksum, which runs from the header through all frames.
struct RunningSum {
    word: fn([u8; 4]) -> u32,
    sums: [u32; 2],
}

impl RunningSum {
    /// The sum after the header with which `log` begins, if that is intact.
    fn of_header(log: &[u8]) -> Option<Self> {
        let word: fn([u8; 4]) -> u32 = match log[3] & 1 {
            0 => u32::from_le_bytes,
            _ => u32::from_be_bytes,
        };
        let mut sum = Self { word, sums: [0; 2] };
        sum.add(&log[..24]);
        sum.matches(&log[24..HEADER_BYTES]).then_some(sum)
    }

    fn add(&mut self, bytes: &[u8]) {
        let [first, second] = &mut self.sums;
        for &[a, b] in bytes.as_chunks::<4>().0.as_chunks::<2>().0 {
            *first = first.wrapping_add((self.word)(a)).wrapping_add(*second);
            *second = second.wrapping_add((self.word)(b)).wrapping_add(*first);
        }
    }

    fn matches(&self, stored: &[u8]) -> bool {
        self.sums.map(u32::to_be_bytes).as_flattened() == stored
    }
}

fn array<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    std::array::from_fn(|index| bytes[at + index])
}

#[cfg(test)]
mod tests {
    use super::Synced;

    #[test]
    fn the_synced_part_keeps_its_format() {
        let synced = Synced {
            salt: *b"saltsalt",
            frames: 258,
        };
        let bytes = *b"saltsalt\x02\x01\0\0\x04\x50\x7e\x08";
        assert_eq!(synced.encode(), bytes);
        assert_eq!(Synced::decode(bytes), Some(synced));
        assert_eq!(Synced::decode([0; 16]), None);
    }
}
