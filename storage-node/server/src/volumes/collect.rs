//! Dropping chunks and writing records again, in the writer: look and deed are
//! one step between two groups of puts and touches.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{BufMut, BytesMut};
use chunking::ChunkId;
use storage_node_api::{DedupDomain, Generation};

use super::append::{AppendError, Pending};
use super::commit::Committer;
use super::error::StoreError;
use super::index::{Changes, Key, Place};
use super::payload::Payload;
use super::record::{Kind, MAX_TOUCHES};
use super::volume::VolumeId;

/// What the collector asks of the writer.
#[derive(Debug)]
pub(super) enum Collect {
    /// Drop those of these chunks that were last touched before a generation.
    Drop {
        before: Generation,
        chunks: Vec<ChunkId>,
        done: Arc<Tally>,
    },
    /// Write these chunks again, so that their volume can go.
    Move {
        chunks: Vec<Moving>,
        done: Arc<Tally>,
    },
    /// Begin another volume if this one is still open or none is, so that it can be compacted.
    Seal(VolumeId),
}

/// A record of a volume that is to go, with the bytes of its chunk.
#[derive(Debug)]
pub(super) struct Moving {
    pub(super) id: ChunkId,
    pub(super) place: Place,
    pub(super) payload: Payload,
}

/// How much of what was asked had to be done.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) chunks: AtomicU64,
    pub(super) bytes: AtomicU64,
}

impl Tally {
    fn add(&self, bytes: u64) {
        self.chunks.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }
}

impl Collect {
    /// Bytes of its chunks.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Drop { .. } | Self::Seal(_) => 0,
            Self::Move { chunks, .. } => chunks.iter().map(|chunk| chunk.payload.bytes.len()).sum(),
        }
    }
}

impl Committer {
    /// Does it. What is written again is synced. Neither needs the reserve: both
    /// are what makes space.
    pub(super) fn collect(
        &mut self,
        domain: DedupDomain,
        collect: &Collect,
    ) -> Result<(), StoreError> {
        if self.condition.is_failing() {
            return Err(StoreError::Failing);
        }
        match collect {
            Collect::Drop {
                before,
                chunks,
                done,
            } => self.drop_chunks(domain, *before, chunks, done),
            Collect::Seal(volume) => {
                if self
                    .appender
                    .current()
                    .is_none_or(|open| open.volume == *volume)
                {
                    let rotated = self.appender.rotate();
                    rotated.map_err(|error| self.append_failed(error))?;
                }
                self.keep(&self.changes())
            }
            Collect::Move { chunks, done } => {
                let records = self.moved_chunks(domain, chunks, done)?;
                let mut changes = self.changes();
                let places = self.append_after_drops(&records)?;
                for (record, place) in records.iter().zip(places) {
                    let key = Key {
                        domain,
                        id: record.id,
                    };
                    changes.stored(&self.index, key, place, record.generation)?;
                    self.metrics.moved_bytes.inc_by(u64::from(place.length));
                }
                self.keep(&changes)
            }
        }
    }

    /// Their records wait for the next ones, which share their sync: a drop that is
    /// lost in a crash brings back a chunk that the next cycle drops.
    fn drop_chunks(
        &mut self,
        domain: DedupDomain,
        before: Generation,
        chunks: &[ChunkId],
        done: &Tally,
    ) -> Result<(), StoreError> {
        let mut changes = self.changes();
        for id in chunks {
            let key = Key { domain, id: *id };
            let entry = changes.get(&self.index, &key)?;
            if let Some(entry) = entry.filter(|entry| entry.touched < before) {
                let bytes = u64::from(entry.place.length);
                done.add(bytes);
                self.metrics.dropped.inc();
                self.metrics.dropped_bytes.inc_by(bytes);
                changes.dropped(&self.index, key)?;
                self.dropped.push((domain, *id));
            }
        }
        if self.dropped.len() >= MAX_TOUCHES {
            self.append_after_drops(&[])?;
        }
        self.keep(&changes)
    }

    /// Records of the drops that have none yet. They come before all others, since one
    /// of those may bring back what was dropped.
    pub(super) fn drops(&mut self) -> Vec<Pending> {
        let mut domains: BTreeMap<DedupDomain, Vec<ChunkId>> = BTreeMap::new();
        for (domain, id) in self.dropped.drain(..) {
            domains.entry(domain).or_default().push(id);
        }
        let drops = domains.iter();
        drops
            .flat_map(|(domain, ids)| drop_records(*domain, ids))
            .collect()
    }

    /// Records for chunks that are still where they were, with their last touch.
    fn moved_chunks(
        &self,
        domain: DedupDomain,
        chunks: &[Moving],
        done: &Tally,
    ) -> Result<Vec<Pending>, StoreError> {
        let mut records = Vec::new();
        for chunk in chunks {
            let id = chunk.id;
            let entry = self.index.get(&Key { domain, id })?;
            if let Some(entry) = entry
                && entry.is_intact()
                && entry.place == chunk.place
            {
                done.add(u64::from(entry.place.length));
                records.push(Pending {
                    kind: Kind::Chunk,
                    domain,
                    generation: entry.touched,
                    id,
                    payload: chunk.payload.clone(),
                });
            }
        }
        Ok(records)
    }

    fn changes(&self) -> Changes {
        let totals = self.checkpoint.map(|checkpoint| checkpoint.totals);
        Changes::new(totals.unwrap_or_default())
    }

    /// Appends these records after those of drops; where they are.
    fn append_after_drops(&mut self, records: &[Pending]) -> Result<Vec<Place>, StoreError> {
        let mut all = self.drops();
        let drops = all.len();
        all.extend_from_slice(records);
        let mut places = self.append_all(&all)?;
        Ok(places.split_off(drops))
    }

    /// Appends all records, synced, to as many volumes as it takes.
    fn append_all(&mut self, records: &[Pending]) -> Result<Vec<Place>, StoreError> {
        let mut places = Vec::with_capacity(records.len());
        while places.len() < records.len() {
            let appended = self.appender.append(&records[places.len()..]);
            places.extend(appended.map_err(|error| self.append_failed(error))?);
        }
        Ok(places)
    }

    /// Converts the error, and marks the store as failing unless the disk is only full.
    fn append_failed(&self, error: AppendError) -> StoreError {
        let AppendError::Io {
            doing,
            volume,
            source,
        } = error
        else {
            return StoreError::Full;
        };
        tracing::error!(%volume, doing, error = &source as &dyn std::error::Error, "a volume failed");
        self.fail();
        StoreError::Failing
    }

    fn keep(&mut self, changes: &Changes) -> Result<(), StoreError> {
        let volume = self.checkpoint.map(|checkpoint| checkpoint.volume);
        let moved = self.appender.current().map(|current| current.volume) != volume;
        if changes.len() == 0 && !moved {
            return Ok(());
        }
        self.index_changes(changes, moved).map_err(|error| {
            tracing::error!(
                error = &error as &dyn std::error::Error,
                "the chunk index failed"
            );
            self.fail();
            StoreError::Failing
        })
    }
}

/// Records that say that chunks were dropped.
fn drop_records(domain: DedupDomain, ids: &[ChunkId]) -> impl Iterator<Item = Pending> {
    ids.chunks(MAX_TOUCHES).map(move |part| {
        let mut payload = BytesMut::with_capacity(part.len() * 32);
        part.iter().for_each(|id| payload.put(&id.as_bytes()[..]));
        Pending {
            kind: Kind::Drop,
            domain,
            generation: Generation(0),
            id: ChunkId::from_bytes([0; 32]),
            payload: Payload::plain(payload.freeze()),
        }
    })
}
