//! "Merge up to here": an auto-merge for each pull request, which waits until the one below has moved it to the target.

use domain::repositories::MergeOption;
use domain::{Repository, Viewer};
use git_id::ObjectId;
use platform_db::Batch;
use review_pulls::Pull;

use crate::credentials::require_deferrable;
use crate::error::{MergeError, Result};
use crate::intent::busy_if_guarded;
use crate::merge::authorize;
use crate::pending::Pending;
use crate::{MergeOptions, MergeRequest, Merger};

impl Merger {
    /// Merges a pull request after all those below it. Each meets the target's rules, and joins its queue, by itself.
    /// `heads` has the heads that the user saw, the lowest first; without any, none is checked.
    #[boxed::future]
    pub async fn merge_stack(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
        options: MergeOptions,
        heads: &[String],
    ) -> Result<()> {
        let user = authorize(viewer, repository)?;
        if !repository.merge_settings.has(MergeOption::AutoMerge) {
            return Err(MergeError::invalid(
                "do",
                "auto-merge is turned off in this repository's settings",
            ));
        }
        let (top, mut chain) = (self.candidate(repository, number).await?, Vec::new());
        for pull in self.stack(repository, &top.pull).await?.below {
            chain.push(self.candidate(repository, pull.number()).await?);
        }
        chain.push(top);
        let (lowest, mut batch, mut parent) = (&chain[0].pull, Batch::new(), None);
        if self.parent(repository, lowest).await?.is_some() {
            return Err(MergeError::invalid(
                "index",
                "the stack is too high, or forms a circle",
            ));
        }
        let found = self.requirements(viewer, repository, lowest).await?;
        if !found.may_merge() || lowest.restack.is_some() {
            return Err(found.refusal());
        }
        let method = found.method(
            repository,
            &MergeRequest {
                options: options.clone(),
                ..MergeRequest::default()
            },
            false,
        )?;
        for (index, candidate) in chain.iter().enumerate() {
            let pull = &candidate.pull;
            if !heads.is_empty()
                && heads.get(index).and_then(|it| it.parse::<ObjectId>().ok()) != Some(pull.head())
            {
                return Err(MergeError::HeadMoved(pull.head()));
            }
            if pull.issue.is_draft {
                return Err(MergeError::invalid(
                    "index",
                    format!("#{} is a draft", pull.number()),
                ));
            }
            require_deferrable(viewer, candidate).await?;
            let row = Pending::new(self.db(), pull, (viewer, user), method, &options, None)?
                .after(parent.replace(pull.number()), &lowest.base_branch)?;
            if !self
                .pending_row(repository.key, pull.number())
                .await?
                .is_some_and(|it| it.is_queued())
            {
                self.add_auto_merge(&mut batch, pull, &row, true).await?;
            }
        }
        self.db()
            .execute(batch)
            .await
            .map(drop)
            .map_err(busy_if_guarded)
    }

    /// Returns whether an auto-merge still waits for the pull request below. Fails if that wait cannot end.
    pub(crate) async fn waits_for_parent(
        &self,
        repository: &Repository,
        pull: &Pull,
        row: &Pending,
    ) -> Result<bool> {
        let Some(parent) = row.parent()? else {
            return Ok(false);
        };
        if pull.restack.as_ref().is_some_and(|it| it.problem.is_some()) {
            return Err(MergeError::cancelled(
                "it could not be moved onto its new base",
            ));
        }
        // The row of a parent goes only after its merge, so it is read first.
        let is_pending = self.pending_row(repository.key, parent).await?.is_some();
        match self.pulls().find(repository, parent).await? {
            Some(it) if it.merge.is_none() && it.head_branch != pull.base_branch => {
                Err(MergeError::cancelled("the base branch was changed"))
            }
            Some(it)
                if it
                    .merge
                    .as_ref()
                    .map_or(is_pending, |_| it.base_branch == row.branch) =>
            {
                Ok(pull.restack.is_some() || it.head_branch == pull.base_branch)
            }
            _ => Err(MergeError::cancelled(
                "the pull request below it is no longer being merged",
            )),
        }
    }
}
