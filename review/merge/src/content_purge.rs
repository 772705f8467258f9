//! Ends the pending and interrupted merges of purged commits, whose prepared messages quote them.

use async_trait::async_trait;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::Copies;
use platform_db::RowScan;
use platform_jobs::payloads::WAITING_JOBS;
use platform_jobs::{Job, JobError, Progress};

use crate::intent::Intent;
use crate::{MergeError, Merger};

/// The number of each pending merge's pull request, and its commits.
const PENDING: RowScan = RowScan {
    candidates: "SELECT issue_id AS id FROM pending_merges WHERE repository_id = $1",
    texts: "SELECT number, head || ' ' || coalesce(group_commit, '') AS content FROM pending_merges \
        WHERE issue_id IN ({ids})",
    removal: &[],
    rows_per_query: RowScan::SHORT_TEXTS,
};

const INTENTS: Copies = Copies::new(
    "merge",
    "Interrupted merges",
    RowScan {
        candidates: "SELECT id FROM merge_intents WHERE repository_id = $1",
        texts: "SELECT id, intent FROM merge_intents WHERE id IN ({ids})",
        removal: &["DELETE FROM merge_intents WHERE id IN ({ids})"],
        rows_per_query: RowScan::LONG_TEXTS,
    },
);

/// Every merge leaves such a job for a while.
const RECOVERIES: Copies = Copies::new("merge", "Recent merges", WAITING_JOBS).named(Intent::NAME);

#[async_trait]
impl ContentPurgeStep for Merger {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let copies = Copies::new("pending_merge", "Pending merges", PENDING);
        let is_purged = |text: &str| content.is_mentioned_in(text);
        let found = copies.holder(self.db(), &content.repository, &is_purged);
        Ok(Vec::from_iter(found.await?))
    }

    /// This comes before the queue's branches are deleted, so that the queue does not build them again.
    async fn release(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let (forge, repository) = (&self.state().forge, &content.repository);
        let is_purged = |text: &str| content.is_mentioned_in(text);
        if INTENTS.remove(forge, repository, &is_purged).await? == Progress::More {
            return Ok(Progress::More);
        }
        let mut cursor = PENDING.start(&repository.key);
        while let Some(rows) = cursor.next(self.db()).await? {
            for (number, commits) in rows {
                if is_purged(&commits)
                    && let Some(row) = self
                        .pending_row(repository.key, number.cast_unsigned())
                        .await?
                {
                    let reason = MergeError::cancelled("its commits were purged");
                    match Box::pin(self.end(repository, &row, reason)).await {
                        Err(MergeError::Busy) => return Ok(Progress::More),
                        result => result?,
                    }
                }
            }
        }
        Ok(Progress::Done)
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let own = format!("\"repository\":{},", content.repository.key);
        let is_purged = |text: &str| text.contains(&own) && content.is_mentioned_in(text);
        RECOVERIES
            .remove(&self.state().forge, &content.repository, &is_purged)
            .await
    }
}
