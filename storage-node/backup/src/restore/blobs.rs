use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use chunking::{BlobId, Chunk, ChunkId, ChunkRef, Manifest};
use futures_util::StreamExt;
use futures_util::future::{Either, select};
use futures_util::stream::FuturesUnordered;
use storage_node_api::blob::StoredBlob;
use storage_node_api::content::Certificate;
use storage_node_api::content::batches;
use storage_node_api::limits::PUT_BATCH_BYTES;
use storage_node_api::order::{Answer, Command, Query, Refusal};
use storage_node_api::{BlobOwner, DedupDomain, OwnerId, Retry, Slot, UploadId};

use super::{RestoreError, Restoring};
use crate::format::GroupsRecord;
use crate::limits::{ATTEMPTS, BLOBS_AT_A_TIME};
use crate::order::GroupError;
use crate::packs::PackReader;
use crate::records::Records;

/// After so many blobs it is said how far it is.
const REPORTED: u64 = 1000;

/// What comes next, while the blobs that are on the way go on: reading it may wait for the pack that one of
/// them is reading.
async fn beside<T>(
    next: impl Future<Output = T>,
    on_the_way: &mut FuturesUnordered<impl Future<Output = Result<(), RestoreError>>>,
) -> Result<T, RestoreError> {
    let mut next = pin!(next);
    while !on_the_way.is_empty() {
        match select(next.as_mut(), on_the_way.next()).await {
            Either::Left((next, _)) => return Ok(next),
            Either::Right((put, _)) => put.transpose()?,
        };
    }
    Ok(next.await)
}

