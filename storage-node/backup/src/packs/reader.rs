use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use tokio::sync::Mutex;

use super::{Catalogue, Place, damage_name, decode, pack_name};
use crate::destination::{Destination, ObjectError};
use crate::format::{Damage, PackId};
use crate::limits::{MAX_PACK_BYTES, PACKS_IN_MEMORY};
use crate::rate::Rate;

/// Reads chunks out of packs. A pack is read whole, checked, and kept for a
/// while: neighbours in a blob are neighbours in a pack.
#[derive(Debug)]
pub(crate) struct PackReader {
    /// Whether it reads ranges instead of whole packs.
    pub(crate) is_selective: bool,
    /// The bytes that it has read by ranges.
    pub(crate) range_bytes: AtomicU64,
    /// The chunks that an incomplete backup lacks.
    pub(crate) lost: BTreeSet<ChunkId>,
    destination: Destination,
    rate: Arc<Rate>,
    catalogue: Catalogue,
    /// Which object names the chunks, for errors.
    named_by: String,
    kept: Mutex<VecDeque<(u32, Bytes)>>,
}

impl PackReader {
    pub(crate) fn new(
        destination: Destination,
        rate: Arc<Rate>,
        catalogue: Catalogue,
        named_by: String,
    ) -> Self {
        Self {
            destination,
            rate,
            catalogue,
            named_by,
            kept: Mutex::default(),
            is_selective: false,
            lost: BTreeSet::new(),
            range_bytes: AtomicU64::new(0),
        }
    }

    /// Where a chunk is. It is an error if it is nowhere, or is longer there.
    pub(crate) fn find(&self, chunk: &ChunkRef) -> Result<Place, ObjectError> {
        let place = self.catalogue.find(&chunk.id);
        let damage = || match self.lost.contains(&chunk.id) {
            true => Damage::Lost(chunk.id),
            false => Damage::NoChunk(chunk.id),
        };
        place
            .filter(|place| place.length <= chunk.length)
            .ok_or_else(|| ObjectError::damaged(&self.named_by, damage()))
    }

    /// A chunk's bytes, verified.
    pub(crate) async fn get(&self, chunk: &ChunkRef) -> Result<Bytes, ObjectError> {
        if self.is_selective {
            return Ok(self.get_ranges(&[*chunk]).await?.remove(0));
        }
        let place = self.find(chunk)?;
        let pack = self.load(place.pack).await?;
        let from = place.offset as usize;
        let to = from + place.length as usize;
        let name = || pack_name(self.catalogue.pack(place.pack));
        if to > pack.len() {
            let damage = Damage::Length {
                expected: to as u64,
                found: pack.len() as u64,
            };
            return Err(ObjectError::damaged(&name(), damage));
        }
        decode(chunk.id, pack.slice(from..to))
            .ok_or_else(|| ObjectError::damaged(&name(), Damage::Chunk(chunk.id)))
    }

    /// Reads and verifies several chunks.
    pub(crate) async fn get_all(&self, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, ObjectError> {
        if self.is_selective {
            return self.get_ranges(chunks).await;
        }
        let mut all = Vec::new();
        for chunk in chunks {
            all.push(self.get(chunk).await?);
        }
        Ok(all)
    }

    /// Like [`Self::get_all`], in the form that a put takes.
    pub(crate) async fn chunks(&self, chunks: &[ChunkRef]) -> Result<Vec<Chunk>, ObjectError> {
        let found = chunks.iter().zip(self.get_all(chunks).await?);
        Ok(found
            .map(|(it, bytes)| Chunk { id: it.id, bytes })
            .collect())
    }

    /// Reads chunks with one request for each run of neighbours.
    async fn get_ranges(&self, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, ObjectError> {
        let places = chunks
            .iter()
            .map(|it| self.find(it))
            .collect::<Result<Vec<_>, _>>()?;
        let mut all = Vec::new();
        for run in places
            .chunk_by(|one, next| one.pack == next.pack && one.offset + one.length == next.offset)
        {
            let (name, start) = (
                pack_name(self.catalogue.pack(run[0].pack)),
                u64::from(run[0].offset),
            );
            let length: u64 = run.iter().map(|it| u64::from(it.length)).sum();
            let mut bytes = self
                .destination
                .get_unverified_range(&name, start..start + length)
                .await?;
            self.range_bytes.fetch_add(length, Ordering::Relaxed);
            self.rate.pass(bytes.len()).await;
            for place in run {
                let (id, piece) = (
                    chunks[all.len()].id,
                    bytes.split_to(bytes.len().min(place.length as usize)),
                );
                let damaged = || ObjectError::damaged(&name, Damage::Chunk(id));
                all.push(decode(id, piece).ok_or_else(damaged)?);
            }
        }
        Ok(all)
    }

    /// One at a time: who waits mostly wants the same.
    async fn load(&self, place: u32) -> Result<Bytes, ObjectError> {
        let mut packs = self.kept.lock().await;
        if let Some(at) = packs.iter().position(|(kept, _)| *kept == place)
            && let Some(kept) = packs.remove(at)
        {
            let bytes = kept.1.clone();
            packs.push_back(kept);
            return Ok(bytes);
        }
        let bytes = read_pack(&self.destination, self.catalogue.pack(place)).await?;
        self.rate.pass(bytes.len()).await;
        while packs.len() >= PACKS_IN_MEMORY {
            packs.pop_front();
        }
        packs.push_back((place, bytes.clone()));
        Ok(bytes)
    }
}

/// All bytes of a pack, checked against its id. One that is damaged is marked, if it can be.
pub(crate) async fn read_pack(
    destination: &Destination,
    pack: PackId,
) -> Result<Bytes, ObjectError> {
    let name = pack_name(pack);
    match destination.get(&name, MAX_PACK_BYTES).await {
        Ok(bytes) if PackId::of(&bytes) == pack => return Ok(bytes),
        // An encrypted pack that was changed fails to decrypt.
        Ok(_)
        | Err(ObjectError::Damaged {
            damage: Damage::Hash,
            ..
        }) => {}
        Err(error) => return Err(error),
    }
    if let Err(error) = destination.put(&damage_name(pack), Bytes::new()).await {
        tracing::warn!(object = name, %error, "cannot mark a pack as damaged: the next backup may reuse it");
    }
    Err(ObjectError::damaged(&name, Damage::Hash))
}
