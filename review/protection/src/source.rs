//! The rules as the core routes see them: in the models of branches, and when a repository is edited.

use async_trait::async_trait;
use domain::protection::{BranchProtection, ProtectionSource};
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
            let rules = rules.for_branch(branch);
            let with_statuses = rules.iter().filter(|it| it.enable_status_check);
            let contexts = with_statuses.map(|it| it.status_check_contexts.clone());
            Some(BranchProtection {
                rule: rules.last()?.pattern.clone(),
                required_approvals: rules.iter().map(|it| it.required_approvals).max()?,
                required_statuses: contexts.reduce(|mut all, next| {
                    all.retain(|context| !next.contains(context));
                    [all, next].concat()
                }),
                may_push: rules.iter().all(|it| it.may_push(&person)),
                may_merge: rules.iter().all(|it| it.may_merge(&person)),
                may_delete: rules.iter().all(|it| it.may_delete(&person)),
            })
        };
        Ok(branches.iter().map(describe).collect())
    }

    async fn check_edit(
        &self,
        repositories: &Repositories,
        repository: &Repository,
        edit: &Edit<'_>,
    ) -> Result<Option<String>, DbError> {
        let is_owner = edit
            .viewer
            .is_some_and(|viewer| repository.allows(viewer, Action::Own, Unit::Code));
        if is_owner || edit.name.or(edit.default_branch).is_none() {
            return Ok(None);
        }
        let store = self.store(repositories);
        let rules = store.inherited(repository).await?;
        let refusal = |rule: String, change: &str| {
            format!(
                "the {rule} would no longer apply; ask an owner of the organisation to {change}"
            )
        };
        if let Some(name) = edit.name {
            let branch = rules
                .branches
                .iter()
                .find(|it| !it.selects(name))
                .map(|it| it.label());
            let tag = rules
                .tags
                .iter()
                .find(|it| !it.selects(name))
                .map(|it| it.label());
            if let Some(rule) = branch.or(tag) {
                return Ok(Some(refusal(rule, "rename the repository")));
            }
        }
        let Some(new) = edit.default_branch.filter(|_| !rules.branches.is_empty()) else {
            return Ok(None);
        };
        let Some(old) = store.default_branch(repository).await? else {
            return Ok(None);
        };
        let is_lost =
            |rule: &&BranchRule| rule.covers(&old, Some(&old)) && !rule.covers(new, Some(&old));
        let lost = rules.branches.iter().find(is_lost);
        Ok(lost.map(|rule| refusal(rule.label(), "change the default branch")))
    }
}
