use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use chunking::{ChunkId, ChunkRef};
use storage_node_api::DedupDomain;
use tokio::sync::Notify;

use super::commit::Work;
use super::error::StoreError;
use super::index::{Index, Key};
use super::store::ChunkStore;

/// Most corrupt chunks that are remembered outside the index at a time; the
/// index knows the others.
const MAX_REMEMBERED: usize = 4096;

/// A chunk that is known to be corrupt: it is not served and not said to be
/// held. Its bytes stay until its volume goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Quarantined {
    /// In which domain.
    pub domain: DedupDomain,
    /// Which chunk.
    pub id: ChunkId,
    /// Its bytes.
    pub length: u32,
}

impl Quarantined {
    /// The chunk of a domain.
    pub fn of(domain: DedupDomain, chunk: &ChunkRef) -> Self {
        Self {
            domain,
            id: chunk.id,
            length: chunk.length,
        }
    }

    /// The chunk.
    pub fn chunk(&self) -> ChunkRef {
        ChunkRef {
            id: self.id,
            length: self.length,
        }
    }
}

impl ChunkStore {
    /// Looks again at a chunk that is known to be corrupt, and holds it again if its record is whole
    /// after all, which it says: a disk that was away for a moment has lost nothing.
    pub async fn look_again(&self, chunk: &Quarantined) -> Result<bool, StoreError> {
        let key = Key {
            domain: chunk.domain,
            id: chunk.id,
        };
        let reader = self.reader().clone();
        let look = move || reader.look_again(&key);
        let whole = self.blocking("look at a corrupt chunk again", look);
        let Some(place) = whole.await?? else {
            return Ok(false);
        };
        let chunk = chunk.id;
        let work = Work::Whole { chunk, place };
        self.submit(key.domain, work, None).await?;
        tracing::info!(chunk.id = %chunk, "a chunk that failed to read is intact on a second read");
        Ok(true)
    }
}

/// The corrupt chunks that wait to be replaced. The index is the truth; this
/// spares going through all of it.
#[derive(Debug)]
pub(super) struct Quarantine {
    remembered: Mutex<Remembered>,
    grown: Notify,
    by_reads: AtomicU64,
}

#[derive(Debug, Default)]
struct Remembered {
    chunks: BTreeMap<Key, u32>,
    /// Whether the index may know of more.
    more: bool,
    /// Up to where it was asked for them; nothing at its beginning.
    asked: Option<Key>,
}

impl Quarantine {
    /// Nothing is remembered yet of so many.
    pub(super) fn of(corrupt: u64) -> Self {
        let remembered = Remembered {
            chunks: BTreeMap::new(),
            more: corrupt > 0,
            asked: None,
        };
        Self {
            remembered: Mutex::new(remembered),
            grown: Notify::new(),
            by_reads: AtomicU64::new(0),
        }
    }

    pub(super) fn add(&self, key: Key, length: u32, by_read: bool) {
        self.by_reads
            .fetch_add(u64::from(by_read), Ordering::Relaxed);
        let mut remembered = self.lock();
        if remembered.chunks.len() < MAX_REMEMBERED {
            remembered.chunks.insert(key, length);
        } else {
            remembered.more = true;
        }
        drop(remembered);
        self.grown.notify_one();
    }

    pub(super) fn found_by_reads(&self) -> u64 {
        self.by_reads.load(Ordering::Relaxed)
    }

    /// Waits until something was added since the last wait.
    pub(super) async fn grows(&self) {
        self.grown.notified().await;
    }

    /// Those that are still corrupt, at most a few thousand; the next call has others if there are
    /// more. Blocks on the index.
    pub(super) fn list(&self, index: &Index) -> Result<Vec<Quarantined>, StoreError> {
        let (chunks, after) = {
            let mut remembered = self.lock();
            let after = remembered.more.then_some(remembered.asked);
            if after.is_some() {
                // The index has them too, and is asked for all in turn.
                (std::mem::take(&mut remembered.chunks), after)
            } else {
                (remembered.chunks.clone(), None)
            }
        };
        let mut corrupt = BTreeSet::new();
        for (key, length) in chunks {
            let entry = index.get(&key)?;
            if entry.is_some_and(|entry| !entry.is_intact()) {
                corrupt.insert(quarantined(&key, length));
            } else {
                self.lock().chunks.remove(&key);
            }
        }
        if let Some(after) = after {
            self.find(index, after, &mut corrupt)?;
        }
        Ok(corrupt.into_iter().collect())
    }

