//! Rules, and which of them apply to a ref.

use std::ops::Deref;

use platform_db::id_type;
use runtime::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::pattern::Pattern;
use crate::{Allowlist, BranchSettings};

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
    /// Its place among the repository's rules, lowest first.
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

/// The settings of one kind of rule.
pub(crate) trait Settings: Default + Serialize + DeserializeOwned {
    /// The stored name of the kind.
    const KIND: &'static str;
    /// The name of the pattern's field in REST and in forms.
    const PATTERN_FIELD: &'static str;
    /// The audit actions for creating, editing and deleting a rule.
    const ACTIONS: [&'static str; 3];

    fn compile(pattern: &str) -> Result<Pattern, String>;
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

/// All rules of a repository, by priority.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    pub(crate) branches: Vec<BranchRule>,
    pub(crate) tags: Vec<TagRule>,
}

impl Rules {
    pub(crate) fn for_branch(&self, branch: &str) -> Option<&BranchRule> {
        self.branches.iter().find(|it| it.compiled.matches(branch))
    }

    pub(crate) fn for_tag(&self, tag: &str) -> Vec<&TagRule> {
        let rules = self.tags.iter();
        rules.filter(|rule| rule.compiled.matches(tag)).collect()
    }
}
