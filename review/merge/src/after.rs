//! Work after a merge: closing issues, deleting the branch and retargeting pull requests.

use domain::permissions::{AccessLevel, JobPermission};
use domain::tokens::{ACTIONS_ACCOUNT, ACTIONS_NAME, JobGrant, Level};
use domain::{AccountId, Repository, RepositoryKey, Unit, User, Viewer};
use git_id::{ObjectId, RefName};
use platform_db::sql;
use platform_jobs::{Job, JobError, Progress};
use review_pulls::{By, Pull};
use serde::{Deserialize, Serialize};

use crate::Merger;
use crate::commit::tip;
use crate::error::Result;
use crate::intent::Intent;
use crate::limits::PULLS_PER_QUERY;

/// The units that a merging CI job may write besides code. Its account has no rights, and its token may
/// end before the work after the merge.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct JobRights {
    issues: bool,
    pulls: bool,
}

impl JobRights {
    pub(crate) fn of(user: &User) -> Option<Self> {
        let grant = user.job?;
        let writes = |unit| grant.level_on(grant.repository, unit) >= AccessLevel::Write;
        Some(Self {
            issues: writes(Unit::Issues),
            pulls: writes(Unit::Pulls),
        })
    }

    pub(crate) fn viewer(self, repository: &Repository) -> Viewer {
        let mut permissions = vec![(JobPermission::Contents, Level::Write)];
        permissions.extend(self.issues.then_some((JobPermission::Issues, Level::Write)));
        permissions.extend(
            self.pulls
                .then_some((JobPermission::PullRequests, Level::Write)),
        );
        let mut user = User::new(ACTIONS_ACCOUNT, ACTIONS_NAME.to_owned(), repository.created);
        user.job = Some(JobGrant::new(repository, &permissions));
        user.is_restricted = true;
        Viewer::with_password(user)
    }
}

/// The job that follows every merge.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AfterMerge {
    repository: RepositoryKey,
    number: u64,
    actor: AccountId,
    delete_branch: bool,
    job_rights: Option<JobRights>,
    #[serde(default)]
    is_confined: bool,
}

impl Job for AfterMerge {
    const NAME: &'static str = "merge.after";
}

impl AfterMerge {
    pub(crate) fn of(intent: &Intent) -> Self {
        Self {
            repository: intent.repository,
            number: intent.number,
            actor: intent.actor,
            delete_branch: intent.delete_branch,
            job_rights: intent.job_rights,
            is_confined: intent.is_confined,
        }
    }
}

pub(crate) async fn run(merger: Merger, job: AfterMerge) -> Result<Progress, JobError> {
    let Some(repository) = merger.repository(job.repository).await? else {
        return Ok(Progress::Done);
    };
    let Some(pull) = merger.pulls().find(&repository, job.number).await? else {
        return Ok(Progress::Done);
    };
    let view = merger.view(&repository).await?;
    if view.refs().head_target().and_then(RefName::as_branch) == Some(&pull.base_branch) {
        let (tracker, issue) = (merger.tracker(), &pull.issue);
        match job.job_rights.map(|rights| rights.viewer(&repository)) {
            Some(viewer) => {
                tracker
                    .close_referenced_as(&viewer, &repository, issue)
                    .await?
            }
            None if job.is_confined => {
                let (mut viewer, repository) = merger.act_as(job.actor, job.repository).await?;
                if let Viewer::SignedIn(it) = &mut viewer {
                    it.user.chosen_repositories = Some([job.repository].into());
                }
                tracker
                    .close_referenced_as(&viewer, &repository, issue)
                    .await?
            }
            None => tracker.close_referenced(issue, job.actor).await?,
        }
    }
    if job.delete_branch && !(job.is_confined && pull.is_from_fork()) {
        unless_refused(Box::pin(merger.delete_head(&pull, job.actor)).await)?;
    }
    Ok(Progress::Done)
}

/// Drops a refusal, which leaves things as they are, and keeps an error that a retry may overcome.
fn unless_refused(result: Result<()>) -> Result<()> {
    match result {
        Err(error) if error.is_final() => {
            tracing::debug!(%error, "skipped a step after a merge");
            Ok(())
        }
        result => result,
    }
}

impl Merger {
    /// Deletes the head branch unless a rule covers it, even one that allows deleting it.
    async fn delete_head(&self, pull: &Pull, actor: AccountId) -> Result<()> {
        let Some(source) = self.repository(pull.head_repository).await? else {
            return Ok(());
        };
        if self
            .protection
            .branch_rules(&source, &pull.head_branch)
            .await?
            .is_empty()
        {
            let (viewer, repository) = self.act_as(actor, pull.issue.repository_id).await?;
            self.pulls()
                .delete_branch(&viewer, &repository, pull)
                .await?;
        }
        Ok(())
    }

    /// If a deleted branch was merged at `commit`, moves the pull requests into it to the branch that
    /// it was merged into.
    pub(crate) async fn retarget_after_deletion(
        &self,
        repository: &Repository,
        branch: &str,
        commit: ObjectId,
    ) -> Result<()> {
        let select = sql!(
            "SELECT base_branch, merged_by FROM pulls WHERE head_repository_id = $1 \
             AND head_branch = $2 AND repository_id = $1 AND head_commit = $3 \
             AND merge_commit IS NOT NULL ORDER BY number DESC LIMIT 1",
            repository.key,
            branch,
            commit.to_string()
        );
        let merged: Option<(String, AccountId)> = self.db().fetch_optional(select).await?;
        let Some((base, actor)) = merged else {
            return Ok(());
        };
        let view = self.view(repository).await?;
        if tip(&view, branch).is_some() || tip(&view, &base).is_none() {
            return Ok(());
        }
        let mut after = 0;
        loop {
            let stacked = self
                .pulls()
                .open_pulls(repository.key, By::Base(branch), after, PULLS_PER_QUERY)
                .await?;
            let Some(last) = stacked.last() else {
                return Ok(());
            };
            after = last.number();
            // A move that is under way changes the base itself, once the branch is rebased.
            for pull in stacked
                .into_iter()
                .filter(|it| it.restack.as_ref().is_none_or(|it| it.problem.is_some()))
            {
                let moved = self
                    .pulls()
                    .retarget(repository, pull, &base, Some(actor))
                    .await;
                unless_refused(moved.map(drop).map_err(Into::into))?;
            }
        }
    }
}
