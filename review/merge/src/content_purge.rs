//! Ends the pending and interrupted merges of purged commits, whose prepared messages quote them, and deletes their
//! branches in merge queues.

use async_trait::async_trait;
use domain::Repository;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::{Copies, delete_refs, purged_refs};
use git_id::{ObjectId, RefName};
use platform_db::RowScan;
use platform_jobs::payloads::WAITING_JOBS;
use platform_jobs::{Job, JobError, Progress};
use serde::Deserialize;

use crate::intent::Intent;
use crate::queue_refs::{PREFIX, queue_of};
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

/// The commits of an [`Intent`], which its JSON has as arrays of bytes.
#[derive(Deserialize)]
struct IntentCommits {
    head: ObjectId,
    commit: ObjectId,
}

fn is_purged_intent(content: &PurgedContent, json: &str) -> bool {
    let commits = serde_json::from_str::<IntentCommits>(json);
    commits.is_ok_and(|it| content.includes(&it.head) || content.includes(&it.commit))
}

#[async_trait]
impl ContentPurgeStep for Merger {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let copies = Copies::new("pending_merge", "Pending merges", PENDING);
        let is_purged = |text: &str| content.is_mentioned_in(text);
        let found = copies.holder(self.db(), &content.repository, &is_purged);
        Ok(Vec::from_iter(found.await?))
    }

    async fn own_refs(
        &self,
        repository: &Repository,
        refs: &[RefName],
    ) -> Result<Vec<RefName>, JobError> {
        let mut own = Vec::new();
        for name in refs {
            if queue_of(&self.tracker().state, repository, name)
                .await?
                .is_some()
            {
                own.push(name.clone());
            }
        }
        Ok(own)
    }

    /// The merges end first, so that the queue does not build their branches again.
    async fn release(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let (forge, repository) = (&self.state().forge, &content.repository);
        let is_purged = |json: &str| is_purged_intent(content, json);
        if INTENTS.remove(forge, repository, &is_purged).await? == Progress::More {
            return Ok(Progress::More);
        }
        let mut cursor = PENDING.start(&repository.key);
        while let Some(rows) = cursor.next(self.db()).await? {
            for (number, commits) in rows {
                if content.is_mentioned_in(&commits)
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
        let mut refs =
            purged_refs(self.state(), content, &[&format!("refs/heads/{PREFIX}")]).await?;
        let names = Vec::from_iter(refs.iter().map(|it| it.0.clone()));
        let own = self.own_refs(repository, &names).await?;
        refs.retain(|it| own.contains(&it.0));
        delete_refs(self.state(), repository, &refs).await?;
        Ok(Progress::Done)
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let is_purged = |json: &str| is_purged_intent(content, json);
        RECOVERIES
            .remove(&self.state().forge, &content.repository, &is_purged)
            .await
    }
}
