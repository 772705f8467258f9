//! Waiting for frontends, and for their requests and jobs that may have read the content.
//!
//! The wait has no limit, because such a reader can still store a copy. It must not keep the content on the disks or the
//! copies of other readers in place, so an overdue round is repeated without being counted, and the nodes erase meanwhile.

use git_store::error_chain;
use platform_db::{Batch, sql};
use platform_jobs::JobError;
use runtime::Timestamp;

use super::{Next, erasures};
use crate::PurgeModule;
use crate::evictions::Awaited;
use crate::limits::{READER_WAITS, REMOVAL_ROUNDS};
use crate::schema::{Purge, Stage};

impl PurgeModule {
    /// Takes a step of a round that still waits for something.
    pub(super) async fn keep_waiting(
        &self,
        purge: &Purge,
        awaited: &[Awaited],
    ) -> Result<Next, JobError> {
        let (db, now) = (&self.db, self.db.now());
        if let Some(key) = purge.erase_at.filter(|key| *key <= now)
            && let Err(error) = Box::pin(self.erase_early(purge, key)).await
        {
            let error = error_chain(&*error);
            tracing::warn!(purge = %purge.id, %error, "cannot erase purged content, retrying");
        }
        let wait = READER_WAITS[(purge.repeat_count as usize).min(READER_WAITS.len() - 1)];
        let reader = awaited.iter().find(|it| it.kind.is_some());
        let Some(reader) = reader.filter(|_| purge.since.plus(wait) <= now) else {
            return Ok(Next::After(self.poll_delay(purge)));
        };
        tracing::warn!(
            purge = %purge.id,
            frontend = reader.frontend_id,
            host = %reader.host,
            "a purge waits for a long request or job; restart that frontend to end it"
        );
        let mut batch = Batch::from(sql!(
            "UPDATE content_purge_targets SET stage = 'removing', \
             rounds = CASE WHEN rounds < $2 THEN rounds ELSE $2 END - 1 WHERE purge_id = $1 AND stage = 'done'",
            purge.id,
            REMOVAL_ROUNDS
        ));
        let key = erasures::schedule(db, &mut batch).await?;
        let update = "UPDATE content_purges SET repeat_count = repeat_count + 1, erase_at = $2 WHERE id = $1";
        batch.push(sql!(update, purge.id, key));
        batch.push(purge.enter(Stage::Removing, now));
        db.execute(batch).await?;
        Ok(Next::Now)
    }

    /// Polls the erasure of what has been removed so far. The purge does not wait for it, and has another at its end.
    async fn erase_early(&self, purge: &Purge, key: Timestamp) -> Result<(), JobError> {
        if let Some(cluster) = &self.cluster
            && self.state.forge.blobs.finish_discards().await?
            && cluster.erase(key).await?.is_done
        {
            let update = "UPDATE content_purges SET erase_at = NULL WHERE id = $1";
            self.db.execute(sql!(update, purge.id)).await?;
        }
        Ok(())
    }
}
