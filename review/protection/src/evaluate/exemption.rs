//! Who may violate a rule.

use std::sync::Arc;

use git_store::{CheckError, PushOrigin};

use super::check::Check;
use crate::ruleset::RulesetRule;
use crate::{BranchRule, Person, RulesetKind, Target};

impl Check<'_> {
    /// Returns the exemption by which the actor may violate a rule, under its name in the audit log.
    pub(super) async fn exemption(
        &self,
        rule: &RulesetRule,
    ) -> Result<Option<&'static str>, CheckError> {
        let (ruleset, person) = (self.ruleset, self.evaluator.person().await?);
        if ruleset.bypass.exempts(person) {
            return Ok(Some("bypass_list"));
        }
        if self.is_allowed(rule, person) {
            return Ok(Some("allowlist"));
        }
        if ruleset.target == Target::Tag {
            return Ok(None);
        }
        let is_about_pushing = matches!(
            rule,
            RulesetRule::Creation
                | RulesetRule::Update
                | RulesetRule::PullRequest(_)
                | RulesetRule::MergeQueue(_)
                | RulesetRule::Workflows(_)
                | RulesetRule::RequiredStatusChecks(_)
        );
        let is_about_files = matches!(rule, RulesetRule::ProtectedFiles);
        let is_about_commits = matches!(
            rule,
            RulesetRule::RequiredSignatures
                | RulesetRule::RequiredLinearHistory
                | RulesetRule::Push(_)
        );
        // No pull request could create the first branches.
        if (is_about_pushing || is_about_files)
            && ruleset.is_inherited()
            && self.evaluator.is_initial().await?
        {
            return Ok(Some("first_push"));
        }
        let view = BranchRule::of(Arc::clone(ruleset));
        if is_about_pushing && ruleset.kind == RulesetKind::BranchRule {
            return self.direct_push(&view, person).await;
        }
        let is_merge = self.evaluator.attempt.origin == PushOrigin::Merge;
        let is_overridden =
            is_merge && (is_about_files || is_about_commits) && view.may_override(person);
        Ok(is_overridden.then_some("merge"))
    }

    /// Returns whether the lists of a branch rule or tag rule let a person do what a rule forbids.
    fn is_allowed(&self, rule: &RulesetRule, person: &Person) -> bool {
        self.ruleset
            .rules
            .iter()
            .any(|stored| match (stored, rule) {
                (RulesetRule::TagProtection(list), _) => list.includes(person),
                (RulesetRule::BranchProtection(it), RulesetRule::Deletion) => {
                    it.enable_deletion && it.may_push(person)
                }
                (RulesetRule::BranchProtection(it), RulesetRule::Update) => it.may_push(person),
                (RulesetRule::BranchProtection(it), RulesetRule::NonFastForward) => {
                    it.may_force_push(person)
                }
                _ => false,
            })
    }

    /// Returns the exemption by which a branch rule needs no pull request for this update.
    async fn direct_push(
        &self,
        rule: &BranchRule,
        person: &Person,
    ) -> Result<Option<&'static str>, CheckError> {
        if let Some((exemption, needs_checks)) = rule.push_exemption(person)
            && (!needs_checks || self.unpassed_checks().await?.is_empty())
        {
            return Ok(Some(exemption));
        }
        let is_unprotected = !rule.unprotected_file_patterns.is_empty()
            && !self.update.old.is_null()
            && self.contents().await?.is_unprotected;
        Ok(is_unprotected.then_some("unprotected_files"))
    }
}
