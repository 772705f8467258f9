//! Rules, and which of them apply to a ref.

use std::ops::Deref;

use platform_db::id_type;
use runtime::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::pattern::Pattern;
use crate::selection::Selection;
use crate::{Allowlist, BranchSettings, EffectiveRules, Person};

/// In a rule of an organisation, the pattern for each repository's default branch. No branch can
/// have this name.
pub(crate) const DEFAULT_BRANCH: &str = "~DEFAULT_BRANCH";

id_type! {
    /// The id of a rule.
    pub struct RuleId;
}

/// Settings for the refs that match a pattern. It dereferences to the settings.
#[derive(Clone, Debug)]
pub struct Rule<S> {
    /// Its id.
    pub id: RuleId,
    /// Its pattern, which is also its name.
    pub pattern: String,
    /// Its place among its holder's rules, lowest first.
    pub priority: u32,
    /// Its permissions and requirements.
    pub settings: S,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
    /// The number of times that it was saved; 0 for a new rule.
    pub(crate) revision: u64,
    pub(crate) compiled: Pattern,
    /// The repositories of an organisation's rule; `None` for a repository's own.
    pub(crate) selection: Option<Selection>,
}

/// A rule for branches.
pub type BranchRule = Rule<BranchSettings>;

/// A rule for tags: who may create, move and delete them.
pub(crate) type TagRule = Rule<Allowlist>;

impl<S> Deref for Rule<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.settings
    }
}

impl<S> Rule<S> {
    /// Returns whether it belongs to an organisation.
    pub fn is_of_organization(&self) -> bool {
        self.selection.is_some()
    }

    /// Returns whether it applies to a repository of this name.
    pub(crate) fn selects(&self, name: &str) -> bool {
        self.selection.as_ref().is_none_or(|it| it.contains(name))
    }

    fn label_as(&self, kind: &str) -> String {
        let holder = if self.is_of_organization() {
            "organisation's "
        } else {
            ""
        };
        format!("{holder}{kind} rule \"{}\"", self.pattern)
    }
}

impl BranchRule {
    /// Names it for a message, after "the".
    pub fn label(&self) -> String {
        match &self.ruleset {
            Some(_) if self.is_of_organization() => {
                format!("organisation's ruleset \"{}\"", self.pattern)
            }
            Some(_) => format!("ruleset \"{}\"", self.pattern),
            None => self.label_as(BranchSettings::KIND),
        }
    }

    /// Returns whether a person may merge despite its unmet requirements. The administrators of an
    /// organisation's rule are the owners of that organisation.
    pub fn may_override(&self, person: &Person) -> bool {
        self.exempts_administrator(person) || self.exempts_listed(person)
    }

    /// Returns whether a person may merge although the required checks have not passed.
    pub fn may_skip_checks(&self, person: &Person) -> bool {
        self.exempts_administrator(person)
            || self.exempts_listed(person) && !self.bypass_allowlist_needs_checks
    }

    fn exempts_administrator(&self, person: &Person) -> bool {
        let administers = match self.is_of_organization() {
            true => person.is_owner(),
            false => person.is_administrator(),
        };
        administers && !self.block_admin_merge_override && self.may_merge(person)
    }

    fn exempts_listed(&self, person: &Person) -> bool {
        self.enable_bypass_allowlist && self.bypassers.includes(person) && self.may_merge(person)
    }

    /// Returns why a person may push without a pull request, and whether the commit must have passed its checks.
    pub(crate) fn push_exemption(&self, person: &Person) -> Option<(&'static str, bool)> {
        let needs_pull = self.required_approvals > 0
            || self.block_on_rejected_reviews
            || self.block_on_official_review_requests
            || self.require_code_owner_approval
            || self.require_last_push_approval
            || self.require_resolved_threads
            || self.block_on_critical_findings
            || self.enable_merge_queue;
        let is_pusher = self.may_merge(person)
            && (!self.enable_push_whitelist || self.pushers.includes(person));
        if self.enable_admin_push && self.exempts_administrator(person) {
            Some(("administrator", false))
        } else if self.bypass_allowlist_pushes && self.exempts_listed(person) {
            Some((
                "bypass_list",
                self.enable_status_check && self.bypass_allowlist_needs_checks,
            ))
        } else {
            (self.enable_checked_push && self.enable_status_check && is_pusher && !needs_pull)
                .then_some(("passed_checks", true))
        }
    }

