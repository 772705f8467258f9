//! A client that stores, reads and removes blobs as a frontend does.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chunking::{BlobId, ChunkId, DigestSet, Manifest, Profile};
use storage_node_api::blob::{Chunks, Download, StoredBlob, Upload};
use storage_node_api::content::{Lease, Session};
use storage_node_api::order::{Answer, Command, Query, Refusal, Reply, Request};
use storage_node_api::{
    BlobOwner, Content, DedupDomain, OwnerId, ReadPoint, RequestId, Slot, Storage, UploadId,
};

use crate::world::World;

pub(super) const DOMAIN: DedupDomain = DedupDomain(7);
const SLOT: Slot = Slot(3);

/// Bytes that no other seed gives.
pub(super) fn content(seed: u64, length: usize) -> Bytes {
    let mut bytes = vec![0; length];
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    for word in bytes.chunks_mut(8) {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        let length = word.len();
        word.copy_from_slice(&state.to_le_bytes()[..length]);
    }
    bytes.into()
}

pub(super) fn owner(number: u8) -> BlobOwner {
    BlobOwner::Named(OwnerId([number; 16]))
}

#[derive(Clone)]
pub(super) struct Client {
    storage: Arc<dyn Storage>,
    runtime: runtime::Runtime,
}

impl Client {
    pub(super) fn new(world: &World) -> Self {
        Self {
            storage: world.storage(),
            runtime: world.runtime.clone(),
        }
    }

    async fn propose(&self, command: Command) -> Reply {
        let request = Request {
            id: RequestId::random(&*self.runtime.random),
            time: self.runtime.clock.now(),
            command,
        };
        self.storage.propose(SLOT, request).await.unwrap().reply
    }

    pub(super) async fn session(&self) -> Session {
        self.storage.begin(DOMAIN).await.unwrap()
    }

    /// Makes a blob durable that nothing names; nothing if the session is too old.
    pub(super) async fn upload(&self, session: Session, bytes: &Bytes) -> Option<StoredBlob> {
        let tier = Arc::clone(&self.storage) as Arc<dyn Content>;
        let (profile, hashes) = (Profile::GenericV1, DigestSet::NONE);
        let mut upload = Upload::new(tier, session, self.runtime.clone(), profile, hashes, 1);
        upload.push(bytes.clone()).await.ok()?;
        let finished = upload.finish().await.ok()?;
        let id = UploadId::random(&*self.runtime.random);
        let (blob, parts) = StoredBlob::staged(finished.manifest, finished.certificate, id, 0);
        for part in parts {
            assert_eq!(self.propose(part).await, Reply::Done);
        }
        Some(blob)
    }

    /// Uploads under a lease of the current generation, and returns it with the number of chunks.
    pub(super) async fn upload_leased(&self, bytes: &Bytes) -> (Lease, u64) {
        let session = self.session().await;
        // A client learns of a new generation when a node refuses its session.
        self.upload(session, bytes).await.unwrap();
        let session = self.session().await;
        let lease = self.storage.lease(&session);
        let Chunks::Inline(chunks) = self.upload(session, bytes).await.unwrap().chunks else {
            panic!("a short manifest");
        };
        (lease, chunks.len() as u64)
    }

    pub(super) async fn name(&self, blob: StoredBlob, owner: BlobOwner) -> Reply {
        let (slot, domain) = (SLOT, DOMAIN);
        let put = Command::PutBlob {
            slot,
            blob,
            owner,
            domain,
        };
        self.propose(put).await
    }

    /// Puts a blob, renewing the session as often as it takes.
    pub(super) async fn put(&self, bytes: &Bytes, owner: BlobOwner) -> BlobId {
        for _ in 0..50 {
            let session = self.session().await;
            let Some(blob) = self.upload(session, bytes).await else {
                self.runtime.clock.sleep(Duration::from_millis(20)).await;
                continue;
            };
            let id = blob.id;
            match self.name(blob, owner).await {
                Reply::Done => return id,
                Reply::Refused(Refusal::SessionExpired) => {}
                other => panic!("{other:?}"),
            }
        }
        panic!("a session is renewed for ever");
    }

    pub(super) async fn remove(&self, blob: BlobId, owner: BlobOwner) {
        let slot = SLOT;
        let remove = Command::RemoveOwner { slot, blob, owner };
        assert_eq!(self.propose(remove).await, Reply::Done);
    }

    pub(super) async fn manifest(&self, blob: BlobId) -> Option<Manifest> {
        let query = Query::Manifest {
            slot: SLOT,
            domain: DOMAIN,
            blob,
        };
        let asked = self.storage.read(SLOT, ReadPoint::Linearizable, query);
        match asked.await.unwrap() {
            Answer::Manifest(manifest) => manifest,
            other => panic!("{other:?}"),
        }
    }

    /// How many chunks a blob has.
    pub(super) async fn count(&self, blob: BlobId) -> u64 {
        let manifest = self.manifest(blob).await.unwrap();
        let ids: BTreeSet<ChunkId> = manifest.chunks.iter().map(|chunk| chunk.id).collect();
        ids.len() as u64
    }

    /// A blob as a client reads it; nothing if it has no name.
    pub(super) async fn read(&self, blob: BlobId) -> Option<Vec<u8>> {
        let manifest = self.manifest(blob).await?;
        let tier = Arc::clone(&self.storage) as Arc<dyn Content>;
        let (runtime, all) = (self.runtime.clone(), 0..manifest.length);
        let mut download = Download::new(tier, runtime, DOMAIN, &manifest, all);
        let mut bytes = Vec::new();
        while let Some(piece) = download
            .next()
            .await
            .unwrap_or_else(|error| panic!("read a named blob: {error:?}"))
        {
            bytes.extend_from_slice(&piece);
        }
        Some(bytes)
    }
}
