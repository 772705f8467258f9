//! Rewriting every volume that holds a dead record.
//!
//! The index knows only live chunks, and a volume's length includes padding. Its chunk records are therefore counted, once in
//! its life, and it is clean while the index points to as many.

use std::collections::BTreeSet;
use std::io;
use std::ops::ControlFlow;

use chunking::ChunkId;
use storage_node_api::DedupDomain;

use super::collect::Collect;
use super::commit::Work;
use super::compact::{Selected, failing};
use super::error::StoreError;
use super::index::Key;
use super::record::{BLOCK, Kind};
use super::recover;
use super::scan::{Found, Scan, ScanError};
use super::store::ChunkStore;
use super::volume::VolumeId;
use crate::pace::Pace;

/// The bytes of a volume that are read between two pauses.
const STEP_BYTES: u64 = 16 << 20;

/// The count of a damaged volume, which no index matches.
const UNKNOWN: u64 = u64::MAX;

/// The volumes that an erasure has yet to verify or remove.
#[derive(Debug)]
pub struct Remaining {
    volumes: BTreeSet<VolumeId>,
    last: VolumeId,
}

/// The reason why a scan ends early.
enum Stop {
    At(u64),
    Damage,
}

impl ChunkStore {
    /// Returns those of the chunks that the index has, intact or corrupt. It touches none.
    pub async fn indexed(
        &self,
        domain: DedupDomain,
        chunks: Vec<ChunkId>,
    ) -> Result<Vec<ChunkId>, StoreError> {
        let index = self.index().clone();
        let look_up = move || -> Result<Vec<ChunkId>, StoreError> {
            let mut found = Vec::new();
            for id in chunks {
                found.extend(index.get(&Key { domain, id })?.map(|_| id));
            }
            Ok(found)
        };
        self.blocking("look up chunks", look_up).await?
    }

    /// Seals the open volume, and returns all volumes that may hold a record that is dead now.
    pub async fn begin_erasure(&self) -> Result<Remaining, StoreError> {
        let store = self.clone();
        let read = move || store.index().checkpoint();
        let checkpoint = self.blocking("find the open volume", read).await??;
        let last = match checkpoint {
            None => VolumeId(0),
            Some(open) if open.offset <= BLOCK => VolumeId(open.volume.0.saturating_sub(1)),
            Some(open) => {
                let seal = Work::Collect(Collect::Seal(open.volume));
                self.submit(DedupDomain(0), seal, None).await?;
                open.volume
            }
        };
        let store = self.clone();
        let list = move || store.scrubbed().files.list("");
        let names = self.blocking("list volumes", list).await?;
        let names = names.map_err(|error| failing("list", &error))?;
        let volumes = names.iter().filter_map(|name| VolumeId::of_file(name));
        let volumes = volumes.filter(|volume| *volume <= last).collect();
        Ok(Remaining { volumes, last })
    }

    /// Rewrites the remaining volumes that hold dead records. It must not run beside [`compact`](Self::compact).
    ///
    /// Returns `false` while one has to wait: for room, for the cold store, or for the repair of a live chunk.
    pub async fn erase(&self, remaining: &mut Remaining, pace: Pace) -> Result<bool, StoreError> {
        for volume in &remaining.volumes {
            self.count_records(*volume, pace).await?;
        }
        loop {
            let (store, volumes) = (self.clone(), remaining.volumes.clone());
            let select = move || store.select_unclean(volumes);
            let (unclean, selected) = self.blocking("compare volumes", select).await??;
            remaining.volumes = unclean;
            if selected.is_empty() || self.rewrite(selected, pace).await?.volumes == 0 {
                break;
            }
        }
        let cold = self.cold();
        Ok(
            remaining.volumes.is_empty()
                && cold.is_none_or(|cold| cold.has_deleted(remaining.last)),
        )
    }