impl Restoring<'_> {
    /// Brings back all blobs, [`BLOBS_AT_A_TIME`] at a time: what names them comes after all of
    /// them.
    pub(super) async fn blobs(&self, records: &mut Records) -> Result<(), RestoreError> {
        let packs = Arc::clone(&records.packs);
        let mut on_the_way = FuturesUnordered::new();
        let (mut done, mut bytes) = (0_u64, 0_u64);
        while let Some(record) = beside(records.next_of_groups(), &mut on_the_way).await?? {
            let GroupsRecord::Blob {
                slot,
                domain,
                manifest,
            } = record
            else {
                continue;
            };
            if on_the_way.len() >= BLOBS_AT_A_TIME
                && let Some(put) = on_the_way.next().await
            {
                put?;
            }
            (done, bytes) = (done + 1, bytes + manifest.length);
            if done.is_multiple_of(REPORTED) {
                let all = records.manifest.totals.blobs;
                self.progress
                    .say(&format!("{done} of {all} blobs, {} MiB", bytes >> 20));
            }
            let packs = &packs;
            on_the_way.push(async move { self.blob((slot, domain), &manifest, packs).await });
        }
        while let Some(put) = on_the_way.next().await {
            put?;
        }
        Ok(())
    }

    /// A blob, owned by the restore or by whom it says.
    async fn blob(
        &self,
        (slot, domain): (Slot, DedupDomain),
        manifest: &Manifest,
        packs: &PackReader,
    ) -> Result<(), RestoreError> {
        if self.is_there(slot, domain, manifest.blob).await? {
            return Ok(());
        }
        self.put_retrying((slot, domain), manifest, packs).await
    }

    /// Stores a blob under the restore's own owner, and repeats that after a failure that may pass.
    pub(super) async fn put_retrying(
        &self,
        (slot, domain): (Slot, DedupDomain),
        manifest: &Manifest,
        packs: &PackReader,
    ) -> Result<(), RestoreError> {
        let mut attempt = 1;
        loop {
            let error = match self.put((slot, domain), manifest, packs).await {
                Ok(()) => return Ok(()),
                Err(error) => error,
            };
            let may_pass = match &error {
                RestoreError::Group(GroupError::Refused(refusal)) => matches!(
                    refusal,
                    Refusal::SessionExpired
                        | Refusal::NotDurable { .. }
                        | Refusal::NotStaged { .. }
                ),
                RestoreError::Put { source, .. } => source.retry() != Retry::Never,
                _ => false,
            };
            if !may_pass || attempt == ATTEMPTS {
                return Err(error);
            }
            attempt += 1;
        }
    }

    async fn is_there(
        &self,
        slot: Slot,
        domain: DedupDomain,
        blob: BlobId,
    ) -> Result<bool, RestoreError> {
        let query = Query::Manifest { slot, domain, blob };
        match self.tier.ask(slot, query).await? {
            Answer::Manifest(manifest) => Ok(manifest.is_some()),
            _ => Err(GroupError::Unexpected.into()),
        }
    }

    async fn put(
        &self,
        (slot, domain): (Slot, DedupDomain),
        manifest: &Manifest,
        packs: &PackReader,
    ) -> Result<(), RestoreError> {
        let certificate = self.chunks(domain, manifest, packs).await?;
        let upload = UploadId::random(&*self.tier.runtime.random);
        let (blob, parts) = StoredBlob::staged(manifest.clone(), certificate, upload, 0);
        for part in parts {
            self.tier.commit(slot, part).await?;
        }
        self.own(slot, blob, domain, self.owner_in(domain)).await
    }

    async fn own(
        &self,
        slot: Slot,
        blob: StoredBlob,
        domain: DedupDomain,
        owner: OwnerId,
    ) -> Result<(), RestoreError> {
        let owner = BlobOwner::Named(owner);
        let command = Command::PutBlob {
            slot,
            blob,
            owner,
            domain,
        };
        Ok(self.tier.commit(slot, command).await?)
    }

    /// One more owner of a blob that is there.
    pub(super) async fn owner(
        &self,
        owned: &storage_node_api::backup::OwnedBlob,
    ) -> Result<(), RestoreError> {
        let query = Query::Manifest {
            slot: owned.slot,
            domain: owned.domain,
            blob: owned.blob,
        };
        let manifest = match self.tier.ask(owned.slot, query).await? {
            Answer::Manifest(Some(manifest)) => manifest,
            _ => return Err(GroupError::Unexpected.into()),
        };
        // Of a blob that is there, nothing but its id and length is looked at.
        let blob = StoredBlob {
            id: manifest.blob,
            length: manifest.length,
            profile: manifest.profile,
            chunks: storage_node_api::blob::Chunks::Inline(Vec::new()),
            certificate: Certificate::default(),
        };
        self.own(owned.slot, blob, owned.domain, owned.owner).await
    }

    /// Puts a blob's chunks at the current generation.
    ///
    /// A whole restore keeps a blob with lost chunks, so that it is listed and can be repaired. Each of them gets the
    /// receipts of a placeholder.
    async fn chunks(
        &self,
        domain: DedupDomain,
        manifest: &Manifest,
        packs: &PackReader,
    ) -> Result<Certificate, RestoreError> {
        let session = self.tier.storage.begin(domain).await?;
        let mut certificate = Certificate::default();
        let is_lost = |chunk: &ChunkRef| !packs.is_selective && packs.lost.contains(&chunk.id);
        let runs = manifest.chunks.chunk_by(|a, b| is_lost(a) == is_lost(b));
        for batch in runs.flat_map(|run| batches(run, PUT_BATCH_BYTES)) {
            let chunks = match batch.iter().any(is_lost) {
                true => {
                    let bytes = Bytes::from_static(b"lost");
                    let id = ChunkId::of(&bytes);
                    vec![Chunk { id, bytes }; batch.len()]
                }
                false => packs.chunks(batch).await?,
            };
            let held = self.tier.storage.put(&session, chunks).await;
            for held in held.map_err(|source| RestoreError::Put {
                blob: manifest.blob,
                source,
            })? {
                certificate.push(&held);
            }
        }
        Ok(certificate)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::stream::FuturesUnordered;
    use futures_util::{StreamExt, poll};
    use tokio::sync::Mutex;

    use super::beside;

    #[tokio::test]
    async fn a_record_may_wait_for_what_a_blob_holds() {
        let pack = Mutex::new(());
        let mut on_the_way = FuturesUnordered::new();
        on_the_way.push(async {
            let _reads = pack.lock().await;
            tokio::time::sleep(Duration::from_millis(1)).await;
            Ok(())
        });
        assert!(poll!(on_the_way.next()).is_pending(), "it has the pack");
        let record = async { drop(pack.lock().await) };
        let record = beside(record, &mut on_the_way);
        let read = tokio::time::timeout(Duration::from_secs(9), record).await;
        read.unwrap().unwrap();
    }
}
