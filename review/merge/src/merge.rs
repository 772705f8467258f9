//! The request to merge a pull request.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use domain::permissions::{Access, authorize_unit};
use domain::repositories::{MergeMethod, MergeOption};
use domain::{Action, Repository, RepositoryKey, Unit, User, Viewer};
use git_store::View;
use review_protection::EffectiveRules;
use review_pulls::Pull;
use tracker_core::{Kind, TrackerError};

use crate::after::JobRights;
use crate::commit::tip;
use crate::credentials::{is_confined, may_change_workflows, require_deferrable};
use crate::error::Result;
use crate::intent::Intent;
use crate::limits::ATTEMPTS;
use crate::pending::Pending;
use crate::requirements::Purpose;
use crate::suites::Route;
use crate::{
    MergeError, MergeOptions, MergeRequest, Merger, Outcome, OverridePolicy, RequirementKind,
    Requirements,
};

type BranchLock = tokio::sync::Mutex<()>;

/// Lets the merges into one branch take turns within a process, so that they do not waste work on
/// a base that is about to move. Correctness does not depend on it.
#[derive(Debug, Default)]
pub(crate) struct BranchLocks(Mutex<HashMap<(RepositoryKey, String), Weak<BranchLock>>>);

impl BranchLocks {
    fn get(&self, repository: RepositoryKey, branch: &str) -> Arc<BranchLock> {
        let mut locks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        locks.retain(|_, lock| lock.strong_count() > 0);
        let entry = locks.entry((repository, branch.to_owned())).or_default();
        let lock = entry.upgrade().unwrap_or_default();
        *entry = Arc::downgrade(&lock);
        lock
    }
}

/// An open pull request with its current head, and what decides about its merge.
pub(crate) struct Candidate {
    pub(crate) pull: Pull,
    pub(crate) rules: EffectiveRules,
    /// The rules in the mode `evaluate`.
    pub(crate) trials: EffectiveRules,
    pub(crate) view: View,
}

/// Returns the viewer's account if it may read pull requests and write code.
pub(crate) fn authorize<'a>(viewer: &'a Viewer, repository: &Repository) -> Result<&'a User> {
    tracker_core::authorize(viewer, repository, Kind::Pull, Action::Read)?;
    let access = authorize_unit(viewer, Action::Write, Some(Unit::Code), Some(repository));
    match (access, viewer.user()) {
        (Access::Granted, Some(user)) => Ok(user),
        (Access::Forbidden(reason), _) => Err(TrackerError::Forbidden(reason).into()),
        (Access::Hidden, _) => Err(MergeError::NotFound),
        _ => Err(TrackerError::SignIn.into()),
    }
}

pub(crate) fn require_open(pull: &Pull) -> Result<()> {
    match pull.merge {
        Some(_) => Err(MergeError::AlreadyMerged),
        None if pull.is_open() => Ok(()),
        None => Err(MergeError::Closed),
    }
}

impl MergeOptions {
    pub(crate) fn deletes_branch(&self, repository: &Repository) -> bool {
        let by_default = repository.merge_settings.has(MergeOption::DeleteBranch);
        self.delete_branch.unwrap_or(by_default)
    }
}

impl Requirements {
    /// Refuses to wait for unmet requirements if the repository has turned that off.
    fn require_auto_merge(&self, repository: &Repository) -> Result<()> {
        match self.is_ready() || repository.merge_settings.has(MergeOption::AutoMerge) {
            true => Ok(()),
            false => Err(MergeError::invalid(
                "do",
                "auto-merge is turned off in this repository's settings",
            )),
        }
    }

    pub(crate) fn refusal(&self) -> MergeError {
        MergeError::Unmet(self.unmet().cloned().collect())
    }

    /// Returns the requested or the default method, if it is allowed.
    pub(crate) fn method(
        &self,
        repository: &Repository,
        request: &MergeRequest,
        is_forced: bool,
    ) -> Result<MergeMethod> {
        let settings = repository.merge_settings;
        let method = request.options.method.or(self.methods.first().copied());
        let method = method.unwrap_or(settings.default_method());
        let is_forced = is_forced && settings.allows(method);
        match is_forced || self.methods.contains(&method) {
            true => Ok(method),
            false => Err(MergeError::Method {
                method: method.as_str(),
                allowed: self.methods.clone(),
            }),
        }
    }
}

