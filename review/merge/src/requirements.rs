//! The conditions for merging a pull request.

use std::fmt::Display;

use domain::repositories::MergeMethod;
use domain::statuses::StatusState;
use domain::{Action, Repository, Viewer};
use review_findings::Gate;
use review_protection::{
    BranchRule, BranchSettings, EffectiveRules, Person, RequiredCheck, Target,
};
use review_pulls::{Mergeability, Pull, shows_merge};
use tracker_core::Kind;

use crate::error::Result;
use crate::inputs::Inputs;
use crate::limits::LISTED_NAMES;
use crate::merge::{Candidate, authorize};
use crate::{Merger, Requirement, RequirementKind, Requirements};

/// The purpose of an evaluation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Purpose {
    /// The chosen method; by default the first allowed one.
    pub(crate) method: Option<MergeMethod>,
    /// Whether the reported statuses must pass if the rule requires none, as for auto-merge.
    pub(crate) awaits_all_statuses: bool,
}

impl RequirementKind {
    pub(crate) fn is_overridden(self, rule: &BranchRule, person: &Person) -> bool {
        match self {
            Self::Statuses | Self::UpToDate => rule.may_skip_checks(person),
            _ => rule.may_override(person),
        }
    }

    /// Returns a requirement that is unmet if there is a problem, and otherwise has the message `met`.
    pub(crate) fn item(self, problem: Option<String>, met: &str) -> Requirement {
        Requirement {
            kind: self,
            rule_type: self.rule_type(),
            is_met: problem.is_none(),
            message: problem.unwrap_or_else(|| met.to_owned()),
        }
    }

    fn unmet(self, message: impl Into<String>) -> Requirement {
        self.item(Some(message.into()), "")
    }
}

