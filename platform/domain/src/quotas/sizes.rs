//! The copy in SQL of each repository's size.

use futures_util::future::join_all;
use platform_db::{Batch, DbError, ReadPoint, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use storage_node_api::RepositoryId;
use storage_node_api::order::{Answer, Query};

use crate::limits::{DELETE_BATCH, SIZE_BATCH, SIZE_LIFE, SIZE_SWEEP};
use crate::quotas::Quotas;
use crate::repositories::wiki_counterpart;
use crate::{AccountId, RepositoryKey};

const SELECT: &str = "SELECT r.id, r.storage FROM repositories r \
     LEFT JOIN repository_sizes s ON s.repository_id = r.id \
     WHERE r.state || '' IN ('active', 'importing')";

const STORE: &str = "INSERT INTO repository_sizes (repository_id, git_bytes, total_bytes, measured) \
     VALUES ($1, $2, $2 + (SELECT CAST(coalesce(sum(size), 0) AS BIGINT) FROM lfs_objects \
     WHERE repository_id = $1), $3) ON CONFLICT (repository_id) DO UPDATE SET \
     git_bytes = excluded.git_bytes, total_bytes = excluded.total_bytes, \
     measured = excluded.measured";

impl Quotas {
    /// Measures these repositories again.
    #[boxed::future]
    pub async fn refresh_sizes(&self, keys: &[RepositoryKey]) -> Result<(), DbError> {
        for keys in keys.chunks(SIZE_BATCH) {
            let select = SqlBuilder::new(sql!(SELECT))
                .push_in("AND r.id", keys)
                .build();
            self.refresh(select).await?;
        }
        Ok(())
    }

    /// Measures up to [`SIZE_SWEEP`] repositories whose size is unknown or older than [`SIZE_LIFE`], and
    /// forgets deleted ones.
    #[boxed::future]
    pub async fn refresh_old_sizes(&self) -> Result<(), DbError> {
        let oldest = self
            .db
            .now()
            .millis()
            .saturating_sub(SIZE_LIFE.as_secs() * 1000);
        let select = sql!(
            format!("{SELECT} AND coalesce(s.measured, 0) <= $1 LIMIT $2"),
            Timestamp(oldest),
            SIZE_SWEEP
        );
        self.refresh(select).await?;
        let deleted = sql!(
            "SELECT s.repository_id FROM repository_sizes s WHERE NOT EXISTS \
             (SELECT 1 FROM repositories r WHERE r.id = s.repository_id) LIMIT $1",
            DELETE_BATCH
        );
        let deleted: Vec<RepositoryKey> = self.db.fetch_all(deleted).await?;
        if !deleted.is_empty() {
            let mut delete = SqlBuilder::new(sql!("DELETE FROM repository_sizes"));
            delete.push_in("WHERE repository_id", &deleted);
            self.db.execute(delete.build()).await?;
        }
        Ok(())
    }

    /// Measures one batch of an owner's repositories: new and recently pushed ones first.
    pub(super) async fn refresh_sizes_of(&self, owner: AccountId) -> Result<(), DbError> {
        let select = format!(
            "{SELECT} AND r.owner_id = $1 AND coalesce(s.measured, 0) <= $2 \
             ORDER BY coalesce(s.measured, 0) LIMIT $3"
        );
        let select = sql!(select, owner, self.oldest_estimate(), SIZE_BATCH);
        self.refresh(select).await
    }

    /// Measures the selected repositories. One that cannot be read keeps its last size.
    async fn refresh(&self, select: Statement) -> Result<(), DbError> {
        let repositories: Vec<(RepositoryKey, String)> = self.db.fetch_all(select).await?;
        for chunk in repositories.chunks(SIZE_BATCH) {
            let sizes = join_all(chunk.iter().map(|(_, storage)| self.git_bytes(storage))).await;
            let mut batch = Batch::new();
            for ((key, _), bytes) in chunk.iter().zip(sizes) {
                batch.extend(bytes.map(|bytes| sql!(STORE, key, bytes, self.db.now())));
            }
            if !batch.is_empty() {
                self.db.execute(batch).await?;
            }
        }
        Ok(())
    }

    /// Returns the size of a repository and its wiki.
    pub(super) async fn git_bytes(&self, storage: &str) -> Option<u64> {
        let id: RepositoryId = storage.parse().ok()?;
        let (code, wiki) = tokio::join!(self.pack_bytes(id), self.pack_bytes(wiki_counterpart(id)));
        Some(code? + wiki?)
    }

    async fn pack_bytes(&self, id: RepositoryId) -> Option<u64> {
        let (point, query) = (ReadPoint::Linearizable, Query::Repository(id));
        match self.db.storage().read(id.slot(), point, query).await {
            Ok(Answer::Repository(record)) => Some(record.map_or(0, |record| record.bytes)),
            Ok(_) => None,
            Err(error) => {
                tracing::warn!(%error, "cannot read the size of a repository");
                None
            }
        }
    }
}
