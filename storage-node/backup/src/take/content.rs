use chunking::{ChunkRef, Manifest};
use storage_node_api::content::GetError;
use storage_node_api::limits::{CHUNK_BATCH, PUT_BATCH_BYTES};
use storage_node_api::order::{Answer, Query};
use storage_node_api::{BlobOwner, DedupDomain, Slot};

use super::{TakeError, Taking};
use crate::limits::MAX_LOST_BLOBS;
use crate::lost::LostBlob;
use crate::order::GroupError;

impl Taking<'_> {
    /// The manifest of a blob that is listed.
    pub(super) async fn manifest(
        &self,
        slot: Slot,
        domain: DedupDomain,
        blob: chunking::BlobId,
    ) -> Result<Manifest, TakeError> {
        let query = Query::Manifest { slot, domain, blob };
        match self.tier.ask(slot, query).await? {
            Answer::Manifest(manifest) => manifest.ok_or(TakeError::NoManifest(blob)),
            _ => Err(GroupError::Unexpected.into()),
        }
    }

    /// Uploads those chunks of a blob that the destination lacks.
    pub(super) async fn content(
        &mut self,
        domain: DedupDomain,
        manifest: &Manifest,
    ) -> Result<(), TakeError> {
        let mut batch: Vec<ChunkRef> = Vec::new();
        let mut bytes = 0;
        for chunk in &manifest.chunks {
            if self.packs.has(&chunk.id) || batch.iter().any(|one| one.id == chunk.id) {
                continue;
            }
            let length = chunk.length as usize;
            if batch.len() == CHUNK_BATCH || bytes + length > PUT_BATCH_BYTES {
                self.fetch(domain, manifest, &batch).await?;
                (bytes, batch) = (0, Vec::new());
            }
            bytes += length;
            batch.push(*chunk);
        }
        self.fetch(domain, manifest, &batch).await
    }

    async fn fetch(
        &mut self,
        domain: DedupDomain,
        manifest: &Manifest,
        batch: &[ChunkRef],
    ) -> Result<(), TakeError> {
        let Some(first) = batch.first() else {
            return Ok(());
        };
        let failed = |source| TakeError::Chunk {
            blob: manifest.blob,
            chunk: first.id,
            source,
        };
        match self.tier.storage.get(domain, batch).await {
            Ok(found) => {
                for (chunk, bytes) in batch.iter().zip(found) {
                    self.packs.add(chunk.id, &bytes).await?;
                }
            }
            // The hold keeps it from being collected, so it is lost.
            Err(GetError::Missing { .. }) if batch.len() == 1 => {
                let blob = self.unreadable.entry((domain, manifest.blob));
                let (_, chunks) = blob.or_insert((manifest.length, Vec::new()));
                if !chunks.contains(first) {
                    chunks.push(*first);
                }
            }
            Err(GetError::Missing { .. }) => {
                for chunk in batch {
                    Box::pin(self.fetch(domain, manifest, &[*chunk])).await?;
                }
            }
            Err(error) => return Err(failed(error)),
        }
        Ok(())
    }

    /// Lists a blob for one of its owners if part of it could not be read.
    pub(super) fn note_if_lost(
        &mut self,
        (slot, domain, blob): (Slot, DedupDomain, chunking::BlobId),
        owner: BlobOwner,
    ) {
        if let Some((length, chunks)) = self.unreadable.get(&(domain, blob))
            && self.lost.len() < MAX_LOST_BLOBS
        {
            self.lost.push(LostBlob {
                slot,
                domain,
                blob,
                owner,
                length: Some(*length),
                chunks: chunks.clone(),
            });
        }
    }
}
