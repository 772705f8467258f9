//! Objects that arrive in several requests, on upload sessions.

use std::collections::{HashMap, HashSet};

use platform_blobs::{BlobError, SessionOwner, StagedBlob, UploadSession, WriteOptions};

use crate::lfs::{Lfs, LfsObject, StoreError};
use crate::{AccountId, RepositoryKey};

/// A transfer adapter that sends an object in several requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ResumableTransfer {
    /// Consecutive parts.
    Tus,
    /// Parts at fixed offsets, in any order.
    Multipart,
}

/// Identifies an unfinished upload. It includes the account, so wrong bytes from one user cannot
/// spoil another's upload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct UploadKey {
    /// The target repository.
    pub repository: RepositoryKey,
    /// The uploading account.
    pub account: AccountId,
    /// The announced object.
    pub object: LfsObject,
    /// How it is sent.
    pub transfer: ResumableTransfer,
}

/// The parts that unfinished uploads have received, by object and offset.
pub type ReceivedParts = HashSet<(LfsObject, u64)>;

impl UploadKey {
    fn owner(&self) -> SessionOwner {
        let LfsObject { id, size } = self.object;
        let transfer = match self.transfer {
            ResumableTransfer::Tus => "tus",
            ResumableTransfer::Multipart => "multipart",
        };
        SessionOwner {
            scope: format!("lfs:{}/{transfer}/{id}/{size}", self.repository),
            account: self.account.0,
        }
    }
}

impl Lfs {
    /// Returns the session of an upload, which is empty if no part has arrived.
    #[boxed::future]
    pub async fn session(
        &self,
        key: &UploadKey,
        options: &WriteOptions,
    ) -> Result<UploadSession, StoreError> {
        let owner = key.owner();
        Ok(self.blobs.named_session(&owner, options.domain).await?)
    }

    /// Lists the parts that have arrived for some uploads. If there are very many, some are left
    /// out and the client sends them again.
    #[boxed::future]
    pub async fn received_parts(&self, keys: &[UploadKey]) -> Result<ReceivedParts, StoreError> {
        let owners: Vec<_> = keys.iter().map(UploadKey::owner).collect();
        let parts = self.blobs.named_session_parts(&owners).await?;
        let scopes = owners.iter().map(|owner| &owner.scope);
        let keys: HashMap<_, _> = scopes.zip(keys).collect();
        let found = parts.iter().filter_map(|part| {
            let key = keys.get(&part.scope)?;
            Some((key.object, part.offset))
        });
        Ok(found.collect())
    }

    /// Joins a session's parts for [`Self::attach`]. If they are not the announced object, the
    /// session is cancelled so that the client can start again.
    #[boxed::future]
    pub async fn complete(
        &self,
        session: &UploadSession,
        options: &WriteOptions,
        object: LfsObject,
    ) -> Result<StagedBlob, BlobError> {
        let expected = object.into();
        let staged = self.blobs.join_parts(session, options, &expected).await;
        if let Err(BlobError::DigestMismatch { .. }) = staged {
            self.blobs.cancel(session).await?;
        }
        staged
    }
}
