//! Moving the base branch and marking the pull request as merged, exactly once.
//!
//! 1. One batch records the intent, of which a pull request has at most one, and a recovery job.
//! 2. The base branch moves from the expected commit to the new one, by compare-and-swap.
//! 3. One batch marks the pull request as merged and deletes the intent.
//!
//! The job or the next merge request settles an intent that it finds. That needs no lease:
//! it builds the same commit and attempts the same swap, so it does no harm if the first frontend is
//! only slow.

use domain::{AccountId, Forge, Repository, RepositoryKey};
use frontend_core::new_commit::branch_name;
use git_id::ObjectId;
use git_pack::DraftPack;
use git_serve::RefRejection;
use git_services::Services;
use git_store::{CommitWriteError, CommitWriter, PushOrigin, RefUpdate, View};
use platform_db::{Batch, DbError, Failure, Guard, Statement, sql};
use platform_jobs::{Job, JobError, Progress, RefsPushed};
use review_pulls::{Merged, Pull};
use serde::{Deserialize, Serialize};

use crate::after::{AfterMerge, JobRights};
use crate::commit::{Recipe, contains, tip};
use crate::error::Result;
use crate::limits::RECOVERY_DELAY;
use crate::overrides::Override;
use crate::pending::{Pending, from_json, to_json};
use crate::{MergeError, Merger};

/// A decided merge. It is also the payload of its recovery job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Intent {
    pub(crate) id: i64,
    pub(crate) repository: RepositoryKey,
    pub(crate) number: u64,
    pub(crate) actor: AccountId,
    pub(crate) branch: String,
    /// The tip of the branch before the merge.
    pub(crate) base: ObjectId,
    pub(crate) head: ObjectId,
    /// The tip of the branch after the merge.
    pub(crate) commit: ObjectId,
    /// How to build `commit`; `None` if the repository has it.
    pub(crate) recipe: Option<Recipe>,
    pub(crate) delete_branch: bool,
    /// Set if a CI job asked for the merge.
    pub(crate) job_rights: Option<JobRights>,
    /// Whether its effects must stay in the repository, because a token for chosen ones asked for it.
    #[serde(default)]
    pub(crate) is_confined: bool,
    /// Whether the credentials are known to allow changes to workflows.
    #[serde(default)]
    pub(crate) may_change_workflows: bool,
    /// Set if requirements of branch rules are unmet.
    pub(crate) overridden: Option<Override>,
}

impl Job for Intent {
    const NAME: &'static str = "merge.recover";
}

impl Intent {
    /// Describes a merge whose commit the repository has.
    pub(crate) fn new(
        id: i64,
        pull: &Pull,
        actor: AccountId,
        [base, commit]: [ObjectId; 2],
    ) -> Self {
        Self {
            id,
            repository: pull.issue.repository_id,
            number: pull.number(),
            actor,
            branch: pull.base_branch.clone(),
            base,
            head: pull.head(),
            commit,
            recipe: None,
            delete_branch: false,
            job_rights: None,
            is_confined: false,
            may_change_workflows: false,
            overridden: None,
        }
    }

    /// Returns the objects that the branch needs, or `None` if they come out differently now.
    pub(crate) async fn pack(&self, forge: &Forge, view: &View) -> Result<Option<DraftPack>> {
        let Some(recipe) = &self.recipe else {
            let empty = view.run(|services| services.draft().pack(&[], services.cancel));
            return Ok(Some(empty.await?));
        };
        let (commit, pack) = recipe.build(forge, view, self.base, self.head).await?;
        Ok((commit == self.commit).then_some(pack))
    }

    async fn is_on_branch(&self, view: &View) -> Result<bool> {
        let commit = self.commit;
        match tip(view, &self.branch).filter(|tip| *tip != self.base) {
            Some(tip) => Ok(view
                .run(move |services| contains(services, tip, commit))
                .await?),
            None => Ok(false),
        }
    }

    fn delete(&self) -> Statement {
        let delete =
            "DELETE FROM merge_intents WHERE repository_id = $1 AND number = $2 AND id = $3";
        sql!(delete, self.repository, self.number, self.id)
    }
}

impl Merger {
    /// Returns the merge of a pull request that is in progress or was interrupted.
    pub(crate) async fn intent(&self, key: RepositoryKey, number: u64) -> Result<Option<Intent>> {
        let select = "SELECT intent FROM merge_intents WHERE repository_id = $1 AND number = $2";
        let json: Option<String> = self.db().fetch_optional(sql!(select, key, number)).await?;
        Ok(json.as_deref().map(from_json).transpose()?)
    }

    /// Carries out a merge. It fails with [`MergeError::Busy`] if the pull request, its base branch
    /// or the pending merge `source` changed since they were read.
    pub(crate) async fn carry_out(
        &self,
        writer: &CommitWriter,
        pull: &Pull,
        (intent, pack): (&Intent, DraftPack),
        source: Option<&Pending>,
    ) -> Result<()> {
        let mut batch = Batch::new();
        batch.push(still_open(pull));
        batch.push(
            sql!(
                "SELECT number FROM pulls WHERE issue_id = $1 AND restack IS NULL",
                pull.issue.id
            )
            .guarded(Guard::Rows(1)),
        );
        if let Some(source) = source {
            batch.push(source.unchanged());
        }
        let insert = sql!(
            "INSERT INTO merge_intents (repository_id, number, id, intent) \
             VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
            intent.repository,
            intent.number,
            intent.id,
            to_json(intent)?
        );
        batch.push(insert.guarded(Guard::Rows(1)));
        intent.enqueue_after(self.db(), &mut batch, RECOVERY_DELAY)?;
        self.db().execute(batch).await.map_err(busy_if_guarded)?;
        self.swap(writer, pull, intent, pack).await
    }

