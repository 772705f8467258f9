//! The rules' part in renaming a branch.

use domain::{Action, Repository, Unit, Viewer};
use frontend_core::api::ApiError;
use http::StatusCode;

use crate::edit::{Editor, set_pattern};
use crate::pattern::Pattern;
use crate::scope::Scope;
use crate::{BranchRule, Protection, ProtectionError, RulesetSource};

/// The rule that is named after a branch, before and after the branch is renamed.
#[derive(Debug)]
pub struct RuleMove {
    old: BranchRule,
    new: BranchRule,
}

/// Returns whether it is the repository's own branch rule with exactly this pattern.
fn is_named(rule: &BranchRule, name: &str) -> bool {
    !rule.is_inherited() && !rule.is_ruleset() && rule.pattern == name
}

impl Protection {
    /// Checks that the rules let the viewer give up a branch's name. A rule of exactly that name
    /// follows the branch, which only an administrator may cause. Any other must allow deleting it.
    /// Only the holder of a rule may rename a default branch that it protects as such.
    #[boxed::future]
    pub async fn prepare_rename(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        old: &str,
        new: &str,
    ) -> Result<Option<RuleMove>, ApiError> {
        let mut rules = self.store.rules(repository).await?;
        let position = rules.branches.iter().position(|rule| is_named(rule, old));
        let own = position.map(|position| rules.branches.remove(position));
        let person = self.store.person(viewer, repository).await?;
        let refuses = |rule: &&BranchRule| match rule.ruleset.source {
            _ if !rule.is_for_default_branch() => !rule.may_delete(&person),
            RulesetSource::Site => !person.is_site_administrator,
            RulesetSource::Organization(_) => !person.is_owner(),
            RulesetSource::Repository(_) => !person.is_administrator(),
        };
        if let Some(rule) = rules.for_branch(old).into_iter().find(refuses) {
            let message = format!(
                "the {} does not allow you to rename this branch",
                rule.label()
            );
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        let Some(own) = own else {
            return Ok(None);
        };
        if !repository.allows(viewer, Action::Administer, Unit::Code) {
            let message = "only an administrator of the repository may rename a protected branch";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        if rules.branches.iter().any(|rule| is_named(rule, new)) {
            return Err(ProtectionError::Exists(new.to_owned()).into());
        }
        let mut moved = own.clone();
        set_pattern(&mut moved, Some(new.to_owned()))?;
        if !Pattern::branch(&moved.pattern).is_ok_and(|it| it.matches(new)) {
            let message = "the branch's rule cannot take this name, because it reads as a pattern";
            return Err(ProtectionError::invalid("name", message).into());
        }
        Ok(Some(RuleMove {
            old: own,
            new: moved,
        }))
    }

    /// Gives a rule the new name of its branch.
    #[boxed::future]
    pub async fn move_rule(
        &self,
        repository: &Repository,
        change: RuleMove,
    ) -> Result<(), ProtectionError> {
        let editor = Editor {
            scope: Scope::of(repository),
            viewer: Viewer::Anonymous,
            rules: self.store.own(repository).await?,
            store: self.store.clone(),
        };
        editor.save(Some(&change.old), change.new).await.map(drop)
    }
}
