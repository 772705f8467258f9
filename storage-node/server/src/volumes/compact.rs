//! Dropping chunks that nothing refers to, and making volumes go of which enough
//! is dead.
//!
//! The chunks of a volume that are still held are written again at the end of the
//! volumes, synced and indexed like a put; then the volume is removed, since nothing
//! points to it any more. A crash at any point leaves a record twice at most, of which
//! the later one counts.
//!
//! Records of touches and drops are not written again. Only an index that is made anew
//! would read them, which takes a start: from then on every chunk counts as touched, and
//! what comes back although it was dropped goes with the next cycle.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use chunking::{ChunkId, ChunkRef};
use storage_node_api::{DedupDomain, Generation};

use super::collect::{Collect, Moving, Tally};
use super::commit::Work;
use super::error::StoreError;
use super::index::{Entry, Key, Place};
use super::record::{BLOCK, size_of};
use super::store::ChunkStore;
use super::volume::VolumeId;
use crate::pace::Pace;

/// Chunks that one pass has in mind, some 70 bytes each. To find them takes a look at the
/// whole index.
const PASS_CHUNKS: u64 = 1 << 20;
/// Chunks that are written again at a time, and their bytes: few, since who puts chunks waits meanwhile.
const MOVE_CHUNKS: usize = 256;
const MOVE_BYTES: u64 = 4 << 20;

/// What was dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Dropped {
    /// Chunks.
    pub chunks: u64,
    /// Their bytes.
    pub bytes: u64,
}

/// What a pass of compaction did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Compacted {
    /// Volumes removed.
    pub volumes: u64,
    /// Bytes of their files.
    pub freed_bytes: u64,
    /// Bytes of chunks written again.
    pub moved_bytes: u64,
    /// Volumes that were due and stay because of corrupt chunks that may still be repaired, or of
    /// damage that was there before the index: nobody knows what is in it.
    pub damaged: u64,
    /// Volumes that were due and stay because the cold store is away, or there is no room here for what
    /// is live in them.
    pub away: u64,
}

/// What the index says of a volume.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Live {
    /// Chunks that are held there, and the bytes of their records.
    pub(super) chunks: u64,
    pub(super) bytes: u64,
    /// Whether one of them is known to be corrupt and was not put again.
    pub(super) corrupt: bool,
}

/// A volume of which enough is dead.
#[derive(Debug)]
struct Sparse {
    volume: VolumeId,
    bytes: u64,
    /// What is held there, by domain, in order.
    chunks: Vec<(Key, Place)>,
}

impl Sparse {
    fn live_bytes(&self) -> u64 {
        let lengths = self.chunks.iter().map(|(_, place)| place.length as usize);
        lengths.map(size_of).sum()
    }
}

/// What a pass has to do.
#[derive(Debug, Default)]
struct Due {
    volumes: Vec<Sparse>,
    damaged: u64,
    away: u64,
}

/// A volume that is to be rewritten, with the length of its file.
pub(super) type Selected = (Live, VolumeId, u64);

impl ChunkStore {
    /// Drops those of the chunks of a domain that were last touched before a
    /// generation. Look and drop are one step, before or after each put and
    /// presence answer: a chunk that was touched stays. Their bytes become free
    /// when their volumes are compacted. A crash may bring some back.
    pub async fn drop_untouched(
        &self,
        before: Generation,
        domain: DedupDomain,
        chunks: Vec<ChunkId>,
    ) -> Result<Dropped, StoreError> {
        let done = Arc::new(Tally::default());
        let drop = Collect::Drop {
            before,
            chunks,
            done: Arc::clone(&done),
        };
        self.submit(domain, Work::Collect(drop), None).await?;
        Ok(Dropped {
            chunks: done.chunks.load(Ordering::Relaxed),
            bytes: done.bytes.load(Ordering::Relaxed),
        })
    }

