//! The job that builds, judges and merges the entries of a merge queue.
//!
//! Each entry's commit is built on that of the entry before it. Only the first entry is judged: a
//! later one may fail because of those before it, and is built again if one of them is ejected.

use domain::statuses::StatusState;
use domain::{Repository, RepositoryKey};
use git_id::ObjectId;
use git_store::PushOrigin;
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::Gate;
use serde::{Deserialize, Serialize};

use crate::commit::tip;
use crate::error::Result;
use crate::intent::{Intent, busy_if_guarded};
use crate::limits::RECHECK_INTERVAL;
use crate::merge::{Candidate, authorize};
use crate::pending::Pending;
use crate::queue_refs::group_branch;
use crate::requirements::{Purpose, list};
use crate::suites::Route;
use crate::{
    CheckSubject, DestroyReason, MergeError, MergeGroup, MergeGroupAction, Merger, RequirementKind,
};

/// Brings a merge queue up to date with its branch, its pull requests and their statuses.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AdvanceQueue {
    pub(crate) repository: RepositoryKey,
    pub(crate) branch: String,
}

impl Job for AdvanceQueue {
    const NAME: &'static str = "merge.advance_queue";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.repository, self.branch))
    }
}

pub(crate) async fn run(merger: Merger, job: AdvanceQueue) -> Result<Progress, JobError> {
    let Some(repository) = merger.repository(job.repository).await? else {
        return Ok(Progress::Done);
    };
    match Box::pin(merger.advance(&repository, &job)).await {
        Err(MergeError::Busy) => Ok(Progress::More),
        result => Ok(result?),
    }
}

impl Merger {
    async fn advance(&self, repository: &Repository, job: &AdvanceQueue) -> Result<Progress> {
        let rules = self
            .protection
            .branch_rules(repository, &job.branch)
            .await?;
        let rule = rules.queue();
        let builds = rule.map_or(1, |rule| rule.merge_queue_builds.max(1));
        let rows = self
            .queue_rows(repository.key, &job.branch, builds as usize)
            .await?;
        let mut groups: Vec<MergeGroup> = Vec::new();
        let mut is_new = false;
        for row in &rows {
            let parent = groups.last().map(|group| group.commit);
            match self.step(repository, row, parent).await {
                Ok(group) => {
                    is_new |= row.group().as_ref() != Some(&group);
                    groups.push(group);
                }
                Err(error) => {
                    self.end(repository, row, error).await?;
                    return Ok(Progress::More);
                }
            }
        }
        self.keep_group_branches(repository, &job.branch, &groups)
            .await?;
        if let Some((first, rule)) = rows.first().zip(rule) {
            let deadline = first
                .group_built
                .unwrap_or(self.db().now())
                .plus(rule.queue_timeout());
            let left = deadline.millis().saturating_sub(self.db().now().millis());
            let mut batch = Batch::new();
            let delay = RECHECK_INTERVAL.min(std::time::Duration::from_millis(left));
            job.enqueue_after(self.db(), &mut batch, delay)?;
            self.db().execute(batch).await?;
        }
        // A new commit may need no status, or have its statuses already.
        Ok(Progress::more_if(is_new))
    }

    /// Returns the group of an entry that stays in the queue. `before` is the commit of the entry
    /// before it. An entry that leaves, merged or not, gives the error that says why.
    async fn step(
        &self,
        repository: &Repository,
        row: &Pending,
        before: Option<ObjectId>,
    ) -> Result<MergeGroup> {
        let candidate = self.candidate(repository, row.number).await?;
        row.require_same(&candidate.pull)?;
        let rules = &candidate.rules;
        if rules.queue().is_none() {
            return Err(MergeError::cancelled("the merge queue was turned off"));
        }
        let parent = before.or(tip(&candidate.view, &row.branch));
        let parent = parent.ok_or_else(|| MergeError::cancelled("the base branch was deleted"))?;
        let is_current = |group: &MergeGroup| {
            group.parent == parent && tip(&candidate.view, &group.branch) == Some(group.commit)
        };
        let Some(group) = row.group().filter(is_current) else {
            return self.build_group(row, &candidate, parent).await;
        };
        if before.is_some() {
            return Ok(group);
        }
        // New advisories, or the merge of an entry that this one is based on, start the scans again.
        let is_scanning = rules.iter().any(|rule| rule.block_on_critical_findings)
            && self.gate(repository, &candidate.pull).await? == Gate::Pending;
        if self
            .has_passed(repository, row, &candidate, &group, is_scanning)
            .await?
        {
            self.merge_group(row, &candidate, &group).await?;
            return Err(MergeError::AlreadyMerged);
        }
        Ok(group)
    }

