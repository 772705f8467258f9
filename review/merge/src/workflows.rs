//! What CI knows about a pull request beyond its statuses.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::statuses::{Status, StatusState};
use domain::{AccountId, Repository, Viewer};
use git_id::ObjectId;
use review_protection::{
    BranchRule, EffectiveRules, ExpectedCheck, RequiredCheck, RequiredWorkflow,
};
use review_pulls::Pull;

use crate::error::Result;
use crate::inputs::Inputs;
use crate::merge::{authorize, require_open};
use crate::{MergeGroup, Merger, Requirement, RequirementKind};

/// What checks report on: the head of a pull request, or its merge group.
#[derive(Clone, Copy, Debug)]
pub struct CheckSubject<'a> {
    /// The pull request.
    pub pull: &'a Pull,
    /// Its group, if the merge queue tests that.
    pub group: Option<&'a MergeGroup>,
}

impl<'a> CheckSubject<'a> {
    /// Returns the head of a pull request as a subject.
    pub fn head(pull: &'a Pull) -> Self {
        Self { pull, group: None }
    }

    /// Returns the commit that gets the statuses.
    pub fn commit(self) -> ObjectId {
        self.group
            .map_or_else(|| self.pull.head(), |group| group.commit)
    }
}

/// The state of a required workflow's latest run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunState {
    /// It succeeded, or its conditions skipped all jobs.
    Passed,
    /// It has not ended.
    Running,
    /// It is a fork's, and waits for approval.
    NeedsApproval,
    /// It failed or was cancelled.
    Failed,
    /// There is none yet.
    Missing,
    /// There can be none, for the reason in this clause.
    Unavailable(String),
}

/// A required workflow, and how a subject stands with it.
#[derive(Clone, Debug)]
pub struct RequiredRun {
    /// The workflow.
    pub workflow: RequiredWorkflow,
    /// The state of its run.
    pub state: RunState,
}

impl RequiredRun {
    /// Returns its state as that of a check.
    pub fn status(&self) -> StatusState {
        match self.state {
            RunState::Passed => StatusState::Success,
            RunState::Running | RunState::NeedsApproval | RunState::Missing => StatusState::Pending,
            RunState::Failed => StatusState::Failure,
            RunState::Unavailable(_) => StatusState::Error,
        }
    }

    /// Describes its state as a clause without a capital or a full stop.
    pub fn describe(&self) -> String {
        let state = match &self.state {
            RunState::Passed => "has passed",
            RunState::Running => "is running",
            RunState::NeedsApproval => "waits for approval",
            RunState::Failed => "failed",
            RunState::Missing => "has not started",
            RunState::Unavailable(reason) => &format!("cannot run, because {reason}"),
        };
        format!("required workflow {} {state}", self.workflow.path)
    }
}

/// The workflows of CI. Each method costs the same statements for any number of subjects.
#[async_trait]
pub trait Workflows: Debug + Send + Sync {
    /// Returns for each subject the checks of its base's workflows. A list may be empty if none is filtered out.
    async fn expected_checks(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
    ) -> Result<Vec<Vec<ExpectedCheck>>>;

    /// Returns the runs of some workflows. `workflows` has a list for each subject.
    async fn required_runs(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
        workflows: &[Vec<RequiredWorkflow>],
    ) -> Result<Vec<Vec<RequiredRun>>>;

    /// Starts, in the background, the required workflows that have no run for a pull request's head.
    async fn start_required(&self, pull: &Pull, actor: AccountId) -> Result<()>;
}

impl Merger {
    /// Connects CI. Without it, no check counts as skipped and no required workflow passes.
    #[must_use]
    pub fn with_workflows(mut self, workflows: impl Workflows + 'static) -> Self {
        self.workflows = Some(Arc::new(workflows));
        self
    }

    /// Compares the required checks with a subject's latest statuses. One that a path filter left out is skipped.
    #[boxed::future]
    pub async fn required_checks(
        &self,
        repository: &Repository,
        subject: CheckSubject<'_>,
        rules: &EffectiveRules,
        statuses: &[Status],
    ) -> Result<Vec<RequiredCheck>> {
        let mut checks = rules.required_checks(statuses);
        if checks.iter().any(RequiredCheck::is_missing) {
            let expected = self.expected_checks(repository, &[subject]).await?.concat();
            RequiredCheck::skip_filtered(&mut checks, &expected);
        }
        Ok(checks)
    }

    /// Returns the state of the workflows that the rules require of a subject.
    #[boxed::future]
    pub async fn required_runs(
        &self,
        repository: &Repository,
        subject: CheckSubject<'_>,
        rules: &EffectiveRules,
    ) -> Result<Vec<RequiredRun>> {
        let workflows = [rules.required_workflows()];
        Ok(self
            .required_runs_of(repository, &[subject], &workflows)
            .await?
            .concat())
    }

    /// Starts the required workflows that have no run, as for a pull request that is older than the rule.
    #[boxed::future]
    pub async fn start_required_workflows(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<()> {
        let actor = authorize(viewer, repository)?.id;
        require_open(pull)?;
        let rules = self
            .protection
            .branch_rules(repository, &pull.base_branch)
            .await?;
        self.start_missing_runs(repository, pull, &rules, actor)
            .await
    }

    #[boxed::future]
    pub(crate) async fn start_missing_runs(
        &self,
        repository: &Repository,
        pull: &Pull,
        rules: &EffectiveRules,
        actor: AccountId,
    ) -> Result<()> {
        let runs = self
            .required_runs(repository, CheckSubject::head(pull), rules)
            .await?;
        let is_missing = runs.iter().any(|it| it.state == RunState::Missing);
        match &self.workflows {
            Some(ci) if is_missing => ci.start_required(pull, actor).await,
            _ => Ok(()),
        }
    }

    pub(crate) async fn required_runs_of(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
        workflows: &[Vec<RequiredWorkflow>],
    ) -> Result<Vec<Vec<RequiredRun>>> {
        let is_needed = workflows.iter().any(|it| !it.is_empty());
        if is_needed && let Some(ci) = &self.workflows {
            return ci.required_runs(repository, subjects, workflows).await;
        }
        let unavailable = |workflow: &RequiredWorkflow| RequiredRun {
            workflow: workflow.clone(),
            state: RunState::Unavailable("this server has no CI".to_owned()),
        };
        Ok(workflows
            .iter()
            .map(|it| it.iter().map(unavailable).collect())
            .collect())
    }

    pub(crate) async fn expected_checks(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
    ) -> Result<Vec<Vec<ExpectedCheck>>> {
        match &self.workflows {
            Some(workflows) if !subjects.is_empty() => {
                workflows.expected_checks(repository, subjects).await
            }
            _ => Ok(vec![Vec::new(); subjects.len()]),
        }
    }
}

impl Inputs<'_> {
    /// Returns a requirement for each workflow that a rule names.
    #[boxed::future]
    pub(crate) async fn workflow_items(
        &self,
        pull: &Pull,
        rule: &BranchRule,
    ) -> Result<Vec<Requirement>> {
        let workflows = rule.ruleset.required_workflows();
        if workflows.is_empty() {
            return Ok(Vec::new());
        }
        let mut runs = self.required_runs(pull).await?;
        runs.retain(|run| workflows.contains(&run.workflow));
        Ok(Vec::from_iter(runs.iter().map(|run| Requirement {
            kind: RequirementKind::Statuses,
            rule_type: "workflows",
            is_met: run.state == RunState::Passed,
            message: format!("The {}.", run.describe()),
        })))
    }
}