impl Merger {
    /// Merges a pull request. If its base branch has a merge queue, it joins the queue instead. If
    /// requirements are unmet and the request says so, auto-merge is enabled.
    #[boxed::future]
    pub async fn merge(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
        request: MergeRequest,
    ) -> Result<Outcome> {
        // Boxed because the future is large and would inflate every caller's.
        Box::pin(self.merge_from(viewer, repository, number, request, None)).await
    }

    /// Like [`Self::merge`], on behalf of the auto-merge `source` if there is one.
    pub(crate) async fn merge_from(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
        mut request: MergeRequest,
        source: Option<&Pending>,
    ) -> Result<Outcome> {
        authorize(viewer, repository)?;
        request.options.validate()?;
        let mut turn = None;
        for _ in 0..ATTEMPTS {
            let candidate = self.candidate(repository, number).await?;
            if let Some(source) = source {
                source.require_same(&candidate.pull)?;
            }
            // Later attempts must not take a head that was pushed in the meantime.
            let head = candidate.pull.head();
            if *request.head.get_or_insert(head) != head {
                return Err(MergeError::HeadMoved(head));
            }
            if turn.is_none() {
                let lock = self.locks.get(repository.key, &candidate.pull.base_branch);
                turn = Arc::clone(&lock).try_lock_owned().ok();
                if turn.is_none() {
                    turn = Some(lock.lock_owned().await);
                    continue;
                }
            }
            match self
                .attempt(viewer, repository, &candidate, &request, source)
                .await
            {
                Err(MergeError::Busy) => {}
                result => return result,
            }
        }
        Err(MergeError::Busy)
    }

    /// Loads an open pull request, after settling an earlier attempt to merge it.
    pub(crate) async fn candidate(
        &self,
        repository: &Repository,
        number: u64,
    ) -> Result<Candidate> {
        let find = || async {
            let pull = self.pulls().find(repository, number).await?;
            pull.ok_or(MergeError::NotFound)
        };
        let intent = self.intent(repository.key, number);
        let (mut pull, mut view, intent) = tokio::try_join!(find(), self.view(repository), intent)?;
        if let Some(intent) = intent {
            self.settle(repository, &intent, true).await?;
            (pull, view) = tokio::try_join!(find(), self.view(repository))?;
        }
        require_open(&pull)?;
        let (rules, trials) = self
            .protection
            .active_and_trial_rules(repository, &pull.base_branch)
            .await?;
        // Without a rule, the merge itself shows whether a base that moved conflicts.
        let is_base_known = tip(&view, &pull.base_branch).is_some_and(|base| {
            base == pull.analysis.base || (rules.is_empty() && pull.is_mergeable())
        });
        let is_head_known = tip(&view, &pull.head_branch) == Some(pull.head());
        if pull.is_from_fork() || !is_base_known || !is_head_known || !pull.has_base_branch {
            let branch = pull.base_branch.clone();
            pull = self.pulls().refresh(repository, pull).await?;
            view = self.view(repository).await?;
            require_open(&pull)?;
            if pull.base_branch != branch {
                return Err(MergeError::Busy);
            }
        }
        Ok(Candidate {
            pull,
            rules,
            trials,
            view,
        })
    }

    /// Returns whether a request overrides the unmet requirements among `found`.
    async fn is_forced(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        candidate: &Candidate,
        request: &MergeRequest,
        found: &Requirements,
    ) -> Result<bool> {
        Ok(match request.force {
            _ if !found.may_override || request.when_ready => false,
            OverridePolicy::Never => false,
            OverridePolicy::Requested => true,
            OverridePolicy::IfBlocked => {
                let by_default =
                    Box::pin(self.evaluate(viewer, repository, candidate, Purpose::default()))
                        .await?;
                by_default.uses_queue() || !by_default.is_ready()
            }
        })
    }

