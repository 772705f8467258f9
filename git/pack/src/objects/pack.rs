use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use git_id::{HashKind, ObjectId};

use super::arrival::{Arrival, ArrivingPack};
use super::error::{OpenError, ReadError};
use super::kinds::Kinds;
use crate::defect::Defect;
use crate::derived::{is_sealed, load_reverse};
use crate::edges::Edges;
use crate::hashing::{from_gix, gix_kind};
use crate::sorted_ids::find_sorted;

/// Bytes of a pack's header: signature, version, number of objects.
pub(crate) const PACK_HEADER_BYTES: u64 = 12;

/// The number of consecutive entries that are verified together when they are copied in bulk.
const SEGMENT_ENTRIES: usize = 64;

/// One pack with its index.
///
/// The index is verified and kept in memory, because damage to a mapped one would hide objects
/// without an error. The pack is mapped, and each read is verified against the index.
pub(crate) struct Pack {
    hash: HashKind,
    /// Where it is, or will be.
    path: PathBuf,
    data: gix_pack::data::File,
    /// How much of it is there, if it was opened before all of it was.
    arrival: Option<Arc<Arrival>>,
    index: gix_pack::index::File<Vec<u8>>,
    /// The CRC-32 of each segment whose entries have been verified.
    segments: Vec<OnceLock<u32>>,
    is_damaged: AtomicBool,
    /// Positions in the index, by offset in the pack; made when first needed.
    by_offset: OnceLock<Vec<u32>>,
    stored_edges: OnceLock<Option<Arc<Edges>>>,
    computed_edges: OnceLock<Arc<Edges>>,
    has_duplicates: OnceLock<bool>,
    kinds: OnceLock<Kinds>,
}

impl Pack {
    /// Opens `path` and the `.idx` beside it and checks that they belong together.
    pub(crate) fn open(path: &Path, hash: HashKind) -> Result<Self, OpenError> {
        Self::open_at(path, path, hash, None)
    }

    /// The same of a pack that is still on its way.
    pub(crate) fn open_arriving(pack: &ArrivingPack, hash: HashKind) -> Result<Self, OpenError> {
        let arrival = Some(Arc::clone(&pack.arrival));
        Self::open_at(&pack.path, &pack.bytes, hash, arrival)
    }

