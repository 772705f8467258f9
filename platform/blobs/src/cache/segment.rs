//! Segments and their file format: the bytes, then one little-endian CRC-32 per block.
//!
//! Bytes come from the storage tier verified by BLAKE3. The checksums detect later damage and
//! torn writes, so files are never synced. They are seeded with the segment's identity, so a
//! file under the wrong name fails too.

use std::fs::File;
use std::io::{self, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use chunking::BlobId;
use crc32fast::Hasher;

use crate::Blob;
use crate::limits::{BLOCK_BYTES, SEGMENT_BYTES};

const BLOCK: usize = BLOCK_BYTES as usize;
const CHECKSUM_BYTES: usize = 4;

/// Identifies one segment of a blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SegmentKey {
    pub(crate) digest: BlobId,
    pub(crate) index: u64,
}

impl SegmentKey {
    /// Returns the key of the segment that has an offset.
    pub(crate) fn at(blob: &Blob, offset: u64) -> Self {
        Self {
            digest: blob.digest,
            index: offset / SEGMENT_BYTES,
        }
    }

    /// The segment's position in `blob`.
    pub(crate) fn range(&self, blob: &Blob) -> Range<u64> {
        let start = self.index * SEGMENT_BYTES;
        start..blob.size.min(start + SEGMENT_BYTES)
    }

    pub(crate) fn len(&self, blob: &Blob) -> usize {
        let range = self.range(blob);
        (range.end - range.start) as usize
    }

    pub(super) fn file_name(&self) -> String {
        format!("{}-{}", self.digest, self.index)
    }

    pub(super) fn from_file_name(name: &str) -> Option<Self> {
        let (digest, index) = name.split_once('-')?;
        Some(Self {
            digest: digest.parse().ok()?,
            index: index.parse().ok()?,
        })
    }

    fn hasher(&self) -> Hasher {
        let mut hasher = Hasher::new();
        hasher.update(self.digest.as_bytes());
        hasher.update(&self.index.to_le_bytes());
        hasher
    }
}

/// A readable segment. An open file stays readable after it is evicted or deleted.
#[derive(Clone, Debug)]
pub(crate) enum Segment {
    File(Arc<SegmentFile>),
    Memory(Bytes),
}

/// An open segment file. All methods block.
#[derive(Debug)]
pub(crate) struct SegmentFile {
    file: File,
    key: SegmentKey,
    len: usize,
    checksums: Vec<u8>,
}

impl SegmentFile {
    pub(super) fn open(path: &Path, key: SegmentKey, len: usize) -> io::Result<Self> {
        let file = File::open(path)?;
        let mut checksums = vec![0; len.div_ceil(BLOCK) * CHECKSUM_BYTES];
        file.read_exact_at(&mut checksums, len as u64)?;
        Ok(Self {
            file,
            key,
            len,
            checksums,
        })
    }

    /// Writes `pieces`, which make up the segment, to an empty file.
    pub(super) fn write(mut file: File, key: SegmentKey, pieces: &[Bytes]) -> io::Result<Self> {
        let mut hashers: Vec<Hasher> = Vec::new();
        let mut len = 0;
        for piece in pieces {
            file.write_all(piece)?;
            let mut rest = &piece[..];
            while !rest.is_empty() {
                let (head, tail) = rest.split_at(rest.len().min(BLOCK - len % BLOCK));
                hashers.resize_with(len / BLOCK + 1, || key.hasher());
                hashers[len / BLOCK].update(head);
                len += head.len();
                rest = tail;
            }
        }
        let checksums = hashers.into_iter().map(Hasher::finalize);
        let checksums: Vec<u8> = checksums.flat_map(u32::to_le_bytes).collect();
        file.write_all(&checksums)?;
        Ok(Self {
            file,
            key,
            len,
            checksums,
        })
    }

    /// Reads and verifies one block.
    pub(crate) fn read_block(&self, block: usize) -> io::Result<Bytes> {
        let range = block_range(block, self.len);
        let mut bytes = vec![0; range.len()];
        self.file.read_exact_at(&mut bytes, range.start as u64)?;
        let mut hasher = self.key.hasher();
        hasher.update(&bytes);
        let stored = &self.checksums[block * CHECKSUM_BYTES..][..CHECKSUM_BYTES];
        if hasher.finalize().to_le_bytes() != stored {
            let message = "checksum mismatch";
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        Ok(bytes.into())
    }
}

/// The position of a block in a segment of `len` bytes.
pub(crate) fn block_range(block: usize, len: usize) -> Range<usize> {
    block * BLOCK..len.min((block + 1) * BLOCK)
}
