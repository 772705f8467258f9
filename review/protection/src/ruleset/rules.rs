//! The types of rules, their parameters, and the settings that merges derive from them.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

use super::workflows::Workflows;
use super::{Bypass, RulesetKind, Target, read};
use crate::push_rules::PushRule;
use crate::{Allowlist, BranchSettings, ProtectionError};

pub(super) const BRANCH_PROTECTION: &str = "branch_protection";
pub(super) const TAG_PROTECTION: &str = "tag_protection";

/// One rule of a ruleset.
#[derive(Clone, Debug)]
pub(crate) enum RulesetRule {
    Creation,
    Update,
    Deletion,
    NonFastForward,
    RequiredLinearHistory,
    RequiredSignatures,
    PullRequest(PullRequest),
    RequiredStatusChecks(Checks),
    MergeQueue(Queue),
    Workflows(Workflows),
    /// A push rule that has parameters.
    Push(Arc<PushRule>),
    /// The protected files of a branch rule. No document has it.
    ProtectedFiles,
    /// All settings of a branch rule. It [expands](Self::expand) to other rules.
    BranchProtection(Box<BranchSettings>),
    /// The people who may change the tags of a tag rule. It [expands](Self::expand) to other rules.
    TagProtection(Allowlist),
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct PullRequest {
    dismiss_stale_reviews_on_push: bool,
    require_code_owner_review: bool,
    require_last_push_approval: bool,
    required_approving_review_count: u32,
    required_review_thread_resolution: bool,
    allowed_merge_methods: Vec<String>,
    required_reviewers: Vec<crate::RequiredReviewer>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Checks {
    required_status_checks: Vec<Check>,
    strict_required_status_checks_policy: bool,
    pub(crate) do_not_enforce_on_create: bool,
}

impl Checks {
    fn contexts(&self) -> Vec<String> {
        let all = self
            .required_status_checks
            .iter()
            .map(|it| it.context.trim());
        all.filter(|it| !it.is_empty()).map(str::to_owned).collect()
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Check {
    context: String,
}

/// The queue tests and merges each entry alone, so the settings of groups are not read.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Queue {
    check_response_timeout_minutes: u32,
    max_entries_to_build: u32,
    merge_method: String,
}

fn invalid(message: impl Into<String>) -> ProtectionError {
    ProtectionError::invalid("rules", message)
}

/// Parses the `rules` of a document.
pub(super) fn parse(
    list: &Value,
    target: Target,
    kind: RulesetKind,
) -> Result<Vec<RulesetRule>, ProtectionError> {
    let mut rules = Vec::<RulesetRule>::new();
    for given in list.as_array().ok_or_else(|| invalid("give a list"))? {
        let rule = RulesetRule::parse(given, kind)?;
        let name = rule.name();
        if !rule.targets().contains(&target) {
            let target = target.as_str();
            return Err(invalid(format!(
                "this server cannot enforce `{name}` in a {target} ruleset"
            )));
        }
        if rules.iter().any(|it| it.name() == name) {
            return Err(invalid("give each type of rule once"));
        }
        rules.push(rule);
    }
    Ok(rules)
}

impl RulesetRule {
    fn parse(rule: &Value, kind: RulesetKind) -> Result<Self, ProtectionError> {
        let parameters = &rule["parameters"];
        let unreadable = |error: serde_json::Error| invalid(error.to_string());
        Ok(match rule["type"].as_str().unwrap_or_default() {
            "creation" => Self::Creation,
            "update" => Self::Update,
            "deletion" => Self::Deletion,
            "non_fast_forward" => Self::NonFastForward,
            "required_linear_history" => Self::RequiredLinearHistory,
            "required_signatures" => Self::RequiredSignatures,
            "pull_request" => {
                let given: PullRequest = read("rules", parameters)?;
                let is_known = |it: &String| ["merge", "squash", "rebase"].contains(&it.as_str());
                if !given.allowed_merge_methods.iter().all(is_known) {
                    return Err(invalid("a merge method is merge, squash or rebase"));
                }
                Self::PullRequest(given)
            }
            "required_status_checks" => {
                let given: Checks = read("rules", parameters)?;
                if given.contexts().is_empty() {
                    return Err(invalid("name at least one required check"));
                }
                Self::RequiredStatusChecks(given)
            }
            "workflows" => Self::Workflows(Workflows::parse(parameters)?),
            "merge_queue" => Self::MergeQueue(read("rules", parameters)?),
            // Their lists hold ids, which only the editors of branch and tag rules check.
            BRANCH_PROTECTION if kind == RulesetKind::BranchRule => {
                Self::BranchProtection(Deserialize::deserialize(parameters).map_err(unreadable)?)
            }
            TAG_PROTECTION if kind == RulesetKind::TagRule => {
                Self::TagProtection(Allowlist::deserialize(parameters).map_err(unreadable)?)
            }
            name => match PushRule::parse(name, parameters)? {
                Some(rule) => Self::Push(rule),
                None => return Err(invalid(format!("this server cannot enforce `{name:.100}`"))),
            },
        })
    }

    /// Returns the name of its type, which is GitHub's where that has one.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Creation => "creation",
            Self::Update => "update",
            Self::Deletion => "deletion",
            Self::NonFastForward => "non_fast_forward",
            Self::RequiredLinearHistory => "required_linear_history",
            Self::RequiredSignatures => "required_signatures",
            Self::PullRequest(_) => "pull_request",
            Self::RequiredStatusChecks(_) => "required_status_checks",
            Self::MergeQueue(_) => "merge_queue",
            Self::Workflows(_) => "workflows",
            Self::Push(rule) => rule.name,
            Self::ProtectedFiles => "protected_files",
            Self::BranchProtection(_) => BRANCH_PROTECTION,
            Self::TagProtection(_) => TAG_PROTECTION,
        }
    }

    /// Returns the targets of the rulesets that may have it.
    fn targets(&self) -> &'static [Target] {
        match self {
            Self::Creation
            | Self::Update
            | Self::Deletion
            | Self::NonFastForward
            | Self::RequiredLinearHistory
            | Self::RequiredStatusChecks(_) => &[Target::Branch, Target::Tag],
            Self::PullRequest(_)
            | Self::MergeQueue(_)
            | Self::Workflows(_)
            | Self::ProtectedFiles
            | Self::BranchProtection(_) => &[Target::Branch],
            Self::TagProtection(_) => &[Target::Tag],
            Self::RequiredSignatures => &[Target::Branch, Target::Tag, Target::Push],
            Self::Push(rule) => rule.targets(),
        }
    }