    /// Builds an entry's commit and branch, and then records and announces them.
    async fn build_group(
        &self,
        row: &Pending,
        candidate: &Candidate,
        parent: ObjectId,
    ) -> Result<MergeGroup> {
        let (viewer, repository) = self.act_for(row).await?;
        let user = authorize(&viewer, &repository)?;
        let options = row.options()?;
        let recipe = Box::pin(self.recipe(
            &viewer,
            user,
            candidate,
            parent,
            row.method,
            (&options, repository.merge_settings),
        ))
        .await?;
        let (commit, pack) = recipe
            .build(
                &self.state().forge,
                &candidate.view,
                parent,
                candidate.pull.head(),
            )
            .await?;
        let group = MergeGroup {
            branch: group_branch(&row.branch, row.number, parent),
            commit,
            parent,
        };
        let writer = self
            .writer(&viewer, &repository, PushOrigin::Server)
            .await?;
        crate::queue_refs::set_branch(&writer, &candidate.view, &group, pack).await?;

        let (db, mut batch) = (self.db(), Batch::new());
        batch.push(row.only(sql!(
            "UPDATE pending_merges SET id = $1, group_commit = $2, group_parent = $3, group_built = $4",
            db.new_id(),
            commit.to_string(),
            parent.to_string(),
            db.now()
        )));
        if let Some(old) = row.group() {
            let action = MergeGroupAction::Destroyed(DestroyReason::Invalidated);
            row.announce(db, &mut batch, &old, action)?;
        }
        row.announce(db, &mut batch, &group, MergeGroupAction::ChecksRequested)?;
        db.execute(batch).await.map_err(busy_if_guarded)?;
        Ok(group)
    }

    /// Returns whether a group's required statuses and workflows passed and no scan is awaited. Fails if a status
    /// failed or time is up.
    async fn has_passed(
        &self,
        repository: &Repository,
        row: &Pending,
        candidate: &Candidate,
        group: &MergeGroup,
        is_scanning: bool,
    ) -> Result<bool> {
        let statuses = &self.state().forge.statuses;
        let statuses = statuses.latest(repository.key, &group.commit).await?;
        let rules = &candidate.rules;
        let subject = CheckSubject {
            pull: &candidate.pull,
            group: Some(group),
        };
        let checks = self
            .required_checks(repository, subject, rules, &statuses)
            .await?;
        let mut runs = self.required_runs(repository, subject, rules).await?;
        if let Some(run) = runs.iter().find(|run| run.status().has_failed()) {
            return Err(MergeError::Cancelled(format!("the {}", run.describe())));
        }
        runs.retain(|run| !run.status().has_passed());
        let failed = checks
            .iter()
            .filter(|check| check.state.is_some_and(StatusState::has_failed));
        let failed = list(failed.map(|check| &check.pattern));
        let waiting = checks.iter().filter(|check| !check.has_passed());
        let scans = is_scanning.then_some("security scans");
        let waiting = waiting.map(|check| check.pattern.as_str());
        let workflows = runs.iter().map(|run| run.workflow.path.as_str());
        let waiting = list(waiting.chain(workflows).chain(scans));
        let is_late = |built: runtime::Timestamp| {
            rules
                .queue()
                .is_some_and(|rule| built.plus(rule.queue_timeout()) <= self.db().now())
        };
        if !failed.is_empty() {
            Err(MergeError::Cancelled(format!(
                "required checks failed: {failed}"
            )))
        } else if !waiting.is_empty() && row.group_built.is_some_and(is_late) {
            Err(MergeError::Cancelled(format!(
                "required checks timed out: {waiting}"
            )))
        } else {
            Ok(waiting.is_empty())
        }
    }

    /// Moves the base branch to the tested commit, if the other requirements still hold.
    async fn merge_group(
        &self,
        row: &Pending,
        candidate: &Candidate,
        group: &MergeGroup,
    ) -> Result<()> {
        let (viewer, repository) = self.act_for(row).await?;
        let purpose = Purpose {
            method: Some(row.method),
            awaits_all_statuses: false,
        };
        let mut found = self
            .evaluate(&viewer, &repository, candidate, purpose)
            .await?;
        // The group's commit and statuses stand for those of the head.
        let replaced = [RequirementKind::Statuses, RequirementKind::Conflicts];
        found.items.retain(|item| !replaced.contains(&item.kind));
        if !found.is_ready() {
            return Err(found.refusal());
        }
        let commits = [group.parent, group.commit];
        let intent = Intent {
            delete_branch: row.options()?.deletes_branch(&repository),
            is_confined: row.is_confined()?,
            may_change_workflows: row.may_change_workflows()?,
            job_rights: row.job_rights()?,
            ..Intent::new(self.db().new_id(), &candidate.pull, row.actor_id, commits)
        };
        let pack = intent
            .pack(&self.state().forge, &candidate.view)
            .await?
            .ok_or(MergeError::Busy)?;
        let subject = (&viewer, &repository);
        let writer = self
            .merge_writer(subject, candidate, &found, row.method, Route::Queue)
            .await?;
        self.carry_out(&writer, &candidate.pull, (&intent, pack), Some(row))
            .await
    }
}