    /// Moves the branch and finishes the merge. The intent stays if the outcome is unknown.
    async fn swap(
        &self,
        writer: &CommitWriter,
        pull: &Pull,
        intent: &Intent,
        pack: DraftPack,
    ) -> Result<()> {
        let repository = &writer.repository;
        let update = RefUpdate {
            name: branch_name(&intent.branch)?,
            old: Some(intent.base),
            new: Some(intent.commit),
        };
        let is_contributed = pull.issue.author_id != intent.actor;
        let mut options = Vec::from_iter(is_contributed.then_some(RefsPushed::CONTRIBUTED));
        options.extend(intent.is_confined.then_some(git_store::CONFINED_PUSH));
        let pushed = writer.push_with_options(&update, pack, options.as_slice());
        let error = match pushed.await {
            Ok(Ok(())) => return self.finish(repository, pull, intent).await,
            Ok(Err(RefRejection::StaleOldValue | RefRejection::Missing)) => MergeError::Busy,
            Ok(Err(rejection)) => CommitWriteError::Rejected(rejection).into(),
            Err(error) if matches!(error.failure(), Failure::Uncertain | Failure::Internal) => {
                return Err(error.into());
            }
            Err(error) => error.into(),
        };
        if intent.is_on_branch(&self.view(repository).await?).await? {
            return self.finish(repository, pull, intent).await;
        }
        self.db().execute(intent.delete()).await?;
        Err(error)
    }

    /// Marks the pull request as merged, unless it is.
    pub(crate) async fn finish(
        &self,
        repository: &Repository,
        pull: &Pull,
        intent: &Intent,
    ) -> Result<()> {
        let merged = Merged {
            commit: intent.commit,
            head: intent.head,
            base: intent.base,
            actor: intent.actor,
        };
        let mut batch = Batch::new();
        self.record_override(&mut batch, pull, intent)?;
        self.pulls()
            .record_merge(&mut batch, repository, pull, merged)
            .await?;
        batch.push(intent.delete());
        self.mark_children(&mut batch, repository, pull, intent)
            .await?;
        AfterMerge::of(intent).enqueue(self.db(), &mut batch)?;
        match self.db().execute(batch).await {
            Err(error) if error.failed_guard().is_some() => {
                self.db().execute(intent.delete()).await?;
            }
            result => drop(result?),
        }
        Ok(())
    }

    /// Completes or abandons the merge of a pull request that is in progress, if there is one.
    pub(crate) async fn settle_any(&self, repository: &Repository, number: u64) -> Result<()> {
        match self.intent(repository.key, number).await? {
            Some(intent) => self.settle(repository, &intent, true).await,
            None => Ok(()),
        }
    }

    /// Completes or abandons a merge. One that is no longer recorded is completed only if its commit
    /// reached the branch after all.
    pub(crate) async fn settle(
        &self,
        repository: &Repository,
        intent: &Intent,
        is_recorded: bool,
    ) -> Result<()> {
        let pull = self.pulls().find(repository, intent.number).await?;
        if let Some(pull) = pull.filter(|pull| pull.merge.is_none()) {
            let view = self.view(repository).await?;
            if intent.is_on_branch(&view).await? {
                return self.finish(repository, &pull, intent).await;
            }
            let is_wanted = is_recorded && pull.is_open() && pull.base_branch == intent.branch;
            if is_wanted && tip(&view, &intent.branch) == Some(intent.base) {
                match self.repeat(&view, &pull, intent).await {
                    Err(MergeError::Busy) => {}
                    Err(error) if error.is_final() => {
                        tracing::warn!(%error, "abandoned an interrupted merge");
                    }
                    result => return result,
                }
            }
        }
        if is_recorded {
            self.db().execute(intent.delete()).await?;
        }
        Ok(())
    }

    async fn repeat(&self, view: &View, pull: &Pull, intent: &Intent) -> Result<()> {
        let (viewer, repository) = self.act_as(intent.actor, intent.repository).await?;
        let pack = intent
            .pack(&self.state().forge, view)
            .await?
            .ok_or(MergeError::Busy)?;
        let writer = self
            .state()
            .writer_for(viewer, repository, PushOrigin::Merge);
        self.swap(&writer, pull, intent, pack).await
    }
}

/// Returns a guard that the pull request is open, ready for review, and has the same base branch.
pub(crate) fn still_open(pull: &Pull) -> Statement {
    let select = "SELECT i.id FROM issues i JOIN pulls p ON p.issue_id = i.id \
                  WHERE i.id = $1 AND i.is_closed = 0 AND i.is_draft = 0 AND p.base_branch = $2";
    sql!(select, pull.issue.id, pull.base_branch).guarded(Guard::Rows(1))
}

pub(crate) fn busy_if_guarded(error: DbError) -> MergeError {
    match error.failed_guard() {
        Some(_) => MergeError::Busy,
        None => error.into(),
    }
}

/// Settles a merge whose request may have been interrupted.
pub(crate) async fn recover(merger: Merger, intent: Intent) -> Result<Progress, JobError> {
    if let Some(repository) = merger.repository(intent.repository).await? {
        let recorded = merger.intent(intent.repository, intent.number).await?;
        let is_recorded = recorded.is_some_and(|recorded| recorded.id == intent.id);
        merger.settle(&repository, &intent, is_recorded).await?;
    }
    Ok(Progress::Done)
}
