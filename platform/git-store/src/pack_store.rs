use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use chunking::{DigestSet, Profile};
use git_id::ObjectId;
use storage_node_api::blob::{Finished, StoredBlob, Upload, UploadError};
use storage_node_api::content::{BeginError, PutError, Session};
use storage_node_api::order::Command;
use storage_node_api::repository::{NewPack, Pack};
use storage_node_api::{Content, UploadId};

use super::cache::{CacheError, Entry, PackCache};

/// The read buffer size for quarantined files.
const BUFFER_BYTES: usize = 1 << 20;

/// The index of a pack with at most this many objects is under 1 MiB and is read in one piece.
const SMALL_INDEX_OBJECTS: u32 = 16 << 10;

/// The upload of a pack to storage while the client is still sending it.
#[derive(Debug)]
pub(crate) struct PackUpload {
    pub session: Session,
    pub upload: Upload,
}

/// A pack and its index that are durable but not referenced yet.
#[derive(Debug)]
pub(crate) struct DurablePack {
    pub pack: Finished,
    pub index: Finished,
}

impl DurablePack {
    /// Returns the pack as a Raft command references it, and the staging commands that must be
    /// committed first if its manifests do not fit into one entry.
    pub(crate) fn into_new_pack(
        self,
        checksum: ObjectId,
        objects: u32,
        upload: UploadId,
    ) -> (NewPack, Vec<Command>) {
        let Self { pack, index } = self;
        let (pack, mut staged) = StoredBlob::staged(pack.manifest, pack.certificate, upload, 0);
        let next = u32::try_from(staged.len()).expect("a manifest has fewer than 2^32 parts");
        let (index, index_parts) =
            StoredBlob::staged(index.manifest, index.certificate, upload, next);
        staged.extend(index_parts);
        let new = NewPack {
            checksum,
            objects,
            pack,
            index,
        };
        (new, staged)
    }

    /// Returns the pack as it will appear in the pack list.
    pub(crate) fn to_pack(&self, checksum: ObjectId, objects: u32) -> Pack {
        Pack {
            checksum,
            pack: self.pack.manifest.blob,
            index: self.index.manifest.blob,
            objects,
            bytes: self.pack.manifest.length,
        }
    }
}

/// An error while storing a pack. Nothing has become visible.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    #[error(transparent)]
    Begin(#[from] BeginError),
    #[error(transparent)]
    Upload(#[from] UploadError),
    #[error("read the quarantined pack")]
    Io(#[source] io::Error),
    #[error(transparent)]
    Cache(#[from] CacheError),
}

impl StoreError {
    /// Returns whether a retry would fail too.
    pub(crate) fn is_permanent(&self) -> bool {
        matches!(
            self,
            Self::Upload(
                UploadError::Put(PutError::Full)
                    | UploadError::Source(_)
                    | UploadError::ShuttingDown
            ) | Self::Io(_)
                | Self::Cache(_)
        )
    }
}

/// Makes packs of one repository durable.
#[derive(Clone, Debug)]
pub(crate) struct PackStore {
    pub cache: Arc<PackCache>,
    pub entry: Arc<Entry>,
    /// The number of threads for chunking and hashing.
    pub threads: usize,
}

impl PackStore {
    pub(crate) async fn begin(&self) -> Result<PackUpload, StoreError> {
        let session = self.session().await?;
        Ok(PackUpload {
            session,
            upload: self.upload(session, Profile::GitPackV1),
        })
    }

    /// Stores a quarantined pack and its index concurrently, in a new session.
    pub(crate) async fn store_files(
        &self,
        pack: &Path,
        index: &Path,
    ) -> Result<DurablePack, StoreError> {
        let session = self.session().await?;
        let pack = self.store_file(session, Profile::GitPackV1, pack);
        let index = self.store_file(session, Profile::GenericV1, index);
        let (pack, index) = tokio::try_join!(pack, index)?;
        Ok(DurablePack { pack, index })
    }

    /// Finishes the upload of a fully received pack and stores its index. A small index shares the
    /// pack's last request; a large one is uploaded concurrently.
    pub(crate) async fn store_index(
        &self,
        pack_upload: PackUpload,
        index: &Path,
        objects: u32,
    ) -> Result<DurablePack, StoreError> {
        let PackUpload { session, upload } = pack_upload;
        if objects <= SMALL_INDEX_OBJECTS {
            let path = index.to_owned();
            let read = move || Ok(vec![(Profile::GenericV1, fs::read(path)?.into())]);
            let (pack, others) = upload.finish_with(read).await?;
            let [index] = <[Finished; 1]>::try_from(others).expect("one blob beside the pack");
            return Ok(DurablePack { pack, index });
        }
        let pack = async { Ok(upload.finish().await?) };
        let index = self.store_file(session, Profile::GenericV1, index);
        let (pack, index) = tokio::try_join!(pack, index)?;
        Ok(DurablePack { pack, index })
    }

    /// Stores a derived file in a new session.
    pub(crate) async fn store_derived(&self, path: &Path) -> Result<Finished, StoreError> {
        let session = self.session().await?;
        self.store_file(session, Profile::ArchiveV1, path).await
    }

    async fn store_file(
        &self,
        session: Session,
        profile: Profile,
        path: &Path,
    ) -> Result<Finished, StoreError> {
        let mut upload = self.upload(session, profile);
        let path = path.to_owned();
        let opened = self
            .cache
            .blocking("open a pack", move || File::open(path))
            .await?;
        let mut file = opened.map_err(StoreError::Io)?;
        loop {
            let read = self
                .cache
                .blocking("read a pack", move || read_buffer(file))
                .await?;
            let (rest, buffer) = read.map_err(StoreError::Io)?;
            if buffer.is_empty() {
                return Ok(upload.finish().await?);
            }
            upload.push(buffer).await?;
            file = rest;
        }
    }

    fn upload(&self, session: Session, profile: Profile) -> Upload {
        let content: Arc<dyn Content> = self.cache.storage.clone();
        let runtime = self.cache.runtime.clone();
        Upload::new(
            content,
            session,
            runtime,
            profile,
            DigestSet::NONE,
            self.threads,
        )
    }

    async fn session(&self) -> Result<Session, StoreError> {
        let domain = self.cache.domain(&self.entry).await?;
        Ok(self.cache.storage.begin(domain).await?)
    }
}

fn read_buffer(mut file: File) -> io::Result<(File, Bytes)> {
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut length = 0;
    while length < BUFFER_BYTES {
        match file.read(&mut buffer[length..])? {
            0 => break,
            read => length += read,
        }
    }
    buffer.truncate(length);
    Ok((file, buffer.into()))
}
