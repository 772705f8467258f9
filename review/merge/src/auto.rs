//! Auto-merge: the job that looks at a pending merge after its pull request changed.

use std::collections::BTreeSet;

use domain::limits::STATUS_CONTEXTS_PER_COMMIT;
use domain::{Repository, RepositoryKey};
use platform_db::{Batch, Slice, sql};
use platform_jobs::{Job, JobError, Progress};
use review_pulls::Pull;
use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::intent::busy_if_guarded;
use crate::limits::{PULLS_PER_QUERY, RECHECK_INTERVAL};
use crate::merge::Candidate;
use crate::pending::{Pending, from_json, to_json};
use crate::{MergeError, MergeRequest, Merger, Outcome};

/// Merges a pull request whose auto-merge is due, or ends a pending merge that no longer applies.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ResumeMerge {
    pub(crate) repository: RepositoryKey,
    pub(crate) number: u64,
}

impl Job for ResumeMerge {
    const NAME: &'static str = "merge.resume";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.repository, self.number))
    }
}

pub(crate) async fn run(merger: Merger, job: ResumeMerge) -> Result<Progress, JobError> {
    let repository = merger.repository(job.repository).await?;
    let row = merger.pending_row(job.repository, job.number).await?;
    let Some((repository, row)) = repository.zip(row) else {
        return Ok(Progress::Done);
    };
    let result = match Box::pin(merger.resume(&repository, &row, &job)).await {
        Err(error) => merger
            .end(&repository, &row, error)
            .await
            .map(|()| Progress::Done),
        progress => progress,
    };
    match result {
        Err(MergeError::Busy | MergeError::HeadMoved(_)) => Ok(Progress::More),
        result => Ok(result?),
    }
}

impl Pending {
    /// Fails if the pull request is no longer the one that was set to merge.
    pub(crate) fn require_same(&self, pull: &Pull) -> Result<()> {
        if pull.base_branch != self.branch {
            return Err(MergeError::cancelled("the base branch was changed"));
        }
        if pull.issue.is_draft {
            return Err(MergeError::cancelled("the pull request became a draft"));
        }
        if self.is_queued() && pull.head().to_string() != self.head {
            return Err(MergeError::cancelled("new commits were pushed"));
        }
        Ok(())
    }
}

impl Merger {
    async fn resume(
        &self,
        repository: &Repository,
        row: &Pending,
        job: &ResumeMerge,
    ) -> Result<Progress> {
        let Candidate { pull, rules, .. } = self.candidate(repository, row.number).await?;
        if Box::pin(self.waits_for_parent(repository, &pull, row)).await? {
            return Ok(Progress::Done);
        }
        row.require_same(&pull)?;
        let mut batch = Batch::new();
        let head = pull.head().to_string();
        let has_moved = head != row.head;
        let stored: Vec<String> = from_json(&row.contexts)?;
        let mut contexts = BTreeSet::from_iter(stored.iter().map(|it| it.to_ascii_lowercase()));
        if row.is_queued() {
            row.wake_queue(self.db(), &mut batch)?;
        } else if has_moved {
            self.require_trusted_pushes(repository, &pull, row).await?;
            contexts.extend(self.reported(row).await?);
            let contexts = Vec::from_iter(
                contexts
                    .into_iter()
                    .take(STATUS_CONTEXTS_PER_COMMIT as usize),
            );
            let update = "UPDATE pending_merges SET id = $1, head = $2, contexts = $3";
            batch.push(row.only(sql!(update, self.db().new_id(), head, to_json(&contexts)?)));
        } else if !rules.requires_statuses() && !contexts.is_subset(&self.reported(row).await?) {
            // A new head has no statuses at first, which does not mean that it passed.
            job.enqueue_after(self.db(), &mut batch, RECHECK_INTERVAL)?;
        } else {
            let (viewer, repository) = self.act_for(row).await?;
            let request = MergeRequest {
                options: row.options()?,
                head: Some(pull.head()),
                when_ready: true,
                ..MergeRequest::default()
            };
            let merge = self.merge_from(&viewer, &repository, row.number, request, Some(row));
            if merge.await? != Outcome::Scheduled {
                // The event of the merge removes the row.
                return Ok(Progress::Done);
            }
            job.enqueue_after(self.db(), &mut batch, RECHECK_INTERVAL)?;
        }
        self.db().execute(batch).await.map_err(busy_if_guarded)?;
        Ok(Progress::more_if(has_moved))
    }

    /// Returns the contexts of the statuses of the head that the row names, in lower case.
    async fn reported(&self, row: &Pending) -> Result<BTreeSet<String>> {
        let Ok(head) = row.head.parse() else {
            return Ok(BTreeSet::new());
        };
        let statuses = self
            .state()
            .forge
            .statuses
            .latest(row.repository_id, &head)
            .await?;
        Ok(statuses
            .iter()
            .map(|status| status.context.to_ascii_lowercase())
            .collect())
    }

    /// Acts as the user who requested a pending merge, who must still have write access.
    pub(crate) async fn act_for(&self, row: &Pending) -> Result<(domain::Viewer, Repository)> {
        let (viewer, repository) = self.act_as(row.actor_id, row.repository_id).await?;
        let viewer = row
            .job_rights()?
            .map_or(viewer, |it| it.viewer(&repository));
        let may_merge = crate::merge::authorize(&viewer, &repository).is_ok()
            && !self.is_barred_app(&viewer).await?;
        match may_merge {
            true => Ok((viewer, repository)),
            false => Err(MergeError::cancelled(
                "the user who asked for it may no longer merge",
            )),
        }
    }

    /// Fails unless users with write access made every push since the head that the row names.
    async fn require_trusted_pushes(
        &self,
        repository: &Repository,
        pull: &Pull,
        row: &Pending,
    ) -> Result<()> {
        let latest = Slice {
            limit: PULLS_PER_QUERY,
            offset: 0,
        };
        let revisions = self.pulls().revisions(pull, latest).await?.items;
        let since = revisions
            .iter()
            .position(|it| it.head.to_string() == row.head);
        let pushers: Option<Vec<_>> =
            since.and_then(|since| revisions[..since].iter().map(|it| it.actor).collect());
        let pushers = pushers.ok_or_else(|| {
            MergeError::cancelled(
                "the new commits cannot be attributed to a user with write access",
            )
        })?;
        let people = self.protection.people(repository, &pushers).await?;
        let may_write = |id| {
            people
                .get(id)
                .is_some_and(review_protection::Person::may_write)
        };
        match !pushers.is_empty() && pushers.iter().all(may_write) {
            true => Ok(()),
            false => Err(MergeError::cancelled(
                "a user without write access pushed to the branch",
            )),
        }
    }
}
