//! Creating, changing and deleting rules, for REST and the pages.

use std::sync::Arc;

use async_trait::async_trait;
use axum::extract::FromRequestParts;
use domain::audit::Event;
use domain::{DbError, Repository};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Administer, Org, Owners, Repo, path_parameters};
use frontend_core::setup::{RepositorySetup, SettingsKind};
use http::request::Parts;
use platform_db::{Batch, sql};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::pattern::Pattern;
use crate::people::{ListChange, Names};
use crate::rule::{DEFAULT_BRANCH, Rules, Settings, TagRule};
use crate::scope::Scope;
use crate::selection::Selection;
use crate::settings::BranchProtectionOption;
use crate::store::{RuleStore, is_within_limit};
use crate::{Allowlist, BranchRule, Protection, ProtectionError, Rule, RuleId};

/// The fields of a tag rule. In a request, absent ones keep their value.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(crate) struct TagProtectionOption {
    /// The name of a tag, a pattern such as `v*`, or a regular expression between slashes.
    name_pattern: Option<String>,
    /// The users who may create, move and delete the tags.
    whitelist_usernames: Option<Vec<String>>,
    whitelist_teams: Option<Vec<String>>,
    /// Only for an organisation: patterns for the names of its repositories; by default `*`.
    #[serde(skip_serializing_if = "Option::is_none")]
    repositories: Option<Vec<String>>,
    /// Only for an organisation: patterns for the repositories that are exempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    excluded_repositories: Option<Vec<String>>,
}

impl TagProtectionOption {
    pub(crate) fn of(rule: &TagRule, names: &Names) -> Self {
        Self {
            name_pattern: Some(rule.pattern.clone()),
            whitelist_usernames: Some(names.users(rule)),
            whitelist_teams: Some(names.teams(rule)),
            repositories: rule.selection.as_ref().map(|it| it.included.clone()),
            excluded_repositories: rule.selection.as_ref().map(|it| it.excluded.clone()),
        }
    }
}

#[derive(Deserialize)]
struct HolderPath {
    org: Option<String>,
}

/// The rules of the repository or organisation in a request's path. As an extractor it requires an
/// administrator of the former, or an owner of the latter.
pub(crate) struct Editor {
    pub(crate) scope: Scope,
    pub(crate) viewer: domain::Viewer,
    pub(crate) rules: Rules,
    pub(crate) store: RuleStore,
}

impl FromRequestParts<Arc<AppState>> for Editor {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let store = RuleStore::new(&state.forge);
        let (rules, scope) = if path_parameters::<HolderPath>(parts).await?.org.is_some() {
            let org = Org::<Owners>::from_request_parts(parts, state)
                .await?
                .into_inner();
            (
                store.of_organization(org.owner.id).await?,
                Scope::Organization(Box::new(org)),
            )
        } else {
            let repo = Repo::<Administer>::from_request_parts(parts, state)
                .await?
                .into_inner();
            (store.own(&repo).await?, Scope::Repository(Box::new(repo)))
        };
        Ok(Self {
            scope,
            viewer: parts
                .extensions
                .get()
                .cloned()
                .unwrap_or(domain::Viewer::Anonymous),
            rules,
            store,
        })
    }
}

/// Finds a rule by its id.
pub(crate) fn by_id<S>(rules: &[Rule<S>], id: RuleId) -> Result<&Rule<S>, ProtectionError> {
    let found = rules.iter().find(|rule| rule.id == id);
    found.ok_or(ProtectionError::NotFound)
}

impl Editor {
    /// Returns the organisation's rules that apply to this repository. Their selections are left out,
    /// since they may name repositories that the viewer cannot see.
    pub(crate) async fn inherited(&self) -> Result<Rules, DbError> {
        let Some(repository) = self.scope.repository() else {
            return Ok(Rules::default());
        };
        let mut rules = self.store.inherited(repository).await?;
        rules
            .branches
            .iter_mut()
            .for_each(|rule| rule.selection = None);
        rules.tags.iter_mut().for_each(|rule| rule.selection = None);
        Ok(rules)
    }

    /// Returns a rule that is not stored yet, and comes after the others.
    pub(crate) fn blank<S: Settings>(&self, others: &[Rule<S>]) -> Rule<S> {
        let now = self.store.db.now();
        Rule {
            id: RuleId(self.store.db.new_id()),
            pattern: String::new(),
            priority: others.last().map_or(1, |it| it.priority.saturating_add(1)),
            settings: S::default(),
            created: now,
            updated: now,
            revision: 0,
            compiled: Pattern::Name(String::new()),
            selection: self.scope.is_organization().then(Selection::all),
        }
    }

