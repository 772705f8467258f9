//! Adding an object to a repository.

use chunking::BlobId;
use platform_blobs::{BlobContent, BlobError, Expected, Reference, StagedBlob, WriteOptions};
use platform_db::{DbError, Guard, Statement, sql};
use storage_node_api::OwnerId;

use crate::lfs::{Lfs, LfsObject, REFERENCE_KIND};
use crate::repositories::ContentError;
use crate::{Failure, Repository, RepositoryKey};

/// An error from storing an object.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The repository was deleted meanwhile.
    #[error("the repository does not exist")]
    Gone,
    /// The object was purged from the repository or one that it descends from.
    #[error(
        "the LFS object {0} was purged from this repository; remove it from your commits, or clone again"
    )]
    Purged(BlobId),
    /// The repository's record could not be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// The bytes were refused or could not be stored.
    #[error(transparent)]
    Blob(#[from] BlobError),
    /// A query or batch failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl StoreError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Gone => Failure::NotFound,
            Self::Purged(_) => Failure::Invalid,
            Self::Content(error) => error.failure(),
            Self::Blob(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl From<LfsObject> for Expected {
    fn from(object: LfsObject) -> Self {
        Self {
            sha256: Some(object.id),
            size: Some(object.size),
            ..Self::default()
        }
    }
}

impl Lfs {
    /// Returns the options for writing a repository's objects. New blobs go to the repository's
    /// slot, where reads look first.
    #[boxed::future]
    pub async fn write_options(
        &self,
        repository: &Repository,
    ) -> Result<WriteOptions, ContentError> {
        Ok(WriteOptions {
            slot: Some(repository.slot()),
            ..WriteOptions::new(self.domain(repository).await?)
        })
    }

    /// Adds written content to the repository. Storing an object again succeeds. After a crash
    /// the repository either has the object, or nothing remains once collection has run.
    #[boxed::future]
    pub async fn store(
        &self,
        repository: &Repository,
        content: &BlobContent,
    ) -> Result<(), StoreError> {
        let staged = self.blobs.stage(content).await?;
        self.attach(repository.key, &staged).await
    }

    /// Adds a staged blob to the repository.
    #[boxed::future]
    pub async fn attach(
        &self,
        repository: RepositoryKey,
        staged: &StagedBlob,
    ) -> Result<(), StoreError> {
        let object = LfsObject {
            id: staged.blob.digest,
            size: staged.blob.size,
        };
        let owner = self.new_owner();
        let reference = Reference::new(REFERENCE_KIND, owner);
        let insert = self.insert(repository, object, owner);
        match self.blobs.commit(staged, &reference, insert).await {
            Ok(_) => Ok(()),
            Err(BlobError::Db(error)) if error.failure() == Failure::Conflict => {
                self.confirm(repository, object).await
            }
            Err(error) => Err(error.into()),
        }
    }

    pub(super) fn new_owner(&self) -> OwnerId {
        OwnerId::random(&*self.db.runtime().random)
    }

    /// Returns the statements that add the object's row. They conflict if the repository is not
    /// active, already has the object, or blocks it.
    pub(super) fn insert(
        &self,
        repository: RepositoryKey,
        object: LfsObject,
        owner: OwnerId,
    ) -> Vec<Statement> {
        let insert = sql!(
            "INSERT INTO lfs_objects (repository_id, oid, size, owner, created) \
             SELECT id, $2, $3, $4, $5 FROM repositories \
             WHERE id = $1 AND state IN ('active', 'importing')",
            repository,
            object.id.to_string(),
            object.size,
            owner.to_string(),
            self.db.now(),
        );
        let insert = self.unless_blocked(insert, repository, sql!("$1", object.id.to_string()));
        vec![insert.guarded(Guard::Rows(1))]
    }

    /// Decides whether a conflict means that another upload was faster.
    async fn confirm(
        &self,
        repository: RepositoryKey,
        object: LfsObject,
    ) -> Result<(), StoreError> {
        if !self.find(repository, &[object.id]).await?.is_empty() {
            return Ok(());
        }
        let blocked = self.find_blocked(repository, &[object.id]).await?.pop();
        Err(blocked.map_or(StoreError::Gone, StoreError::Purged))
    }
}
