//! Objects that a repository must not get again, because they were purged.

use chunking::BlobId;
use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::RepositoryKey;
use crate::lfs::Lfs;
use crate::lfs::objects::parse_id;
use crate::limits::LFS_BATCH;

/// Returns a query for the objects that are blocked in a repository, with the column `oid`.
pub type BlockQuery = fn(RepositoryKey) -> Statement;

impl Lfs {
    /// Installs the source of blocks, for all clones of this service. Later calls have no effect.
    pub fn set_blocks(&self, query: BlockQuery) {
        self.blocks.get_or_init(|| query);
    }

    /// Returns those of the first [`LFS_BATCH`] objects that are blocked in the repository.
    #[boxed::future]
    pub async fn find_blocked(
        &self,
        repository: RepositoryKey,
        ids: &[BlobId],
    ) -> Result<Vec<BlobId>, DbError> {
        let Some(blocks) = self.blocks.get().filter(|_| !ids.is_empty()) else {
            return Ok(Vec::new());
        };
        let ids = ids.iter().take(LFS_BATCH).map(BlobId::to_string);
        let query = SqlBuilder::new(sql!("SELECT DISTINCT oid FROM"))
            .push_subquery(blocks(repository))
            .push_in("AS blocked WHERE oid", ids)
            .build();
        let rows: Vec<String> = self.db.fetch_all(query).await?;
        rows.iter().map(|oid| parse_id(oid)).collect()
    }

    /// Extends the final `WHERE` of `statement`, so that it matches nothing if the expression `oid` is blocked.
    pub(super) fn unless_blocked(
        &self,
        statement: Statement,
        repository: RepositoryKey,
        oid: Statement,
    ) -> Statement {
        let Some(blocks) = self.blocks.get() else {
            return statement;
        };
        SqlBuilder::new(statement)
            .push(sql!("AND NOT EXISTS (SELECT 1 FROM"))
            .push_subquery(blocks(repository))
            .push(sql!("AS blocked WHERE blocked.oid ="))
            .push(oid)
            .push(sql!(")"))
            .build()
    }
}