    /// Returns those of the volumes that may hold dead records, and those among them that can be rewritten now.
    fn select_unclean(
        &self,
        volumes: BTreeSet<VolumeId>,
    ) -> Result<(BTreeSet<VolumeId>, Vec<Selected>), StoreError> {
        let (parts, live) = (self.scrubbed(), self.live()?);
        let stats = self.stats().map_err(|error| failing("look at", &error))?;
        let room = (stats.available_bytes).saturating_sub(self.reserve_bytes() / 2);
        let (mut unclean, mut selected) = (BTreeSet::new(), Vec::new());
        for volume in volumes {
            let Some(bytes) = self.length(volume)? else {
                continue;
            };
            let live = live.get(&volume).copied().unwrap_or_default();
            if parts.index.chunk_records(volume)? == Some(live.chunks) {
                continue;
            }
            unclean.insert(volume);
            if live.corrupt {
                tracing::warn!(%volume, "an erasure waits until the corrupt chunks of a volume are repaired or deleted");
            } else if live.bytes > room {
                tracing::warn!(%volume, bytes = live.bytes, "an erasure waits for disk space");
            } else if !parts.is_out_of_reach(volume) {
                selected.push((live, volume, bytes));
            }
        }
        Ok((unclean, selected))
    }

    /// Returns `None` if the volume has been removed.
    fn length(&self, volume: VolumeId) -> Result<Option<u64>, StoreError> {
        let file = self.scrubbed().files.open(&volume.file_name());
        match file.and_then(|file| file.len()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            length => length.map(Some).map_err(|error| failing("look at", &error)),
        }
    }

    /// Stores the number of chunk records of a volume that has none yet. One that cannot be read gets none, and is rewritten.
    async fn count_records(&self, volume: VolumeId, pace: Pace) -> Result<(), StoreError> {
        let (mut from, mut count) = (BLOCK, 0);
        loop {
            let (store, began) = (self.clone(), self.clock().monotonic());
            let step = move || store.count_step(volume, from, count);
            match self
                .blocking("count the records of a volume", step)
                .await??
            {
                ControlFlow::Continue(next) => (from, count) = next,
                ControlFlow::Break(0) => return Ok(()),
                ControlFlow::Break(bytes) => {
                    pace.rest(self.clock(), bytes, began).await;
                    return Ok(());
                }
            }
            pace.rest(self.clock(), STEP_BYTES, began).await;
        }
    }

    /// Continues with the next offset and the count so far, or ends with the number of bytes that it has read.
    fn count_step(
        &self,
        volume: VolumeId,
        from: u64,
        mut count: u64,
    ) -> Result<ControlFlow<u64, (u64, u64)>, StoreError> {
        let parts = self.scrubbed();
        if parts.index.chunk_records(volume)?.is_some() || parts.is_out_of_reach(volume) {
            return Ok(ControlFlow::Break(0));
        }
        let Ok((file, Some(header))) = recover::open(parts.files, parts.identity, volume) else {
            return Ok(ControlFlow::Break(0));
        };
        let scan = Scan {
            file: &*file,
            salt: Some(header.salt),
            from,
            synced: from,
            last: false,
        };
        let scanned = scan.run(&mut |found| match found {
            Found::Record { offset, .. } if offset >= from + STEP_BYTES => Err(Stop::At(offset)),
            Found::Record { header, .. } | Found::Corrupt { header, .. } => {
                count += u64::from(header.kind == Kind::Chunk);
                Ok(())
            }
            Found::Damage { .. } => Err(Stop::Damage),
        });
        let (count, bytes) = match scanned {
            Ok(end) => (count, end.offset.saturating_sub(from)),
            Err(ScanError::Visit(Stop::At(next))) => {
                return Ok(ControlFlow::Continue((next, count)));
            }
            Err(ScanError::Visit(Stop::Damage)) => (UNKNOWN, STEP_BYTES),
            Err(ScanError::Read(_) | ScanError::Newer(_)) => return Ok(ControlFlow::Break(0)),
        };
        parts.index.set_chunk_records(volume, Some(count))?;
        Ok(ControlFlow::Break(bytes))
    }
}