    /// One pass: writes again what is live in the volumes of which so many percent
    /// are dead, the emptiest first, and removes each as soon as nothing points to it: so it
    /// takes no more room than one volume, whatever it frees. The last volume is never among
    /// them. Nothing that is held is ever not held, and a crash loses nothing; the next pass
    /// goes on.
    pub async fn compact(&self, dead_percent: u8, pace: Pace) -> Result<Compacted, StoreError> {
        let store = self.clone();
        let find = move || store.find_sparse(dead_percent);
        let due = self.blocking("look for sparse volumes", find).await??;
        self.rewrite_due(due, pace).await
    }

    /// One pass over these volumes, which may leave some of them to the next.
    pub(super) async fn rewrite(
        &self,
        volumes: Vec<Selected>,
        pace: Pace,
    ) -> Result<Compacted, StoreError> {
        let store = self.clone();
        let plan = move || store.plan_pass(volumes);
        let due = Due {
            volumes: self.blocking("list the chunks of volumes", plan).await??,
            ..Due::default()
        };
        self.rewrite_due(due, pace).await
    }

    async fn rewrite_due(&self, due: Due, pace: Pace) -> Result<Compacted, StoreError> {
        let mut compacted = Compacted {
            damaged: due.damaged,
            away: due.away,
            ..Compacted::default()
        };
        for sparse in due.volumes {
            // Of a volume that is away only the object's space comes back.
            let is_away = self.cold().is_some_and(|cold| cold.is_away(sparse.volume));
            if is_away && !self.has_room(sparse.live_bytes()).await? {
                compacted.away += 1;
                continue;
            }
            let done = Arc::new(Tally::default());
            let moved = self.move_out(&sparse.chunks, pace, &done).await;
            compacted.moved_bytes += done.bytes.load(Ordering::Relaxed);
            let bytes = sparse.bytes;
            let is_gone = match moved {
                Ok(true) => {
                    let store = self.clone();
                    let remove = move || store.remove(&sparse);
                    self.blocking("remove a volume", remove).await??
                }
                Ok(false) => false,
                // It waits for the cold store; the others need not.
                Err(StoreError::Away { .. }) => {
                    compacted.away += 1;
                    continue;
                }
                Err(error) => return Err(error),
            };
            if is_gone {
                compacted.volumes += 1;
                compacted.freed_bytes += bytes;
            } else {
                compacted.damaged += 1;
            }
        }
        Ok(compacted)
    }

    /// Seals the open volume if at least `dead_percent` and `dead_bytes` of it are dead, so that
    /// [`compact`](Self::compact) can remove it. On a quiet node it might not fill up for years.
    pub async fn seal_if_sparse(
        &self,
        dead_percent: u8,
        dead_bytes: u64,
    ) -> Result<(), StoreError> {
        let store = self.clone();
        let find = move || -> Result<Option<VolumeId>, StoreError> {
            let open = store.index().checkpoint()?;
            let Some(open) = open.filter(|open| open.offset > dead_bytes) else {
                return Ok(None);
            };
            let live = store.live()?.get(&open.volume).map_or(0, |live| live.bytes);
            let dead = open.offset.saturating_sub(live);
            let is_sparse =
                dead >= dead_bytes && dead * 100 >= open.offset * u64::from(dead_percent);
            Ok(is_sparse.then_some(open.volume))
        };
        if let Some(volume) = self.blocking("measure the open volume", find).await?? {
            let seal = Work::Collect(Collect::Seal(volume));
            self.submit(DedupDomain(0), seal, None).await?;
        }
        Ok(())
    }

    /// Whether so many more bytes leave twice the reserve free. With less, volumes go to the cold store.
    pub(super) async fn has_room(&self, bytes: u64) -> Result<bool, StoreError> {
        let store = self.clone();
        let look = move || store.scrubbed().files.available_bytes().unwrap_or(0);
        let available = self.blocking("look for free space", look).await?;
        Ok(available >= bytes + 2 * self.reserve_bytes())
    }