    async fn attempt(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        candidate: &Candidate,
        request: &MergeRequest,
        source: Option<&Pending>,
    ) -> Result<Outcome> {
        let purpose = Purpose {
            method: request.options.method,
            awaits_all_statuses: request.when_ready,
        };
        let found = self
            .evaluate(viewer, repository, candidate, purpose)
            .await?;
        let subject = (viewer, repository);
        let result = Box::pin(self.decide(subject, candidate, request, &found, source)).await;
        match result {
            // Auto-merge tries again at every change.
            Err(error) if source.is_none() => {
                let evaluated = (found, purpose.method);
                let record = self.record_refusal(subject, candidate, evaluated, error);
                Err(record.await)
            }
            result => result,
        }
    }

    /// Merges, defers or refuses, as the requirements say.
    async fn decide(
        &self,
        (viewer, repository): (&Viewer, &Repository),
        candidate: &Candidate,
        request: &MergeRequest,
        found: &Requirements,
        source: Option<&Pending>,
    ) -> Result<Outcome> {
        let (user, pull) = (authorize(viewer, repository)?, &candidate.pull);
        if !found.may_merge() {
            return Err(found.refusal());
        }
        let is_forced = self
            .is_forced(viewer, repository, candidate, request, found)
            .await?;
        if found.uses_queue() && request.refuses_queue && !is_forced {
            return Err(MergeError::QueueRequired);
        }
        let method = found.method(repository, request, is_forced)?;
        let later = || {
            Pending::new(
                self.db(),
                pull,
                (viewer, user),
                method,
                &request.options,
                source,
            )
        };
        let is_deferred = if found.is_ready() {
            found.uses_queue()
        } else {
            request.when_ready
        };
        if is_deferred {
            found.require_auto_merge(repository)?;
            Box::pin(require_deferrable(viewer, candidate)).await?;
        }
        if !found.is_ready() && !is_forced {
            if found.lacks(RequirementKind::Statuses) {
                self.start_missing_runs(repository, pull, &candidate.rules, user.id)
                    .await?;
            }
            let is_hopeless =
                found.lacks(RequirementKind::Open) || found.lacks(RequirementKind::Draft);
            if !request.when_ready || is_hopeless {
                return Err(found.refusal());
            }
            if source.is_none() {
                self.enable_auto_merge(pull, &later()?, request.replaces_auto_merge)
                    .await?;
            }
            return Ok(Outcome::Scheduled);
        }
        if found.uses_queue() && !is_forced {
            self.join_queue(pull, &later()?, source).await?;
            return Ok(Outcome::Queued);
        }
        self.merge_now(
            (viewer, repository),
            candidate,
            request,
            found,
            method,
            source,
        )
        .await
    }

    /// Builds the commit of a merge that has been decided, and moves the branch to it.
    async fn merge_now(
        &self,
        (viewer, repository): (&Viewer, &Repository),
        candidate: &Candidate,
        request: &MergeRequest,
        found: &Requirements,
        method: MergeMethod,
        source: Option<&Pending>,
    ) -> Result<Outcome> {
        let user = authorize(viewer, repository)?;
        let (pull, rules, view) = (&candidate.pull, &candidate.rules, &candidate.view);
        let options = &request.options;
        // A rule was evaluated for one base, so the branch must still be there.
        let base = tip(view, &pull.base_branch);
        let base = base.filter(|base| rules.is_empty() || *base == pull.analysis.base);
        let base = base.ok_or(MergeError::Busy)?;
        let recipe = Box::pin(self.recipe(
            viewer,
            user,
            candidate,
            base,
            method,
            (options, repository.merge_settings),
        ))
        .await?;
        let (commit, pack) = recipe
            .build(&self.state().forge, view, base, pull.head())
            .await?;
        let mut intent = Intent {
            recipe: Some(recipe),
            delete_branch: request.options.deletes_branch(repository),
            job_rights: JobRights::of(user),
            is_confined: is_confined(user, source)?,
            may_change_workflows: may_change_workflows(viewer, source)?,
            ..Intent::new(self.db().new_id(), pull, user.id, [base, commit])
        };
        if !found.unmet_rules.is_empty() {
            self.note_override(
                &mut intent,
                (viewer, repository, pull),
                &found.items,
                &found.unmet_rules,
                "request",
            );
        }
        let subject = (viewer, repository);
        let writer = self
            .merge_writer(subject, candidate, found, method, Route::Direct)
            .await?;
        self.carry_out(&writer, pull, (&intent, pack), source)
            .await?;
        Ok(Outcome::Merged(commit))
    }
}
