//! Rulesets seen as branch rules and tag rules: a pattern and its settings.

use std::ops::Deref;
use std::sync::Arc;

use platform_db::id_type;
use runtime::Timestamp;
use serde::Serialize;
use serde_json::json;

use crate::pattern::Pattern;
use crate::ruleset::RulesetRule;
use crate::selection::Selection;
use crate::{
    Allowlist, BranchSettings, EffectiveRules, Person, ProtectionError, Ruleset, RulesetKind,
};

id_type! {
    /// The id of a rule.
    pub struct RuleId;
}

/// A ruleset as settings for the refs that it covers. It dereferences to the settings.
#[derive(Clone, Debug)]
pub struct Rule<S> {
    /// Its id.
    pub id: RuleId,
    /// Its name, which is the pattern of a branch rule or tag rule.
    pub pattern: String,
    /// Its place among its holder's rules, lowest first.
    pub priority: u32,
    /// Its permissions and requirements.
    pub settings: S,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
    /// The ruleset as it was loaded.
    pub ruleset: Arc<Ruleset>,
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
    pub(crate) fn of(ruleset: Arc<Ruleset>) -> Self
    where
        S: Settings,
    {
        Self {
            id: ruleset.id,
            pattern: ruleset.name.clone(),
            priority: ruleset.priority,
            settings: S::of(&ruleset),
            created: ruleset.created,
            updated: ruleset.updated,
            selection: ruleset.conditions.selection(),
            ruleset,
        }
    }

    /// Returns the ruleset that stores the present values of a branch rule or tag rule.
    pub(crate) fn to_ruleset(&self) -> Result<Ruleset, ProtectionError>
    where
        S: Settings,
    {
        let ruleset = Ruleset {
            priority: self.priority,
            ..Ruleset::clone(&self.ruleset)
        };
        ruleset.define_protection(
            &self.pattern,
            &json!(self.settings),
            self.selection.as_ref(),
        )
    }

    /// Returns whether it belongs to an organisation or the site.
    pub fn is_inherited(&self) -> bool {
        self.ruleset.is_inherited()
    }

    /// Returns whether it is edited as a ruleset, and not as a branch rule or tag rule.
    pub fn is_ruleset(&self) -> bool {
        self.ruleset.kind == RulesetKind::Ruleset
    }

    /// Names it for a message, after "the".
    pub fn label(&self) -> String {
        self.ruleset.label()
    }
}

impl BranchRule {
    /// Returns whether a person may delete the branch.
    pub fn may_delete(&self, person: &Person) -> bool {
        match self.is_ruleset() {
            true => {
                person.may_write() && (self.enable_deletion || self.ruleset.bypass.exempts(person))
            }
            false => self.enable_deletion && self.may_push(person),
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
        let administers = match self.is_inherited() {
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
        !self.is_ruleset() && Pattern::is_name(&self.pattern)
    }

    pub(crate) fn is_for_default_branch(&self) -> bool {
        self.ruleset.conditions.names_default_branch()
    }

    /// Returns whether it matches a branch. While there is no `default` branch, any may become that.
    pub(crate) fn covers(&self, branch: &str, default: Option<&str>) -> bool {
        self.ruleset.conditions.matches_ref(branch, default)
    }
}

/// The settings of a branch rule or a tag rule.
pub(crate) trait Settings: Default + Serialize {
    const KIND: RulesetKind;
    /// The name of the pattern's field in REST and in forms.
    const PATTERN_FIELD: &'static str;

    fn compile(pattern: &str) -> Result<Pattern, String>;

    fn of(ruleset: &Ruleset) -> Self;
}

impl Settings for BranchSettings {
    const KIND: RulesetKind = RulesetKind::BranchRule;
    const PATTERN_FIELD: &'static str = "rule_name";

    fn compile(pattern: &str) -> Result<Pattern, String> {
        Pattern::branch(pattern)
    }

    fn of(ruleset: &Ruleset) -> Self {
        ruleset.settings.clone()
    }
}

impl Settings for Allowlist {
    const KIND: RulesetKind = RulesetKind::TagRule;
    const PATTERN_FIELD: &'static str = "name_pattern";

    fn compile(pattern: &str) -> Result<Pattern, String> {
        Pattern::tag(pattern)
    }

    fn of(ruleset: &Ruleset) -> Self {
        match ruleset.rules.first() {
            Some(RulesetRule::TagProtection(list)) => list.clone(),
            _ => Self::default(),
        }
    }
}

/// Rulesets by their kind, each in their order.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    pub(crate) branches: Vec<BranchRule>,
    pub(crate) tags: Vec<TagRule>,
    pub(crate) sets: Vec<Arc<Ruleset>>,
}

impl Rules {
    pub(crate) fn of(rulesets: Vec<Arc<Ruleset>>) -> Self {
        let mut rules = Self::default();
        for it in rulesets {
            match it.kind {
                RulesetKind::BranchRule => rules.branches.push(Rule::of(it)),
                RulesetKind::TagRule => rules.tags.push(Rule::of(it)),
                RulesetKind::Ruleset => rules.sets.push(it),
            }
        }
        rules
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Ruleset> {
        let branches = self.branches.iter().map(|it| &it.ruleset);
        let tags = self.tags.iter().map(|it| &it.ruleset);
        branches.chain(&self.sets).chain(tags).map(|it| &**it)
    }

    pub(crate) fn find(&self, id: RuleId) -> Option<&Ruleset> {
        self.all().find(|it| it.id == id)
    }
}

/// The active rulesets for a repository's branches.
#[derive(Debug)]
pub(crate) struct RepositoryRules {
    /// The inherited ones come first.
    pub(crate) branches: Vec<BranchRule>,
    /// Those for every ref.
    pub(crate) pushes: Vec<BranchRule>,
    /// Loaded only if a rule needs it.
    pub(crate) default_branch: Option<String>,
}

impl RepositoryRules {
    /// Returns every rule that matches a branch.
    pub(crate) fn for_branch(&self, branch: &str) -> Vec<&BranchRule> {
        let all = self.branches.iter();
        all.filter(|rule| rule.covers(branch, self.default_branch.as_deref()))
            .collect()
    }

    /// Like [`Self::for_branch`], as a value of its own.
    pub(crate) fn effective(&self, branch: &str) -> EffectiveRules {
        let rules = self.for_branch(branch).into_iter().cloned().collect();
        EffectiveRules(rules, self.pushes.clone())
    }
}
