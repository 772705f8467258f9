//! Merges that were made elsewhere and pushed.

use std::collections::HashSet;

use domain::repositories::MergeOption;
use domain::{AccountId, Repository, Viewer};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use review_pulls::{By, Pull};

use crate::after::JobRights;
use crate::commit::{contains, tip};
use crate::error::Result;
use crate::intent::Intent;
use crate::limits::PULLS_PER_QUERY;
use crate::merge::{Candidate, authorize};
use crate::requirements::Purpose;
use crate::{MergeError, MergeRequest, Merger, RequirementKind};

/// Gitea's name for marking a pull request as merged.
pub(crate) const MANUALLY_MERGED: &str = "manually-merged";

impl Merger {
    /// Marks a pull request as merged by a commit of its base branch, given by its full id.
    #[boxed::future]
    pub async fn mark_merged(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
        commit: &str,
    ) -> Result<()> {
        let request = MergeRequest::default();
        Box::pin(self.mark_merged_with(viewer, repository, number, commit, &request)).await
    }

    /// Like [`Self::mark_merged`], with the expected head and the choice to delete the branch.
    pub(crate) async fn mark_merged_with(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
        commit: &str,
        request: &MergeRequest,
    ) -> Result<()> {
        let user = authorize(viewer, repository)?;
        let candidate = self.candidate(repository, number).await?;
        let Candidate { pull, view, .. } = &candidate;
        if !repository.merge_settings.has(MergeOption::ManualMerge) {
            let allowed = repository.merge_settings.methods().collect();
            let method = MANUALLY_MERGED;
            return Err(MergeError::Method { method, allowed });
        }
        let mut found = self
            .evaluate(viewer, repository, &candidate, Purpose::default())
            .await?;
        found
            .items
            .retain(|item| item.kind == RequirementKind::Permission);
        if !found.is_ready() {
            return Err(found.refusal());
        }
        if request.head.is_some_and(|head| head != pull.head()) {
            return Err(MergeError::HeadMoved(pull.head()));
        }
        let commit = commit.trim().parse::<ObjectId>().ok();
        let commit = commit.filter(|commit| commit.kind() == repository.hash);
        let pair = commit.zip(tip(view, &pull.base_branch));
        let (head, start) = (pull.head(), pull.analysis.merge_base);
        let found = view.run(move |services| match pair {
            Some((commit, tip)) if contains(services, tip, commit)? => {
                Ok(Some([before(services, commit, head, start)?, commit]))
            }
            _ => Ok(None),
        });
        let message = format!("must be the full id of a commit of {}", pull.base_branch);
        let commits = found
            .await?
            .ok_or(MergeError::invalid("merge_commit_id", message))?;
        let mut intent = Intent {
            delete_branch: request.options.delete_branch == Some(true),
            job_rights: JobRights::of(user),
            is_confined: user.has_confined_token(),
            may_change_workflows: crate::credentials::may_change_workflows(viewer, None)?,
            ..Intent::new(self.db().new_id(), pull, user.id, commits)
        };
        self.note_manual_override(
            &mut intent,
            (viewer, repository, pull),
            &candidate.rules,
            "manual",
        )
        .await?;
        self.finish(repository, pull, &intent).await
    }

    /// Marks the open pull requests as merged whose heads a push brought into their base branch.
    pub(crate) async fn detect_merges(
        &self,
        repository: &Repository,
        branch: &str,
        [old, new]: [ObjectId; 2],
        actor: AccountId,
        is_confined: bool,
    ) -> Result<()> {
        let (mut after, mut pushed) = (0, None);
        while repository
            .merge_settings
            .has(MergeOption::DetectManualMerge)
        {
            let pulls = self
                .pulls()
                .open_pulls(repository.key, By::Base(branch), after, PULLS_PER_QUERY)
                .await?;
            let Some(last) = pulls.last() else { break };
            after = last.number();
            let view = self.view(repository).await?;
            let commits: &HashSet<ObjectId> = match &pushed {
                Some(commits) => commits,
                None => {
                    let compared = view
                        .run(move |services| services.compare(&old, &new))
                        .await?;
                    pushed.insert(compared.ahead.into_iter().collect())
                }
            };
            for pull in &pulls {
                if pull.is_purged() {
                    continue;
                }
                // The row lags behind a push that moves the head and the base at once.
                let head = tip(&view, &pull.head_branch).filter(|_| !pull.is_from_fork());
                if commits.contains(&head.unwrap_or(pull.head())) {
                    Box::pin(self.record_detected(repository, pull, actor, new, is_confined))
                        .await?;
                }
            }
        }
        Ok(())
    }

    async fn record_detected(
        &self,
        repository: &Repository,
        seen: &Pull,
        actor: AccountId,
        pushed: ObjectId,
        is_confined: bool,
    ) -> Result<()> {
        // The push may be that of a merge that is not finished. It is settled first.
        self.settle_any(repository, seen.number()).await?;
        let Candidate {
            pull, view, rules, ..
        } = match self.candidate(repository, seen.number()).await {
            Err(error) if error.is_final() => return Ok(()),
            candidate => candidate?,
        };
        let Some(tip) = tip(&view, &pull.base_branch) else {
            return Ok(());
        };
        let (head, start) = (pull.head(), seen.analysis.merge_base);
        let found = view.run(move |services| {
            let Some(commit) = merge_commit(services, tip, head)? else {
                return Ok(None);
            };
            Ok(Some([before(services, commit, head, start)?, commit]))
        });
        if let Some(commits) = found.await? {
            let mut intent = Intent::new(self.db().new_id(), &pull, actor, commits);
            intent.is_confined = is_confined;
            if !rules.is_empty() && !self.came_with_another(&view, &pull, pushed).await? {
                let (pusher, _) = self.act_as(actor, repository.key).await?;
                self.note_manual_override(
                    &mut intent,
                    (&pusher, repository, &pull),
                    &rules,
                    "push",
                )
                .await?;
            }
            self.finish(repository, &pull, &intent).await?;
        }
        Ok(())
    }
}

/// Returns the oldest commit on the first-parent line of `tip` that contains `head`.
fn merge_commit(
    services: &dyn Services,
    tip: ObjectId,
    head: ObjectId,
) -> Result<Option<ObjectId>, ReadError> {
    let mut found = None;
    let mut next = Some(tip);
    while let Some(commit) = next {
        if !contains(services, commit, head)? {
            break;
        }
        (found, next) = (Some(commit), first_parent(services, commit)?);
    }
    Ok(found)
}

/// Returns the base's commit before a merge. `start` is where the pull request's commits begin.
fn before(
    services: &dyn Services,
    commit: ObjectId,
    head: ObjectId,
    start: ObjectId,
) -> Result<ObjectId, ReadError> {
    let parent = first_parent(services, commit)?;
    Ok(parent.filter(|_| commit != head).unwrap_or(start))
}

fn first_parent(services: &dyn Services, commit: ObjectId) -> Result<Option<ObjectId>, ReadError> {
    let commit = services.objects().commit(&commit)?;
    Ok(commit.and_then(|commit| commit.parents.first().copied()))
}