    /// Goes through the index for the next ones after a key, and on from the beginning.
    fn find(
        &self,
        index: &Index,
        mut after: Option<Key>,
        corrupt: &mut BTreeSet<Quarantined>,
    ) -> Result<(), StoreError> {
        let mut found = BTreeMap::new();
        let mut cursor = after;
        while found.len() < MAX_REMEMBERED {
            let page = index.page(cursor.as_ref())?;
            cursor = page.last().map(|(last, _)| *last);
            if cursor.is_none() {
                if after.take().is_none() {
                    break;
                }
                continue;
            }
            let lost = page.iter().filter(|(_, entry)| !entry.is_intact());
            found.extend(lost.map(|(key, entry)| (*key, entry.place.plain_length)));
        }
        corrupt.extend(found.iter().map(|(key, length)| quarantined(key, *length)));
        let mut remembered = self.lock();
        // All of them are remembered if this has come from the beginning to the end.
        remembered.more = after.is_some() || cursor.is_some();
        remembered.asked = cursor;
        remembered.chunks.extend(found);
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Remembered> {
        self.remembered
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

fn quarantined(key: &Key, length: u32) -> Quarantined {
    Quarantined {
        domain: key.domain,
        id: key.id,
        length,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use chunking::ChunkId;
    use kv::Memory;
    use storage_node_api::{ClusterId, DedupDomain, Generation, NodeId};

    use super::{MAX_REMEMBERED, Quarantine};
    use crate::volumes::INDEX_FAMILY;
    use crate::volumes::index::{Changes, Checkpoint, Index, Key, Place, Totals};
    use crate::volumes::volume::{Identity, VolumeId};

    /// Marks chunks of these numbers as corrupt, or as stored.
    fn change(index: &Index, numbers: impl Iterator<Item = usize>, corrupt: bool) {
        let mut changes = Changes::new(Totals::default());
        let volume = VolumeId(1);
        for number in numbers {
            let key = Key {
                domain: DedupDomain(1),
                id: ChunkId::of(&number.to_le_bytes()),
            };
            let place = Place {
                volume,
                offset: number as u64 * 4096,
                length: 8,
                plain_length: 8,
            };
            if corrupt {
                changes.corrupted(index, key, place, Generation(1)).unwrap();
            } else {
                changes.stored(index, key, place, Generation(1)).unwrap();
            }
        }
        let checkpoint = Checkpoint {
            identity: Identity {
                cluster: ClusterId([1; 16]),
                node: NodeId(1),
            },
            volume,
            offset: 4096,
            totals: changes.totals(),
            salt: 0,
        };
        index.write(&changes, &checkpoint).unwrap();
    }

    #[test]
    fn more_than_are_remembered_come_in_turn_though_some_stay_corrupt() {
        let index = Index::new(Arc::new(Memory::new(&[INDEX_FAMILY])));
        let count = 3 * MAX_REMEMBERED;
        change(&index, 0..count, true);
        let quarantine = Quarantine::of(count as u64);
        let beyond_repair = ChunkId::of(&0_usize.to_le_bytes());
        let (mut seen, mut rounds) = (0, 0);
        while seen < count - 1 {
            let listed = quarantine.list(&index).unwrap();
            let ids: BTreeSet<ChunkId> = listed.iter().map(|chunk| chunk.id).collect();
            let numbers = 1..count;
            let is_listed = |number: &usize| ids.contains(&ChunkId::of(&number.to_le_bytes()));
            let numbers: Vec<usize> = numbers.filter(is_listed).collect();
            rounds += 1;
            assert!(rounds < 10, "{seen} after as many rounds");
            seen += numbers.len();
            change(&index, numbers.into_iter(), false);
        }
        for _ in 0..3 {
            let left = quarantine.list(&index).unwrap();
            assert_eq!(left.len(), 1);
            assert_eq!(left[0].id, beyond_repair);
        }
    }
}
