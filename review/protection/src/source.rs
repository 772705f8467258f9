//! The rules as the core routes see them: in the models of branches, and when a repository is edited.

use async_trait::async_trait;
use domain::accounts::Owner;
use domain::properties::{Properties, PropertyValues};
use domain::protection::{BranchProtection, LostRule, OwnerChange, ProtectionSource};
use domain::repositories::Edit;
use domain::{Action, DbError, Repositories, Repository, Unit, Viewer};
use platform_db::Db;

use crate::store::{Purpose, RuleStore};
use crate::{Person, Ruleset, RulesetSource, Target};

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
            true if !rules.branches.is_empty() => store.person(viewer, repository).await?,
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
        let rules = store.inherited(repository, Purpose::Enforce).await?;
        if let Some(name) = edit.name {
            let freed = rules
                .all()
                .filter(|it| !it.conditions.matches_repository(repository, name));
            lost.extend(freed.map(|it| lost_rule(it, "rename the repository")));
        }
        let of_branches = Vec::from_iter(rules.all().filter(|it| it.target == Target::Branch));
        if let Some(new) = edit.default_branch.filter(|_| !of_branches.is_empty())
            && let Some(old) = store.default_branch(repository).await?
        {
            for ruleset in of_branches {
                let covers =
                    |it: &str, default: &str| ruleset.conditions.matches_ref(it, Some(default));
                let is_freed = |it: &str| covers(it, &old) && !covers(it, new);
                if (covers(&old, &old) && !covers(new, &old)) || is_freed(&old) || is_freed(new) {
                    lost.push(lost_rule(ruleset, "change the default branch"));
                }
            }
        }
        Ok(lost)
    }

    async fn lost_by_topics(
        &self,
        repositories: &Repositories,
        repository: &Repository,
        topics: &[String],
    ) -> Result<Option<Vec<LostRule>>, DbError> {
        let store = self.store(repositories);
        let rules = store.inherited(repository, Purpose::Enforce).await?;
        let freed = rules
            .all()
            .filter(|it| !it.conditions.matches_topics(topics));
        let lost = Vec::from_iter(freed.map(|it| lost_rule(it, "change the topics")));
        let depends = rules.all().any(|it| it.conditions.needs_topics());
        Ok(depends.then_some(lost))
    }

    async fn lost_by_owner(
        &self,
        repositories: &Repositories,
        change: OwnerChange<'_>,
    ) -> Result<Option<LostRule>, DbError> {
        let store = self.store(repositories);
        Ok(match change {
            OwnerChange::Rename(owner, name) => {
                let renamed = Owner {
                    name: name.to_owned(),
                    ..owner.clone()
                };
                let all = store.active_for_owner(owner).await?;
                let lost = all.iter().find(|it| !it.conditions.matches_owner(&renamed));
                lost.map(|it| lost_rule(it, "rename the organisation"))
            }
            OwnerChange::DeleteProperty(owner, name) => {
                let all = store.active_for_owner(owner).await?;
                let lost = all.iter().find(|it| it.conditions.names_property(name));
                lost.map(|it| lost_rule(it, "delete the property"))
            }
            OwnerChange::AddProperty(owner, default) => {
                let all = store.active_for_owner(owner).await?;
                let mut of_site = all.iter().filter(|it| it.source == RulesetSource::Site);
                let lost = of_site.find(|it| it.conditions.excludes_properties(default));
                lost.map(|it| lost_rule(it, "set this default"))
            }
            OwnerChange::ChangeDefault(owner, name) => {
                let all = store.active_for_owner(owner).await?;
                let mut of_site = all.iter().filter(|it| it.source == RulesetSource::Site);
                let lost = of_site.find(|it| it.conditions.names_property(name));
                lost.map(|it| lost_rule(it, "change the default"))
            }
            OwnerChange::SetProperties(repository, values) => {
                let all = store.applying(repository, Purpose::Enforce).await?;
                let mut of_site = all.iter().filter(|it| it.source == RulesetSource::Site);
                let lost = of_site.find(|it| !it.conditions.matches_properties(values));
                lost.map(|it| lost_rule(it, "change the values"))
            }
            OwnerChange::Transfer(repository, to) => {
                let mut all = store.applying(repository, Purpose::Enforce).await?;
                all.retain(|it| it.source == RulesetSource::Site);
                // A transfer replaces the repository's values with the new owner's defaults.
                let mut defaults = PropertyValues::default();
                if all.iter().any(|it| it.conditions.needs_properties()) {
                    let properties = Properties::new(self.0.clone());
                    let defined = properties.definitions(to.id).await?.into_iter();
                    defaults = defined
                        .filter_map(|it| Some((it.name, it.default_value?)))
                        .collect();
                }
                let lost = all.iter().find(|it| {
                    !it.conditions.matches_owner(to) || !it.conditions.matches_properties(&defaults)
                });
                lost.map(|it| lost_rule(it, "transfer the repository"))
            }
        })
    }
}

fn lost_rule(ruleset: &Ruleset, change: &'static str) -> LostRule {
    LostRule {
        label: ruleset.label(),
        change,
        is_of_site: ruleset.source == RulesetSource::Site,
    }
}
