//! What rules require of a pull request's commits and files.

use domain::repositories::MergeMethod;
use review_protection::{BranchRule, PullViolation};
use review_pulls::Pull;

use crate::error::Result;
use crate::inputs::Inputs;
use crate::requirements::naming;
use crate::{Requirement, RequirementKind};

const SIGNATURES: &str = "required_signatures";
const LINEAR_HISTORY: &str = "required_linear_history";
const MESSAGES: &str = "commit_message_pattern";

/// Returns whether a merge by this method would be refused for a violation.
fn blocks(violation: &PullViolation, method: Option<MergeMethod>) -> bool {
    match method {
        // A squash has a message of its own, which is checked when it is made.
        Some(MergeMethod::Squash) => violation.rule_type != MESSAGES,
        Some(MergeMethod::Rebase | MergeMethod::RebaseMerge) => true,
        _ => !violation.needs_rewriting,
    }
}

impl Inputs<'_> {
    /// Returns one ruleset's requirements for commits and files.
    #[boxed::future]
    pub(crate) async fn commit_items(
        &self,
        pull: &Pull,
        rule: &BranchRule,
        method: Option<MergeMethod>,
        lacks_key: bool,
    ) -> Result<Vec<Requirement>> {
        let mut violations = match rule.ruleset.checks_commits() {
            true => self.violations(pull).await?,
            false => Vec::new(),
        };
        violations.retain(|it| it.ruleset == rule.id && blocks(it, method));
        let sentence = |it: &PullViolation| format!("The {} {}.", rule.label(), it.reason);
        let find = |rule_type: &str| violations.iter().find(|it| it.rule_type == rule_type);
        let mut items = Vec::new();
        if rule.require_signed_commits {
            let unsigned = find(SIGNATURES).map(|it| match it.commit {
                Some(id) => format!("The commit {id} has no verified signature."),
                None => sentence(it),
            });
            let rewritten = (lacks_key && method != Some(MergeMethod::FastForward)).then(|| {
                "The server has no signing key, so only a fast-forward keeps all commits signed.".to_owned()
            });
            let met = "All commits have verified signatures.";
            items.push(RequirementKind::SignedCommits.item(unsigned.or(rewritten), met));
        }
        if rule.require_linear_history {
            let problem = match method {
                Some(MergeMethod::Squash | MergeMethod::Rebase) => None,
                Some(MergeMethod::FastForward) => find(LINEAR_HISTORY).map(|it| match it.commit {
                    Some(id) => format!("The history must be linear, and {id} is a merge commit."),
                    None => sentence(it),
                }),
                _ => Some("The history must be linear; squash or rebase.".to_owned()),
            };
            items.push(RequirementKind::LinearHistory.item(problem, "The history stays linear."));
        }
        for it in &violations {
            if ![SIGNATURES, LINEAR_HISTORY].contains(&it.rule_type) {
                items.push(Requirement {
                    rule_type: it.rule_type,
                    ..RequirementKind::PushRules.item(Some(sentence(it)), "")
                });
            }
        }
        if !rule.protected_file_patterns.is_empty() {
            let (view, range) = (self.view().await?, [pull.analysis.merge_base, pull.head()]);
            let files = rule.changed_protected_files(view, range).await?;
            let problem = naming("Protected files are changed", &files);
            items.push(
                RequirementKind::ProtectedFiles.item(problem, "No protected file is changed."),
            );
        }
        Ok(items)
    }
}