    /// Changes a branch rule, or creates one if `old` is `None`.
    pub(crate) async fn save_branch_rule(
        &self,
        old: Option<&BranchRule>,
        mut options: BranchProtectionOption,
    ) -> Result<BranchRule, ProtectionError> {
        self.check_writable()?;
        let mut rule = old.cloned().unwrap_or_else(|| Rule {
            settings: options.defaults(),
            ..self.blank(&self.rules.branches)
        });
        let former = options.branch_name.take().filter(|_| old.is_none());
        let pattern = options.rule_name.take().filter(|it| !it.is_empty());
        set_pattern(&mut rule, pattern.or(former))?;
        if rule.pattern.starts_with("refs/heads/") || rule.pattern.contains(' ') {
            let message = "name one branch or pattern, without spaces and without refs/heads/";
            return Err(ProtectionError::invalid("rule_name", message));
        }
        if rule.is_of_organization() && rule.pattern.contains('~') && !rule.is_for_default_branch()
        {
            let message =
                format!("no branch has ~ in its name; use {DEFAULT_BRANCH} for the default branch");
            return Err(ProtectionError::invalid("rule_name", message));
        }
        if let Some(selection) = &mut rule.selection {
            selection.change(
                options.repositories.take(),
                options.excluded_repositories.take(),
            )?;
        }
        rule.priority = (options.priority.filter(|it| *it > 0)).unwrap_or(rule.priority);
        for change in options.apply(&mut rule.settings) {
            self.store
                .change_list(&self.viewer, &self.scope, change)
                .await?;
        }
        rule.settings.normalize()?;
        self.save(old, rule).await
    }

    /// Changes a tag rule, or creates one if `old` is `None`.
    pub(crate) async fn save_tag_rule(
        &self,
        old: Option<&TagRule>,
        options: TagProtectionOption,
    ) -> Result<TagRule, ProtectionError> {
        self.check_writable()?;
        let mut rule = old.cloned().unwrap_or_else(|| self.blank(&self.rules.tags));
        set_pattern(&mut rule, options.name_pattern)?;
        if let Some(selection) = &mut rule.selection {
            selection.change(options.repositories, options.excluded_repositories)?;
        }
        let change = ListChange {
            list: &mut rule.settings,
            users: ("whitelist_usernames", options.whitelist_usernames),
            teams: ("whitelist_teams", options.whitelist_teams),
        };
        self.store
            .change_list(&self.viewer, &self.scope, change)
            .await?;
        self.save(old, rule).await
    }