    fn open_at(
        path: &Path,
        bytes: &Path,
        hash: HashKind,
        arrival: Option<Arc<Arrival>>,
    ) -> Result<Self, OpenError> {
        let invalid = |path: &Path, error: gix_error::Error| OpenError::Invalid {
            path: path.to_owned(),
            reason: error.to_string(),
        };
        let index_path = path.with_extension("idx");
        let unreadable = |path: &Path, source| OpenError::Io {
            path: path.to_owned(),
            source,
        };
        std::fs::metadata(bytes).map_err(|source| unreadable(bytes, source))?;
        let index = std::fs::read(&index_path).map_err(|source| unreadable(&index_path, source))?;
        if !is_sealed(&index, hash) {
            return Err(OpenError::Invalid {
                path: index_path,
                reason: "its checksum does not match its content".to_owned(),
            });
        }
        let data = gix_pack::data::File::at(bytes, gix_kind(hash))
            .map_err(|error| invalid(path, error))?;
        let index = gix_pack::index::File::from_data(index, index_path.clone(), gix_kind(hash))
            .map_err(|error| invalid(&index_path, error))?;
        let segments = (index.num_objects() as usize).div_ceil(SEGMENT_ENTRIES);
        let pack = Self {
            hash,
            path: path.to_owned(),
            data,
            arrival,
            index,
            segments: vec![OnceLock::new(); segments],
            is_damaged: AtomicBool::new(false),
            by_offset: OnceLock::new(),
            stored_edges: OnceLock::new(),
            computed_edges: OnceLock::new(),
            has_duplicates: OnceLock::new(),
            kinds: OnceLock::new(),
        };
        // Of one that is on its way, the bytes are held against a hash of their own in the end.
        let same = pack.data.num_objects() == pack.index.num_objects()
            && (pack.arrival.is_some() || pack.data.checksum() == pack.index.pack_checksum());
        if same {
            Ok(pack)
        } else {
            Err(OpenError::IndexMismatch {
                path: path.to_owned(),
            })
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn edges_path(&self) -> PathBuf {
        self.path().with_extension("edges")
    }

    pub(crate) const fn hash(&self) -> HashKind {
        self.hash
    }

    pub(crate) fn count(&self) -> u32 {
        self.index.num_objects()
    }

    /// The checksum at the pack's end.
    pub(crate) fn checksum(&self) -> ObjectId {
        from_gix(&self.index.pack_checksum())
    }

    /// How many bytes the whole file has.
    pub(crate) fn len(&self) -> u64 {
        self.data.data_len() as u64
    }

    /// Returns whether a read has found bytes that do not match the index.
    pub(crate) fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }

    fn require_intact(&self, is_intact: bool) -> Result<(), Defect> {
        if is_intact {
            return Ok(());
        }
        self.is_damaged.store(true, Ordering::Relaxed);
        Err(Defect::Checksum)
    }

    /// Returns some bytes of the file without verifying them, as soon as they have arrived.
    pub(crate) fn slice(&self, range: Range<u64>) -> Result<&[u8], Defect> {
        if range.end > self.len() {
            return Err(Defect::Truncated);
        }
        if let Some(arrival) = &self.arrival
            && !arrival.wait(range.end)
        {
            return Err(arrival.defect());
        }
        self.data.entry_slice(range).ok_or(Defect::Truncated)
    }

    /// Returns a range of the file in verified pieces. Those of a pack that is being downloaded come
    /// as they arrive, and are verified by the download.
    pub(crate) fn pieces(
        &self,
        range: Range<u64>,
    ) -> impl Iterator<Item = Result<&[u8], Defect>> + '_ {
        let Range { mut start, end } = range;
        std::iter::from_fn(move || {
            if start >= end {
                return None;
            }
            let until = match self.arrival.as_ref().filter(|it| !it.is_whole()) {
                Some(arrival) if arrival.wait(start + 1) => Ok(arrival.there()),
                Some(arrival) => Err(arrival.defect()),
                None => self.verify_part(start),
            };
            let piece = until.and_then(|until| self.slice(start..until.min(end)));
            start = piece.map_or(end, |piece| start + piece.len() as u64);
            Some(piece)
        })
    }

    /// Verifies the header, segment or trailer that contains an offset, and returns its end.
    fn verify_part(&self, offset: u64) -> Result<u64, Defect> {
        if offset < PACK_HEADER_BYTES {
            let version = if self.is_version_2() { 2 } else { 3 };
            let header = [*b"PACK", [0, 0, 0, version], self.count().to_be_bytes()];
            self.require_intact(self.slice(0..PACK_HEADER_BYTES)? == header.as_flattened())?;
            return Ok(PACK_HEADER_BYTES);
        }
        if offset >= self.end() {
            let trailer = self.slice(self.end()..self.len())?;
            self.require_intact(trailer == self.checksum().as_bytes())?;
            return (offset < self.len())
                .then(|| self.len())
                .ok_or(Defect::Truncated);
        }
        let order = self.by_offset();
        let after = order.partition_point(|position| self.offset(*position) <= offset);
        let segment = after.checked_sub(1).ok_or(Defect::BadBase)? / SEGMENT_ENTRIES;
        let first = segment * SEGMENT_ENTRIES;
        let ranks = first..order.len().min(first + SEGMENT_ENTRIES);
        let end = self.end_of_rank(ranks.end - 1);
        let crc = crc32fast::hash(self.slice(self.offset(order[first])..end)?);
        if self.segments[segment].get() != Some(&crc) {
            for rank in ranks {
                self.entry_of_rank(rank)?;
            }
            self.segments[segment].get_or_init(|| crc);
        }
        Ok(end)
    }

    /// Where the checksum begins, one past the last entry.
    pub(crate) fn end(&self) -> u64 {
        self.data.pack_end() as u64
    }

    /// Whether the file is of the version that is written today.
    pub(crate) fn is_version_2(&self) -> bool {
        self.data.version() == gix_pack::data::Version::V2
    }