/// Joins the first few names, and counts the others.
pub(crate) fn list(names: impl IntoIterator<Item: Display>) -> String {
    let mut names = names.into_iter();
    let shown = names
        .by_ref()
        .take(LISTED_NAMES)
        .map(|name| name.to_string());
    let shown = Vec::from_iter(shown).join(", ");
    match names.count() {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// Returns `text` and the names as a sentence, if there are any.
pub(crate) fn naming(text: &str, names: impl IntoIterator<Item: Display>) -> Option<String> {
    let names = list(names);
    (!names.is_empty()).then(|| format!("{text}: {names}."))
}

/// Formats a number with a noun in the singular or plural.
pub(crate) fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

impl Merger {
    /// Evaluates whether the viewer can merge a pull request that [`Pulls::get`] returned.
    ///
    /// [`Pulls::get`]: review_pulls::Pulls::get
    #[boxed::future]
    pub async fn requirements(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Requirements> {
        let inputs = Inputs::load(self, viewer, repository, vec![pull]).await?;
        inputs.requirements(pull).await
    }

    #[boxed::future]
    pub(crate) async fn evaluate(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        candidate: &Candidate,
        purpose: Purpose,
    ) -> Result<Requirements> {
        let (pull, rules, view) = (&candidate.pull, &candidate.rules, &candidate.view);
        let inputs = Inputs::of_pull(self, (viewer, repository, pull), rules, Some(view));
        inputs.evaluate(pull, purpose).await
    }

    pub(crate) async fn gate(&self, repository: &Repository, pull: &Pull) -> Result<Gate> {
        match &self.findings {
            Some(findings) => Ok(findings.gate(repository, pull).await?),
            None => Ok(Gate::Disabled),
        }
    }
}

impl Inputs<'_> {
    pub(crate) async fn requirements(&self, pull: &Pull) -> Result<Requirements> {
        tracker_core::authorize(self.viewer, self.repository, Kind::Pull, Action::Read)?;
        self.evaluate(pull, Purpose::default()).await
    }

    /// The one evaluator of the rules, for merges and for lists.
    #[boxed::future]
    pub(crate) async fn evaluate(&self, pull: &Pull, purpose: Purpose) -> Result<Requirements> {
        let (viewer, repository, rules) = (self.viewer, self.repository, self.rules(pull));
        let lacks_key = rules
            .with_push_rulesets()
            .any(|rule| rule.require_signed_commits)
            && self.lacks_key().await?;
        let mut found = Requirements {
            head: pull.head(),
            items: state_items(pull),
            methods: methods(repository, rules, lacks_key),
            may_override: false,
            unmet_rules: Vec::new(),
            outcomes: Vec::new(),
        };
        if found.lacks(RequirementKind::Open) {
            found
                .items
                .extend(permission_item(viewer, repository, None));
            return Ok(found);
        }
        let method = purpose.method.or(found.methods.first().copied());
        let blockers = self.open_blockers(pull);
        let statuses = async {
            match purpose.awaits_all_statuses && !rules.requires_statuses() {
                true => self.status_item(pull, None).await.map(Some),
                false => Ok(None),
            }
        };
        let has_rules = rules.with_push_rulesets().next().is_some();
        let person = async {
            match has_rules {
                true => self.person().await,
                false => Ok(Person::default()),
            }
        };
        let (blockers, statuses, person) = tokio::try_join!(blockers, statuses, person)?;
        if blockers > 0 {
            let message = format!("It is blocked by {}.", count(blockers, "open issue"));
            found
                .items
                .push(RequirementKind::Dependencies.unmet(message));
        }
        found.items.extend(statuses);
        let mut overrides_all = has_rules;
        for rule in rules.with_push_rulesets() {
            let items = self.rule_items(pull, rule, method, lacks_key).await?;
            found.add_outcomes(rule, &items, &person, method);
            found
                .unmet_rules
                .extend(items.iter().any(|item| !item.is_met).then(|| rule.label()));
            for mut item in items {
                overrides_all &= item.is_met || item.kind.is_overridden(rule, &person);
                let is_complete =
                    [RequirementKind::Queue, RequirementKind::PushRules].contains(&item.kind);
                if !item.is_met && rule.is_inherited() && !is_complete {
                    item.message = format!("{} The {} requires this.", item.message, rule.label());
                }
                if !found.items.contains(&item) {
                    found.items.push(item);
                }
            }
        }
        let refusing = rules.iter().find(|rule| !rule.may_merge(&person));
        found
            .items
            .extend(permission_item(viewer, repository, refusing));
        let unmet = || found.items.iter().filter(|item| !item.is_met);
        found.may_override = overrides_all
            && unmet().next().is_some()
            && unmet().all(|item| item.kind.is_overridable());
        Ok(found)
    }

    #[boxed::future]
    async fn rule_items(
        &self,
        pull: &Pull,
        rule: &BranchRule,
        method: Option<MergeMethod>,
        lacks_key: bool,
    ) -> Result<Vec<Requirement>> {
        let commits = self.commit_items(pull, rule, method, lacks_key);
        if rule.ruleset.target == Target::Push {
            return commits.await;
        }
        let (rules, view) = (self.rules(pull), self.view().await?);
        let range = [pull.analysis.merge_base, pull.analysis.base, pull.head()];
        let statuses = async {
            match rule.enable_status_check {
                true => self.status_item(pull, Some(&rule.settings)).await.map(Some),
                false => Ok(None),
            }
        };
        let (statuses, commits, reviews) =
            tokio::try_join!(statuses, commits, self.review_items(pull, rule))?;
        let mut items = Vec::from_iter(statuses.into_iter().chain(reviews));
        items.extend(self.workflow_items(pull, rule).await?);
        items.extend(commits);
        if rule.block_on_critical_findings {
            items.push(self.findings_item(pull).await?);
        }
        let is_as_shown = view
            .run(move |services| shows_merge(services, range))
            .await?;
        if !is_as_shown {
            let message = "The merge would differ from the changes shown; update the branch. \
                If it is protected, propose a new branch that merges it with the base.";
            items.push(RequirementKind::UpToDate.unmet(message));
        }
        // Another rule's queue also brings the branch up to date, so this rule then depends on it.
        if rule.enable_merge_queue || (rule.block_on_outdated_branch && rules.queue().is_some()) {
            items.push(queue_item(pull));
        } else if rule.block_on_outdated_branch && is_as_shown {
            let behind = pull.analysis.behind as u64;
            let problem = (behind > 0).then(|| {
                format!(
                    "The branch is {} behind its base; update it.",
                    count(behind, "commit")
                )
            });
            items.push(
                RequirementKind::UpToDate.item(problem, "The branch is up to date with its base."),
            );
        }
        Ok(items)
    }

    pub(crate) async fn findings_item(&self, pull: &Pull) -> Result<Requirement> {
        let problem = match self.gate(pull).await? {
            Gate::Clear => None,
            Gate::Disabled => {
                Some("The branch rule needs security scans, but scanning is off.".to_owned())
            }
            Gate::Pending => Some("The security scans have not finished.".to_owned()),
            Gate::Incomplete(sources) => naming("Security scans failed or ended early", sources),
            Gate::Unchecked(files) => naming("Changed files were not checked", files).map(|text| {
                format!("{text} A writer can accept them under Checks, in the automated review.")
            }),
            Gate::Blocked(open) => Some(format!(
                "It has {}; fix or dismiss each.",
                count(open, "critical security finding")
            )),
        };
        Ok(RequirementKind::Findings.item(problem, "There are no critical security findings."))
    }

    /// Returns the requirement for the statuses that a rule names, or else for all reported ones.
    pub(crate) async fn status_item(
        &self,
        pull: &Pull,
        rule: Option<&BranchSettings>,
    ) -> Result<Requirement> {
        let statuses = self.statuses(pull).await?;
        let checks: Vec<(String, Option<StatusState>)> = match rule {
            Some(rule) => {
                let mut checks = rule.required_checks(&statuses);
                if checks.iter().any(RequiredCheck::is_missing) {
                    let expected = self.expected_checks(pull).await?;
                    RequiredCheck::skip_filtered(&mut checks, &expected);
                }
                checks
                    .into_iter()
                    .map(|it| (it.pattern, it.state))
                    .collect()
            }
            None => statuses
                .into_iter()
                .map(|it| (it.context, Some(it.state)))
                .collect(),
        };
        let sentence = |text: &str, applies: fn(Option<StatusState>) -> bool| {
            let names = checks.iter().filter(|(_, state)| applies(*state));
            naming(
                text,
                names.map(|(name, _)| if name == "*" { "all checks" } else { name }),
            )
        };
        let problems = [
            sentence("Required checks failed", |state| {
                state.is_some_and(StatusState::has_failed)
            }),
            sentence("Required checks are running", |state| {
                state == Some(StatusState::Pending)
            }),
            sentence("Required checks have not been reported", |state| {
                state.is_none()
            }),
        ];
        let problem = problems
            .into_iter()
            .flatten()
            .reduce(|all, next| format!("{all} {next}"));
        Ok(RequirementKind::Statuses.item(problem, "All required checks have passed."))
    }
}

/// Returns the allowed methods, the default first. Without a key for required signatures, no method may
/// make a commit.
fn methods(repository: &Repository, rules: &EffectiveRules, lacks_key: bool) -> Vec<MergeMethod> {
    let settings = repository.merge_settings;
    let of_queue = rules
        .iter()
        .filter(|rule| rule.enable_merge_queue)
        .find_map(|rule| rule.queue_method());
    let mut methods = of_queue.map_or_else(|| settings.methods().collect(), |only| vec![only]);
    methods.retain(|method| rules.iter().all(|rule| rule.allows_method(*method)));
    methods.retain(|method| !lacks_key || *method == MergeMethod::FastForward);
    methods.sort_by_key(|method| *method != settings.default_method());
    methods
}

/// Returns the requirement of a merge queue, which only the queue itself meets.
pub(crate) fn queue_item(pull: &Pull) -> Requirement {
    let branch = &pull.base_branch;
    RequirementKind::Queue.unmet(format!(
        "Pull requests reach {branch} through its merge queue."
    ))
}

/// Returns the requirements that need no query.
pub(crate) fn state_items(pull: &Pull) -> Vec<Requirement> {
    if let Some(restack) = pull.restack.as_ref().filter(|_| pull.is_open()) {
        let (parent, base) = (restack.parent, &restack.base);
        return vec![RequirementKind::Stack.unmet(match &restack.problem {
            Some(problem) => format!("It must follow #{parent} onto {base}. {problem}"),
            None => format!("It is following #{parent} onto {base}."),
        })];
    }
    let ended = match () {
        () if pull.merge.is_some() => Some("The pull request is merged."),
        () if !pull.is_open() => Some("The pull request is closed."),
        () if pull.is_purged() => Some(review_pulls::PURGED_NOTICE),
        () if !pull.has_base_branch => Some("The base branch was deleted; choose another one."),
        () => pull.refusal.as_ref().map(|it| it.reason.as_str()),
    };
    if let Some(message) = ended {
        return vec![RequirementKind::Open.unmet(message)];
    }
    let problem = match pull.analysis.mergeability {
        Mergeability::Clean => None,
        Mergeability::Conflicts => {
            let paths = list(pull.analysis.conflicts.iter().map(|it| &it.path));
            Some(format!("The branch has conflicts with its base: {paths}."))
        }
        Mergeability::UpToDate => {
            Some("The base branch already has all of its commits.".to_owned())
        }
        Mergeability::Unrelated => Some("The branches have no common history.".to_owned()),
        Mergeability::TooLarge => {
            Some("The change is too large to merge here; merge it with git and push.".to_owned())
        }
    };
    let draft = "The pull request is a draft; mark it as ready for review.";
    let draft = pull
        .issue
        .is_draft
        .then(|| RequirementKind::Draft.unmet(draft));
    let conflicts =
        RequirementKind::Conflicts.item(problem, "The branch has no conflicts with its base.");
    draft.into_iter().chain([conflicts]).collect()
}

/// Returns the unmet requirement, if the viewer may not merge.
fn permission_item(
    viewer: &Viewer,
    repository: &Repository,
    refusing: Option<&BranchRule>,
) -> Option<Requirement> {
    let message = match refusing {
        _ if repository.archived.is_some() => "The repository is archived.".to_owned(),
        _ if authorize(viewer, repository).is_err() => {
            "Only users with write access can merge.".to_owned()
        }
        Some(rule) => format!("The {} does not allow you to merge.", rule.label()),
        None => return None,
    };
    Some(RequirementKind::Permission.unmet(message))
}
