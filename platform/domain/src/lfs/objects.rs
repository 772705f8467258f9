//! Looking up a repository's objects.

use chunking::BlobId;
use platform_blobs::Blob;
use platform_db::{DbError, SqlBuilder, Statement, sql};
use storage_node_api::order::{Answer, Query};
use storage_node_api::{DedupDomain, ReadPoint};

use crate::lfs::Lfs;
use crate::limits::LFS_BATCH;
use crate::repositories::ContentError;
use crate::{Repository, RepositoryKey};

/// An LFS object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LfsObject {
    /// The SHA-256 of its bytes.
    pub id: BlobId,
    /// Its length in bytes.
    pub size: u64,
}

impl Lfs {
    /// Returns those of the first [`LFS_BATCH`] objects that the repository has.
    #[boxed::future]
    pub async fn find(
        &self,
        repository: RepositoryKey,
        ids: &[BlobId],
    ) -> Result<Vec<LfsObject>, DbError> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let select = sql!(
            "SELECT oid, size FROM lfs_objects WHERE repository_id = $1",
            repository
        );
        let ids = ids.iter().take(LFS_BATCH).map(BlobId::to_string);
        let query = SqlBuilder::new(select).push_in("AND oid", ids).build();
        let rows: Vec<(String, u64)> = self.db.fetch_all(query).await?;
        let decode = |(oid, size): (String, u64)| parse_id(&oid).map(|id| LfsObject { id, size });
        rows.into_iter().map(decode).collect()
    }

    /// Like [`Self::find`] without the lost objects, which an upload repairs.
    #[boxed::future]
    pub async fn find_intact(
        &self,
        repository: RepositoryKey,
        ids: &[BlobId],
    ) -> Result<Vec<LfsObject>, DbError> {
        let mut found = self.find(repository, ids).await?;
        let ids = Vec::from_iter(found.iter().map(|it| it.id));
        for (_, id) in self.blobs.lost_among(&ids).await? {
            found.retain(|it| it.id != id);
        }
        Ok(found)
    }

    /// Returns the number of the repository's objects and their total size.
    #[boxed::future]
    pub async fn size(&self, repository: RepositoryKey) -> Result<(u64, u64), DbError> {
        let query = sql!(
            "SELECT count(*), coalesce(sum(size), 0) FROM lfs_objects WHERE repository_id = $1",
            repository
        );
        self.db.fetch_one(query).await
    }

    /// Returns the blob of an object that [`Self::find`] returned for this repository.
    #[boxed::future]
    pub async fn blob(
        &self,
        repository: &Repository,
        object: LfsObject,
    ) -> Result<Blob, ContentError> {
        let blob = Blob::new(self.domain(repository).await?, object.id, object.size);
        Ok(blob.with_slot_hint(repository.slot()))
    }

    /// Reads the repository's deduplication domain. It never changes, so any replica will do.
    pub(super) async fn domain(
        &self,
        repository: &Repository,
    ) -> Result<DedupDomain, ContentError> {
        let storage = self.db.storage();
        for point in [ReadPoint::Stale, ReadPoint::Linearizable] {
            let query = Query::Repository(repository.storage);
            match storage.read(repository.slot(), point, query).await? {
                Answer::Repository(Some(record)) => return Ok(record.domain),
                Answer::Repository(None) => {}
                _ => return Err(ContentError::UnexpectedAnswer),
            }
        }
        Err(ContentError::Gone)
    }

    /// Gives a fork the objects that its origin has gained, which newer commits may point to.
    /// The caller must be allowed to read the origin.
    #[boxed::future]
    pub async fn catch_up(&self, fork: RepositoryKey) -> Result<(), DbError> {
        let copy = self.unless_blocked(copy_to_fork(fork, "active"), fork, sql!("o.oid"));
        self.db.execute(copy).await?;
        Ok(())
    }
}

/// Copies the origin's objects that a fork lacks, provided the fork is in `state`.
pub(crate) fn copy_to_fork(fork: RepositoryKey, state: &str) -> Statement {
    sql!(
        "INSERT INTO lfs_objects (repository_id, oid, size, owner, created) \
         SELECT f.id, o.oid, o.size, o.owner, o.created FROM repositories f \
         JOIN lfs_objects o ON o.repository_id = f.fork_of \
         WHERE f.id = $1 AND f.state = $2 AND NOT EXISTS (SELECT 1 FROM lfs_objects has \
         WHERE has.repository_id = f.id AND has.oid = o.oid)",
        fork,
        state,
    )
}

/// Parses a hexadecimal id from a column.
pub(super) fn parse_id<T: std::str::FromStr>(text: &str) -> Result<T, DbError> {
    let invalid = |_| DbError::Decode(format!("{text:?} is not an id"));
    text.parse().map_err(invalid)
}
