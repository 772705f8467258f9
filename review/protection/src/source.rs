//! The rules as the core routes see them: in the models of branches, and when a repository is edited.

use async_trait::async_trait;
use domain::protection::{BranchProtection, LostRule, ProtectionSource};
use domain::repositories::Edit;
use domain::{Action, DbError, Repositories, Repository, Unit, Viewer};
use platform_db::Db;

use crate::store::RuleStore;
use crate::{BranchRule, Person};

#[derive(Debug)]
pub(crate) struct Source(pub(crate) Db);

impl Source {
    fn store(&self, repositories: &Repositories) -> RuleStore {
        RuleStore {
            db: self.0.clone(),
            repositories: repositories.clone(),
        }
    }
}

#[async_trait]
impl ProtectionSource for Source {
    async fn describe(
        &self,
        repositories: &Repositories,
        viewer: &Viewer,
        repository: &Repository,
        branches: &[&str],
    ) -> Result<Vec<Option<BranchProtection>>, DbError> {
        let store = self.store(repositories);
        let rules = store.rules(repository).await?;
        let person = match repository.allows(viewer, Action::Write, Unit::Code) {
            true if !rules.is_empty() => store.person(viewer, repository).await?,
            _ => Person::default(),
        };
        let describe = |branch: &&str| {
            let rules = rules.effective(branch);
            let combined = rules.combined()?;
            Some(BranchProtection {
                rule: rules.principal()?.pattern.clone(),
                required_approvals: combined.required_approvals,
                required_statuses: combined
                    .enable_status_check
                    .then_some(combined.status_check_contexts),
                may_push: rules.iter().all(|it| it.may_push(&person)),
                may_merge: rules.iter().all(|it| it.may_merge(&person)),
                may_delete: rules.iter().all(|it| it.may_delete(&person)),
            })
        };
        Ok(branches.iter().map(describe).collect())
    }

    async fn lost_rules(
        &self,
        repositories: &Repositories,
        repository: &Repository,
        edit: &Edit<'_>,
    ) -> Result<Vec<LostRule>, DbError> {
        let mut lost = Vec::new();
        if edit.name.or(edit.default_branch).is_none() {
            return Ok(lost);
        }
        let store = self.store(repositories);
        let mut rules = store.inherited(repository).await?;
        rules
            .branches
            .extend(rules.sets.drain(..).filter(BranchRule::is_active));
        if let Some(name) = edit.name {
            let branches = rules.branches.iter().filter(|it| !it.selects(name));
            let tags = rules.tags.iter().filter(|it| !it.selects(name));
            let labels = branches
                .map(|it| it.label())
                .chain(tags.map(|it| it.label()));
            let change = "rename the repository";
            lost.extend(labels.map(|label| LostRule { label, change }));
        }
        if let Some(new) = edit.default_branch.filter(|_| !rules.branches.is_empty())
            && let Some(old) = store.default_branch(repository).await?
        {
            let is_lost = |rule: &&BranchRule| {
                let is_freed =
                    |it: &str| rule.covers(it, Some(&old)) && !rule.covers(it, Some(new));
                (rule.covers(&old, Some(&old)) && !rule.covers(new, Some(&old)))
                    || is_freed(&old)
                    || is_freed(new)
            };
            let labels = rules.branches.iter().filter(is_lost).map(|it| it.label());
            let change = "change the default branch";
            lost.extend(labels.map(|label| LostRule { label, change }));
        }
        Ok(lost)
    }
}