    fn find_sparse(&self, dead_percent: u8) -> Result<Due, StoreError> {
        let parts = self.scrubbed();
        let mut due = Due::default();
        // Read first: whatever lies before it is in the index, and nothing is added there.
        let Some(checkpoint) = parts.index.checkpoint()? else {
            return Ok(due);
        };
        let live = self.live()?;
        let names = parts.files.list("");
        let names = names.map_err(|error| failing("list", &error))?;
        let known = self.stats().map_err(|error| failing("look at", &error))?;
        let damaged = |id: VolumeId| {
            let mut known = known.damage.iter();
            known.any(|damage| damage.volume == id && !damage.indexed)
        };
        let volumes = names.iter().filter_map(|name| VolumeId::of_file(name));
        let mut sparse = Vec::new();
        for id in volumes.filter(|id| *id < checkpoint.volume) {
            let file = parts.files.open(&id.file_name());
            let length = file.and_then(|file| file.len());
            let bytes = length.map_err(|error| failing("look at", &error))?;
            let live = live.get(&id).copied().unwrap_or_default();
            let dead = bytes.saturating_sub(BLOCK).saturating_sub(live.bytes);
            if dead.saturating_mul(100) < bytes.saturating_mul(u64::from(dead_percent)) {
                continue;
            }
            // Volumes that cannot go now keep none of the others waiting.
            if live.corrupt || damaged(id) {
                due.damaged += 1;
            } else if parts.is_out_of_reach(id) {
                due.away += 1;
            } else {
                sparse.push((live, id, bytes));
            }
        }
        due.volumes = self.plan_pass(sparse)?;
        Ok(due)
    }

    /// Lists the chunks of as many volumes as one pass takes, the emptiest first.
    fn plan_pass(&self, mut sparse: Vec<Selected>) -> Result<Vec<Sparse>, StoreError> {
        sparse.sort_unstable_by_key(|(live, id, _)| (live.bytes, *id));
        let mut chunks = 0;
        let fits = sparse.iter().take_while(|(live, _, _)| {
            chunks += live.chunks;
            chunks <= PASS_CHUNKS
        });
        sparse.truncate(fits.count().max(1));
        let mut held = self.held_in(sparse.iter().map(|(_, id, _)| *id))?;
        let volumes = sparse.into_iter().map(|(_, volume, bytes)| Sparse {
            volume,
            bytes,
            chunks: held.remove(&volume).unwrap_or_default(),
        });
        Ok(volumes.collect())
    }

    /// What the index says of each volume that it points to.
    pub(super) fn live(&self) -> Result<BTreeMap<VolumeId, Live>, StoreError> {
        let mut volumes: BTreeMap<VolumeId, Live> = BTreeMap::new();
        self.each_entry(&mut |_, entry| {
            let live = volumes.entry(entry.place.volume).or_default();
            live.chunks += 1;
            live.bytes += size_of(entry.place.length as usize);
            live.corrupt |= !entry.is_intact();
        })?;
        Ok(volumes)
    }

    /// The chunks that are held in some volumes.
    fn held_in(
        &self,
        volumes: impl Iterator<Item = VolumeId>,
    ) -> Result<BTreeMap<VolumeId, Vec<(Key, Place)>>, StoreError> {
        let mut held: BTreeMap<_, _> = volumes.map(|volume| (volume, Vec::new())).collect();
        self.each_entry(&mut |key, entry| {
            if let Some(chunks) = held.get_mut(&entry.place.volume) {
                chunks.push((key, entry.place));
            }
        })?;
        for chunks in held.values_mut() {
            chunks.sort_unstable_by_key(|(key, place)| (key.domain, place.offset));
        }
        Ok(held)
    }

    fn each_entry(&self, visit: &mut dyn FnMut(Key, Entry)) -> Result<(), StoreError> {
        let mut after = None;
        loop {
            let page = self.index().page(after.as_ref())?;
            let Some((last, _)) = page.last() else {
                return Ok(());
            };
            after = Some(*last);
            page.into_iter().for_each(|(key, entry)| visit(key, entry));
        }
    }