    /// Returns whether its pattern is the name of one branch.
    pub(crate) fn is_for_one_branch(&self) -> bool {
        self.ruleset.is_none() && matches!(self.compiled, Pattern::Name(_))
    }

    pub(crate) fn is_for_default_branch(&self) -> bool {
        match &self.ruleset {
            Some(set) => set.names_default_branch(),
            None => self.is_of_organization() && self.pattern == DEFAULT_BRANCH,
        }
    }

    /// Returns whether it matches a branch. While there is no `default` branch, any may become that.
    pub(crate) fn covers(&self, branch: &str, default: Option<&str>) -> bool {
        if let Some(set) = &self.ruleset {
            return set.covers_branch(branch, default);
        }
        match self.is_for_default_branch() {
            true => default.is_none_or(|default| default == branch),
            false => self.compiled.matches(branch),
        }
    }
}

impl TagRule {
    pub(crate) fn label(&self) -> String {
        self.label_as(Allowlist::KIND)
    }
}

/// The settings of one kind of rule.
pub(crate) trait Settings: Default + Serialize + DeserializeOwned {
    /// The stored name of the kind.
    const KIND: &'static str;
    /// The name of the pattern's field in REST and in forms.
    const PATTERN_FIELD: &'static str;
    /// The audit actions for creating, editing and deleting a rule.
    const ACTIONS: [&'static str; 3];

    fn compile(pattern: &str) -> Result<Pattern, String>;

    fn of_branch(&self) -> Option<&BranchSettings> {
        None
    }
}

impl Settings for BranchSettings {
    const KIND: &'static str = "branch";
    const PATTERN_FIELD: &'static str = "rule_name";
    const ACTIONS: [&'static str; 3] = [
        "branch_protection.create",
        "branch_protection.edit",
        "branch_protection.delete",
    ];

    fn compile(pattern: &str) -> Result<Pattern, String> {
        Pattern::branch(pattern)
    }

    fn of_branch(&self) -> Option<&BranchSettings> {
        Some(self)
    }
}

impl Settings for Allowlist {
    const KIND: &'static str = "tag";
    const PATTERN_FIELD: &'static str = "name_pattern";
    const ACTIONS: [&'static str; 3] = [
        "tag_protection.create",
        "tag_protection.edit",
        "tag_protection.delete",
    ];

    fn compile(pattern: &str) -> Result<Pattern, String> {
        Pattern::tag(pattern)
    }
}

/// The rules of one repository or organisation, by priority.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    pub(crate) branches: Vec<BranchRule>,
    pub(crate) tags: Vec<TagRule>,
    /// Its rulesets, for branches and for tags.
    pub(crate) sets: Vec<BranchRule>,
}

/// All rules that apply to a repository.
#[derive(Debug, Default)]
pub(crate) struct RepositoryRules {
    pub(crate) own: Rules,
    /// Those of its organisation that select it. Its branch rules include all active rulesets.
    pub(crate) inherited: Rules,
    /// Loaded only if a rule needs it.
    pub(crate) default_branch: Option<String>,
}

impl RepositoryRules {
    pub(crate) fn is_empty(&self) -> bool {
        [&self.own, &self.inherited]
            .iter()
            .all(|it| it.branches.is_empty() && it.tags.is_empty())
    }

    /// Returns every rule that matches a branch, the inherited ones first.
    pub(crate) fn for_branch(&self, branch: &str) -> Vec<&BranchRule> {
        let all = self.inherited.branches.iter().chain(&self.own.branches);
        all.filter(|rule| rule.covers(branch, self.default_branch.as_deref()))
            .collect()
    }

    /// Like [`Self::for_branch`], as a value of its own.
    pub(crate) fn effective(&self, branch: &str) -> EffectiveRules {
        EffectiveRules(self.for_branch(branch).into_iter().cloned().collect())
    }

    /// Returns every tag rule that matches a tag, the inherited ones first.
    pub(crate) fn for_tag(&self, tag: &str) -> Vec<&TagRule> {
        let all = self.inherited.tags.iter().chain(&self.own.tags);
        all.filter(|rule| rule.compiled.matches(tag)).collect()
    }
}