    /// Returns the verified entry at `offset`.
    pub(crate) fn entry_bytes(&self, offset: u64) -> Result<&[u8], Defect> {
        self.entry_of_rank(self.rank_of(offset).ok_or(Defect::BadBase)?)
    }

    /// Returns the verified entry that has this place in [`Pack::by_offset`].
    pub(crate) fn entry_of_rank(&self, rank: usize) -> Result<&[u8], Defect> {
        let position = self.by_offset()[rank];
        let bytes = self.slice(self.offset(position)..self.end_of_rank(rank))?;
        let crc = self.index.crc32_at_index(position);
        self.require_intact(crc.is_none_or(|crc| crc == crc32fast::hash(bytes)))?;
        Ok(bytes)
    }

    /// The object's position in the index.
    pub(crate) fn lookup(&self, id: &[u8]) -> Option<u32> {
        find_sorted(self.count(), id, |position| self.id_bytes(position))
    }

    pub(crate) fn id_bytes(&self, position: u32) -> &[u8] {
        self.index.oid_at_index(position).as_bytes()
    }

    pub(crate) fn id(&self, position: u32) -> ObjectId {
        from_gix(self.index.oid_at_index(position))
    }

    /// Returns where an entry begins. A damaged index gives an offset at which every read fails.
    pub(crate) fn offset(&self, position: u32) -> u64 {
        self.index
            .pack_offset_at_index(position)
            .unwrap_or(u64::MAX)
    }

    /// All positions in the index in the order of the entries in the pack.
    pub(crate) fn by_offset(&self) -> &[u32] {
        self.by_offset.get_or_init(|| {
            let stored = self.path().with_extension("rev");
            if let Some(order) = load_reverse(&stored, self.hash, self) {
                return order;
            }
            let mut pairs: Vec<(u64, u32)> = (0..self.count())
                .map(|position| (self.offset(position), position))
                .collect();
            pairs.sort_unstable();
            pairs.into_iter().map(|(_, position)| position).collect()
        })
    }

    /// The place of the entry at `offset` in [`Pack::by_offset`].
    pub(crate) fn rank_of(&self, offset: u64) -> Option<usize> {
        self.by_offset()
            .binary_search_by_key(&offset, |position| self.offset(*position))
            .ok()
    }

    /// The position in the index of the entry at `offset`.
    pub(crate) fn position_at(&self, offset: u64) -> Option<u32> {
        self.rank_of(offset).map(|rank| self.by_offset()[rank])
    }

    /// Where the entry ends that has this place in [`Pack::by_offset`].
    pub(crate) fn end_of_rank(&self, rank: usize) -> u64 {
        self.by_offset()
            .get(rank + 1)
            .map_or(self.end(), |position| self.offset(*position))
    }

    /// What the sidecar says, or what [`Pack::remember_edges`] was told.
    pub(crate) fn edges(&self) -> Option<&Arc<Edges>> {
        let load = || Edges::load(&self.edges_path(), self.checksum()).map(Arc::new);
        self.computed_edges
            .get()
            .or_else(|| self.stored_edges.get_or_init(load).as_ref())
    }

    /// Keeps edges that were computed because there was no sidecar, and writes one
    /// beside the pack if `store` says so and the directory can be written to.
    pub(crate) fn remember_edges(&self, edges: Edges, store: bool) -> Arc<Edges> {
        if store && let Err(error) = edges.store(&self.edges_path(), self.checksum()) {
            tracing::debug!(pack = %self.path().display(), %error, "sidecar not written");
        }
        Arc::clone(self.computed_edges.get_or_init(|| Arc::new(edges)))
    }

    /// Whether some object is stored twice, which no pack should have.
    pub(crate) fn has_duplicates(&self) -> bool {
        *self.has_duplicates.get_or_init(|| {
            (1..self.count()).any(|position| self.id_bytes(position - 1) == self.id_bytes(position))
        })
    }

    /// The kinds of all objects, read when first needed and kept: a byte each.
    pub(crate) fn kinds(&self) -> Result<&Kinds, ReadError> {
        if let Some(kinds) = self.kinds.get() {
            return Ok(kinds);
        }
        let read = Kinds::read(self)?;
        Ok(self.kinds.get_or_init(|| read))
    }
}