    /// Writes chunks of a volume again; whether all were whole.
    async fn move_out(
        &self,
        mut rest: &[(Key, Place)],
        pace: Pace,
        done: &Arc<Tally>,
    ) -> Result<bool, StoreError> {
        while !rest.is_empty() {
            let (batch, others) = rest.split_at(batch_length(rest));
            rest = others;
            let began = self.clock().monotonic();
            let before = done.bytes.load(Ordering::Relaxed);
            if !self.move_batch(batch, done).await? {
                return Ok(false);
            }
            let moved = done.bytes.load(Ordering::Relaxed) - before;
            pace.rest(self.clock(), moved, began).await;
        }
        Ok(true)
    }

    /// Writes again those chunks, all of one domain, that are still where they were, each checked
    /// against its id.
    async fn move_batch(
        &self,
        batch: &[(Key, Place)],
        done: &Arc<Tally>,
    ) -> Result<bool, StoreError> {
        let Some((Key { domain, .. }, _)) = batch.first() else {
            return Ok(true);
        };
        let (mut live, mut refs) = (Vec::new(), Vec::new());
        for (key, place) in batch {
            let entry = self.index().get(key)?;
            if let Some(entry) = entry.filter(|entry| entry.place == *place) {
                if !entry.is_intact() {
                    return Ok(false);
                }
                live.push((key, place));
                refs.push(ChunkRef {
                    id: key.id,
                    length: place.plain_length,
                });
            }
        }
        if live.is_empty() {
            return Ok(true);
        }
        let found = self.get(*domain, &refs).await?;
        let mut whole = true;
        let mut chunks = Vec::new();
        for ((key, place), bytes) in live.into_iter().zip(found) {
            match bytes {
                Some(bytes) => chunks.push((key.id, *place, bytes)),
                // Dropped meanwhile, or corrupt: only in the first case may the volume go.
                None => whole &= self.index().get(key)?.is_none(),
            }
        }
        let (mut for_plain, mut for_compressed) = (self.encoder(), self.recompressor());
        let encode = move |(id, place, bytes): (_, Place, _)| Moving {
            id,
            place,
            payload: match place.length == place.plain_length {
                true => for_plain.encode(bytes),
                false => for_compressed.encode(bytes),
            },
        };
        let encode_all = move || chunks.into_iter().map(encode).collect();
        let work = Collect::Move {
            chunks: self.blocking("compress chunks", encode_all).await?,
            done: Arc::clone(done),
        };
        self.submit(*domain, Work::Collect(work), None).await?;
        Ok(whole)
    }

    /// Removes a volume, unless something still points to it.
    fn remove(&self, sparse: &Sparse) -> Result<bool, StoreError> {
        let parts = self.scrubbed();
        for (key, _) in &sparse.chunks {
            let entry = parts.index.get(key)?;
            if entry.is_some_and(|entry| entry.place.volume == sparse.volume) {
                return Ok(false);
            }
        }
        // Otherwise a power failure could bring back entries that point there.
        parts.index.sync()?;
        match parts.files.remove(&sparse.volume.file_name()) {
            // The cold tier may have found that its object is lost.
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(failing("remove", &error));
            }
            _ => {}
        }
        self.forget(sparse.volume)?;
        self.metrics().removed_volumes.inc();
        let synced = parts.files.sync_dir("");
        synced.map_err(|error| failing("sync the directory of", &error))?;
        Ok(true)
    }
}

/// How many of the chunks, all of one domain, are written again at a time.
fn batch_length(chunks: &[(Key, Place)]) -> usize {
    let domain = chunks.first().map(|(key, _)| key.domain);
    let mut bytes = 0;
    let fits = chunks.iter().take(MOVE_CHUNKS).take_while(|(key, place)| {
        bytes += u64::from(place.plain_length);
        Some(key.domain) == domain && bytes <= MOVE_BYTES
    });
    fits.count().max(1)
}

pub(super) fn failing(
    doing: &'static str,
    error: &(dyn std::error::Error + 'static),
) -> StoreError {
    tracing::error!(doing, error, "a volume cannot be compacted");
    StoreError::Failing
}
