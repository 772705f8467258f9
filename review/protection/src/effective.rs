//! The rules that apply to one branch.

use std::ops::Deref;

use domain::statuses::Status;

use crate::{BranchRule, BranchSettings, RequiredCheck};

/// Every active ruleset that matches, of the site, the organisation and the repository in this order. Each
/// must be satisfied on its own, so none can weaken another.
#[derive(Clone, Debug, Default)]
pub struct EffectiveRules(
    pub(crate) Vec<BranchRule>,
    /// The active push rulesets. They do not make a branch protected.
    pub(crate) Vec<BranchRule>,
);

impl Deref for EffectiveRules {
    type Target = [BranchRule];

    fn deref(&self) -> &[BranchRule] {
        &self.0
    }
}

impl From<BranchRule> for EffectiveRules {
    fn from(rule: BranchRule) -> Self {
        Self(vec![rule], Vec::new())
    }
}

impl EffectiveRules {
    /// Returns the rules, and then the repository's active push rulesets.
    pub fn with_push_rulesets(&self) -> impl Iterator<Item = &BranchRule> {
        self.0.iter().chain(&self.1)
    }

    /// Returns the rule that stands for all where an API has room for one name: the repository's rule for exactly this
    /// branch, or else its first pattern, or else the last inherited rule.
    pub fn principal(&self) -> Option<&BranchRule> {
        let own = self
            .iter()
            .filter(|rule| !rule.is_inherited() && !rule.is_ruleset());
        own.min_by_key(|rule| !rule.is_for_one_branch())
            .or(self.last())
    }

    /// Describes all rules as one, for an API's response; `None` without any. Decisions ask each rule instead.
    pub fn combined(&self) -> Option<BranchSettings> {
        let all = self.iter().map(|rule| rule.settings.clone());
        all.reduce(BranchSettings::combine)
    }

    /// Returns the rule whose settings the merge queue uses, if any requires one.
    pub fn queue(&self) -> Option<&BranchRule> {
        self.iter().find(|rule| rule.enable_merge_queue)
    }

    /// Returns whether any rule requires statuses.
    pub fn requires_statuses(&self) -> bool {
        self.iter().any(|rule| rule.enable_status_check)
    }

    /// Returns whether any rule requires the check with this context and, for a CI job, this name.
    pub fn requires_check(&self, context: &str, job_name: Option<&str>) -> bool {
        self.iter()
            .any(|rule| rule.requires_check(context, job_name))
    }

    /// Compares the required contexts of all rules with a commit's latest statuses.
    pub fn required_checks(&self, statuses: &[Status]) -> Vec<RequiredCheck> {
        let mut checks = Vec::new();
        for check in self.iter().flat_map(|rule| rule.required_checks(statuses)) {
            if !checks.contains(&check) {
                checks.push(check);
            }
        }
        checks
    }
}
