//! Artifacts and caches on the storage page, and the eviction of caches from a disk that is nearly full.

use std::sync::Arc;

use async_trait::async_trait;
use frontend_core::space::Reclaimable;
use platform_db::{DbError, sql};
use platform_jobs::JobError;
use runtime::Timestamp;

use crate::{Artifacts, Kind};

/// All stored archives of one kind.
#[derive(Debug)]
pub(crate) struct Stored(pub(crate) Artifacts, pub(crate) Kind);

#[async_trait]
impl Reclaimable for Stored {
    fn name(&self) -> &'static str {
        match self.1 {
            Kind::Artifact => "CI artifacts",
            Kind::Cache => "CI caches",
        }
    }

    async fn measure(&self) -> Result<(u64, Option<Timestamp>), DbError> {
        let select = "SELECT CAST(coalesce(sum(size), 0) AS BIGINT) AS bytes, max(expires) AS latest \
                      FROM ci_archives WHERE state = 'stored' AND kind = $1";
        self.0.db.fetch_one(sql!(select, self.1)).await
    }

    async fn evict(self: Arc<Self>, bytes: u64) -> Result<u64, JobError> {
        let (Self(store, kind), mut evicted) = (&*self, 0);
        while *kind == Kind::Cache && evicted < bytes {
            let oldest = sql!("WHERE state = 'stored' AND kind = 'cache' ORDER BY expires");
            let mut oldest = store.next_step(oldest).await?;
            if oldest.is_empty() {
                break;
            }
            oldest.retain(|cache| {
                let is_needed = evicted < bytes;
                evicted += if is_needed { cache.size } else { 0 };
                is_needed
            });
            store.delete(&oldest).await?;
        }
        Ok(evicted)
    }
}