    pub(crate) async fn save<S: Settings>(
        &self,
        old: Option<&Rule<S>>,
        mut rule: Rule<S>,
    ) -> Result<Rule<S>, ProtectionError> {
        let db = &self.store.db;
        rule.updated = db.now();
        let mut batch = Batch::new();
        batch.push(self.store.save(&self.scope, &rule));
        let excess = batch.push(is_within_limit(&self.scope, S::KIND));
        let action = S::ACTIONS[usize::from(old.is_some())];
        let event = self
            .event(action, &rule)
            .detail("changes", changes(old, &rule));
        batch.push(event.statement(db));
        self.announce(old.map_or("created", |_| "edited"), &rule, &mut batch)?;
        match db.execute(batch).await {
            Ok(_) => Ok(rule),
            Err(error) if error.failed_guard() == Some(excess) => {
                Err(ProtectionError::TooManyRules)
            }
            Err(error) if error.failed_guard().is_some() => Err(ProtectionError::Changed),
            Err(error) if error.failed_constraint().is_some() => {
                Err(ProtectionError::Exists(rule.pattern))
            }
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) async fn delete<S: Settings>(&self, rule: &Rule<S>) -> Result<(), ProtectionError> {
        self.check_writable()?;
        let delete = match self.scope {
            Scope::Repository(_) => sql!("DELETE FROM protection_rules WHERE id = $1", rule.id),
            Scope::Organization(_) => sql!("DELETE FROM organization_rules WHERE id = $1", rule.id),
        };
        let event = self.event(S::ACTIONS[2], rule).statement(&self.store.db);
        let mut batch = Batch::from(vec![delete, event]);
        self.announce("deleted", rule, &mut batch)?;
        self.store.db.execute(batch).await?;
        Ok(())
    }

    /// Puts these branch rules of a repository first, in this order. The others follow in theirs.
    pub(crate) async fn reorder(&self, first: &[RuleId]) -> Result<(), ProtectionError> {
        self.check_writable()?;
        let rules = &self.rules.branches;
        if let Some(id) = first.iter().find(|id| by_id(rules, **id).is_err()) {
            let message = format!("this repository has no branch rule with the id {id}");
            return Err(ProtectionError::invalid("ids", message));
        }
        let mut rules: Vec<_> = rules.iter().collect();
        rules.sort_by_key(|rule| first.iter().take_while(|id| **id != rule.id).count());
        let mut batch = Batch::new();
        let update =
            "UPDATE protection_rules SET priority = $1, revision = revision + 1 WHERE id = $2";
        let numbered = rules.iter().zip(1_u32..);
        batch.extend(numbered.map(|(rule, priority)| sql!(update, priority, rule.id)));
        let order: Vec<_> = rules.iter().map(|rule| rule.pattern.as_str()).collect();
        let event = self.scope.event("branch_protection.reorder");
        batch.push(
            event
                .detail("order", order.join(" "))
                .statement(&self.store.db),
        );
        self.store.db.execute(batch).await?;
        Ok(())
    }

    pub(crate) fn check_writable(&self) -> Result<(), ProtectionError> {
        match self.scope.repository().and_then(|it| it.archived) {
            Some(_) => Err(ProtectionError::Archived),
            None => Ok(()),
        }
    }

    fn announce<S: Settings>(
        &self,
        action: &str,
        rule: &Rule<S>,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        let event =
            |kind| domain::ObjectChanged::new(kind, action, json!(crate::RuleSummary::of(rule)));
        match self.scope.repository() {
            None => event("repository_ruleset").of_owner(self.scope.owner().id),
            Some(repository)
                if rule
                    .settings
                    .of_branch()
                    .is_some_and(|it| it.ruleset.is_some()) =>
            {
                event("repository_ruleset").of(repository)
            }
            Some(repository) if S::KIND == crate::BranchSettings::KIND => {
                event("branch_protection_rule").of(repository)
            }
            Some(_) => return Ok(()),
        }
        .add_to(&self.store.db, batch)
    }

    fn event<S>(&self, action: &'static str, rule: &Rule<S>) -> Event {
        self.scope.event(action).detail("pattern", &rule.pattern)
    }
}

pub(crate) fn set_pattern<S: Settings>(
    rule: &mut Rule<S>,
    new: Option<String>,
) -> Result<(), ProtectionError> {
    if let Some(pattern) = new {
        pattern.trim().clone_into(&mut rule.pattern);
    }
    let invalid = |message| ProtectionError::invalid(S::PATTERN_FIELD, message);
    rule.compiled = S::compile(&rule.pattern).map_err(invalid)?;
    Ok(())
}

/// Lists the values that differ from the old rule's, or from the defaults, for the audit log.
fn changes<S: Settings>(old: Option<&Rule<S>>, new: &Rule<S>) -> String {
    let describe = |rule: &Rule<S>| {
        let mut values = json!(rule.settings);
        (values["pattern"], values["priority"]) = (json!(rule.pattern), json!(rule.priority));
        values["repositories"] = json!(rule.selection);
        values
    };
    let before = old.map_or_else(|| json!(S::default()), describe);
    let Value::Object(mut after) = describe(new) else {
        return String::new();
    };
    after.retain(|name, value| before[name] != *value);
    Value::Object(after).to_string()
}

impl Protection {
    /// Copies a template's rules to a repository that was generated from it. Their lists keep only
    /// the users who may read the new repository, and teams count only under the same owner.
    #[boxed::future]
    pub async fn copy_from_template(
        &self,
        template: &Repository,
        repository: &Repository,
    ) -> Result<(), DbError> {
        let Rules {
            mut branches,
            mut tags,
            ..
        } = self.store.own(template).await?;
        let mut lists: Vec<&mut Allowlist> = Vec::new();
        lists.extend(branches.iter_mut().flat_map(|it| it.settings.lists_mut()));
        lists.extend(tags.iter_mut().map(|rule| &mut rule.settings));
        let users: Vec<_> = lists.iter().flat_map(|it| &it.users).copied().collect();
        let people = self.people(repository, &users).await?;
        for list in lists {
            (list.users).retain(|id| people.get(id).is_some_and(|it| it.may_read()));
        }
        self.copy(repository, branches).await?;
        self.copy(repository, tags).await
    }

    async fn copy<S: Settings>(
        &self,
        repository: &Repository,
        rules: Vec<Rule<S>>,
    ) -> Result<(), DbError> {
        let db = &self.store.db;
        for mut rule in rules {
            rule.id = RuleId(db.new_id());
            let event = Event::for_repository(S::ACTIONS[0], repository);
            let event = event.detail("pattern", &rule.pattern).statement(db);
            let insert = self.store.insert(repository, &rule);
            match db.execute(vec![insert, event]).await {
                // An earlier attempt copied it.
                Err(error) if error.failed_constraint().is_some() => {}
                result => drop(result?),
            }
        }
        Ok(())
    }
}

#[async_trait]
impl RepositorySetup for Protection {
    fn kind(&self) -> SettingsKind {
        SettingsKind::Protection
    }

    async fn copy(&self, template: &Repository, repository: &Repository) -> Result<(), DbError> {
        self.copy_from_template(template, repository).await
    }
}
