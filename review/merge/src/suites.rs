//! What each rule says about a merge, for its rule suite.
//!
//! The rulesets in the mode `evaluate` go through the same evaluator as the active ones, and only when a merge is made or refused.

use std::sync::Arc;

use domain::repositories::MergeMethod;
use domain::{Repository, Viewer};
use frontend_core::error::error_chain;
use frontend_core::new_commit::branch_name;
use git_serve::RefCommand;
use git_store::{CommitWriter, PushOrigin};
use review_protection::{BranchRule, MergeOutcomes, Person, RuleOutcome, RuleResult};

use crate::error::Result;
use crate::inputs::Inputs;
use crate::merge::Candidate;
use crate::requirements::Purpose;
use crate::{MergeError, Merger, Requirement, RequirementKind, Requirements};

const PULL_REQUEST: &str = "pull_request";
const STATUSES: &str = "required_status_checks";
const QUEUE: &str = "merge_queue";

/// The way by which a merge reaches its branch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    Direct,
    Queue,
}

impl RequirementKind {
    /// Returns the type of the rule that usually asks for it.
    pub(crate) fn rule_type(self) -> &'static str {
        match self {
            Self::Statuses => STATUSES,
            Self::Queue => QUEUE,
            Self::Findings => "code_scanning",
            Self::SignedCommits => "required_signatures",
            Self::LinearHistory => "required_linear_history",
            Self::ProtectedFiles => "protected_files",
            _ => PULL_REQUEST,
        }
    }
}

impl Requirements {
    /// Adds the outcomes of one ruleset. A violation that the person may override is a bypass.
    pub(crate) fn add_outcomes(
        &mut self,
        rule: &BranchRule,
        items: &[Requirement],
        person: &Person,
        method: Option<MergeMethod>,
    ) {
        let mut add = |rule_type: &str, problem: Option<&str>, is_exempt: bool| {
            let result = match (problem, is_exempt) {
                (None, _) => RuleResult::Pass,
                (Some(_), true) => RuleResult::Bypass,
                (Some(_), false) => RuleResult::Fail,
            };
            let details = problem.unwrap_or_default();
            self.outcomes
                .push(RuleOutcome::new(&rule.ruleset, rule_type, result, details));
        };
        for item in items {
            let rule_type = match item.kind {
                RequirementKind::UpToDate if rule.block_on_outdated_branch => STATUSES,
                _ => item.rule_type,
            };
            let problem = (!item.is_met).then_some(item.message.as_str());
            add(rule_type, problem, item.kind.is_overridden(rule, person));
        }
        if !rule.may_merge(person) {
            add(
                "update",
                Some("The rule does not allow this account to merge."),
                false,
            );
        }
        let is_reported = items
            .iter()
            .any(|it| it.kind == RequirementKind::LinearHistory && !it.is_met);
        if let Some(method) = method.filter(|it| !is_reported && !rule.allows_method(*it)) {
            let problem = format!("The merge method {} is not allowed.", method.as_str());
            add(PULL_REQUEST, Some(&problem), rule.may_override(person));
        }
    }
}

fn set_passed(outcome: &mut RuleOutcome) {
    outcome.result = RuleResult::Pass;
    outcome.details.clear();
}

impl Merger {
    /// Returns the writer for a merge that has been decided. Its push gets the outcomes of the requirements in its suite.
    #[boxed::future]
    pub(crate) async fn merge_writer(
        &self,
        (viewer, repository): (&Viewer, &Repository),
        candidate: &Candidate,
        found: &Requirements,
        method: MergeMethod,
        route: Route,
    ) -> Result<CommitWriter> {
        let mut outcomes = found.outcomes.clone();
        outcomes.extend(
            self.try_rules(viewer, repository, candidate, Some(method))
                .await,
        );
        for it in outcomes
            .iter_mut()
            .filter(|it| it.result != RuleResult::Pass)
        {
            match route {
                // The queue has waited for the checks of its group, and overrides nothing.
                Route::Queue if it.is_active() || it.rule_type == QUEUE => set_passed(it),
                Route::Direct if it.is_active() => it.result = RuleResult::Bypass,
                _ => {}
            }
        }
        let mut writer = self.writer(viewer, repository, PushOrigin::Merge).await?;
        let number = candidate.pull.number();
        writer.note = Some(Arc::new(MergeOutcomes { number, outcomes }));
        Ok(writer)
    }

    /// Records a user's request to merge, if a rule was among the reasons for which it failed.
    #[boxed::future]
    pub(crate) async fn record_refusal(
        &self,
        (viewer, repository): (&Viewer, &Repository),
        candidate: &Candidate,
        (found, method): (Requirements, Option<MergeMethod>),
        error: MergeError,
    ) -> MergeError {
        let (pull, mut outcomes) = (&candidate.pull, found.outcomes);
        match &error {
            MergeError::QueueRequired => {}
            // The request would have joined the queue.
            MergeError::Unmet(_) | MergeError::Method { .. } => {
                outcomes.retain(|it| it.rule_type != QUEUE)
            }
            _ => return error,
        }
        for it in outcomes
            .iter_mut()
            .filter(|it| it.result == RuleResult::Bypass)
        {
            it.result = RuleResult::Fail;
        }
        if outcomes.iter().any(|it| it.result == RuleResult::Fail)
            && let Ok(name) = branch_name(&pull.base_branch)
        {
            let method = method.or(found.methods.first().copied());
            outcomes.extend(self.try_rules(viewer, repository, candidate, method).await);
            let (old, new, number) = (pull.analysis.base, pull.head(), pull.number());
            let (update, merge) = (
                RefCommand { name, old, new },
                MergeOutcomes { number, outcomes },
            );
            self.protection
                .record_refused_merge((viewer, repository), &update, &merge);
        }
        error
    }

    /// Evaluates the rulesets in the mode `evaluate`. They never fail a merge, not even by an error.
    #[boxed::future]
    async fn try_rules(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        candidate: &Candidate,
        method: Option<MergeMethod>,
    ) -> Vec<RuleOutcome> {
        let Candidate {
            pull, trials, view, ..
        } = candidate;
        if trials.with_push_rulesets().next().is_none() {
            return Vec::new();
        }
        let inputs = Inputs::of_pull(self, (viewer, repository, pull), trials, Some(view));
        let purpose = Purpose {
            method,
            awaits_all_statuses: false,
        };
        match inputs.evaluate(pull, purpose).await {
            Ok(mut found) => {
                // Such a ruleset starts no runs, so their absence says nothing.
                found.outcomes.retain(|it| it.rule_type != "workflows");
                found.outcomes
            }
            Err(error) => {
                let error = error_chain(&error);
                tracing::warn!(%error, "cannot evaluate a ruleset for a merge");
                let details = "The ruleset could not be evaluated.";
                let unknown = |it: &BranchRule| {
                    RuleOutcome::new(&it.ruleset, "unknown", RuleResult::Fail, details)
                };
                trials.with_push_rulesets().map(unknown).collect()
            }
        }
    }
}