    /// Returns the rules for ref updates that it stands for. A branch rule also binds a pusher without write access, such as
    /// the maintainer of a pull request from a fork.
    pub(crate) fn expand(&self, is_writer: bool) -> Vec<Self> {
        let it = match self {
            Self::BranchProtection(settings) => settings,
            Self::TagProtection(_) => return vec![Self::Creation, Self::Update, Self::Deletion],
            other => return vec![other.clone()],
        };
        let is_restricted = !it.enable_push || it.enable_push_whitelist || !is_writer;
        let restricts_force = !it.enable_force_push || it.enable_force_push_allowlist;
        let all = [
            (is_restricted || !it.enable_deletion, Self::Deletion),
            (!it.enable_push, Self::PullRequest(PullRequest::default())),
            (it.enable_push && is_restricted, Self::Update),
            (is_restricted || restricts_force, Self::NonFastForward),
            (it.require_signed_commits, Self::RequiredSignatures),
            (it.require_linear_history, Self::RequiredLinearHistory),
            (!it.protected_file_patterns.is_empty(), Self::ProtectedFiles),
        ];
        all.into_iter().filter(|it| it.0).map(|it| it.1).collect()
    }
}

/// Returns the settings that stand for some rules.
pub(super) fn derive_settings(rules: &[RulesetRule], bypass: &Bypass) -> BranchSettings {
    let mut it = BranchSettings {
        enable_push: true,
        enable_force_push: true,
        enable_deletion: true,
        ignore_stale_approvals: false,
        status_check_job_names: true,
        enable_bypass_allowlist: bypass.merges != Allowlist::default(),
        bypassers: bypass.merges.clone(),
        mergers: bypass.merges.clone(),
        ..BranchSettings::default()
    };
    for rule in rules {
        match rule {
            RulesetRule::BranchProtection(settings) => return BranchSettings::clone(settings),
            RulesetRule::Deletion => it.enable_deletion = false,
            RulesetRule::NonFastForward => it.enable_force_push = false,
            RulesetRule::Update => (it.enable_push, it.enable_merge_whitelist) = (false, true),
            RulesetRule::RequiredLinearHistory => it.require_linear_history = true,
            RulesetRule::RequiredSignatures => it.require_signed_commits = true,
            RulesetRule::PullRequest(given) => {
                (it.enable_push, it.block_on_rejected_reviews) = (false, true);
                it.dismiss_stale_approvals = given.dismiss_stale_reviews_on_push;
                it.require_code_owner_approval = given.require_code_owner_review;
                it.require_last_push_approval = given.require_last_push_approval;
                it.required_approvals = given.required_approving_review_count;
                it.require_resolved_threads = given.required_review_thread_resolution;
                it.merge_methods.clone_from(&given.allowed_merge_methods);
                it.required_reviewers.clone_from(&given.required_reviewers);
            }
            RulesetRule::RequiredStatusChecks(given) => {
                (it.enable_push, it.enable_status_check) = (false, true);
                it.status_check_contexts = given.contexts();
                it.block_on_outdated_branch = given.strict_required_status_checks_policy;
            }
            RulesetRule::Workflows(_) => it.enable_push = false,
            RulesetRule::MergeQueue(given) => {
                (it.enable_push, it.enable_merge_queue) = (false, true);
                it.merge_queue_method = given.merge_method.to_ascii_lowercase();
                it.merge_queue_builds = given.max_entries_to_build;
                it.merge_queue_timeout_minutes = given.check_response_timeout_minutes;
            }
            RulesetRule::Creation
            | RulesetRule::Push(_)
            | RulesetRule::ProtectedFiles
            | RulesetRule::TagProtection(_) => {}
        }
    }
    it.enable_checked_push = it.enable_status_check && !it.enable_merge_whitelist;
    it
}
