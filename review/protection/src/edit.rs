//! Creating, changing and deleting rules, for REST and the pages.

use std::sync::Arc;

use async_trait::async_trait;
use axum::extract::FromRequestParts;
use domain::audit::Event;
use domain::{DbError, Repository};
use frontend_core::AppState;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Administer, Org, Owners, Repo, path_parameters};
use frontend_core::setup::{RepositorySetup, SettingsKind};
use http::request::Parts;
use platform_db::Batch;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::limits::RULES;
use crate::people::{ListChange, Names};
use crate::rule::{Rules, Settings, TagRule};
use crate::ruleset::DEFAULT_BRANCH;
use crate::scope::Scope;
use crate::selection::Selection;
use crate::settings::BranchProtectionOption;
use crate::store::{self, Purpose, RuleStore};
use crate::{
    Allowlist, BranchRule, Protection, ProtectionError, Rule, RuleId, RuleSummary, Ruleset,
    RulesetKind, RulesetSource,
};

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
    repo: Option<String>,
}

/// The rules of the repository or organisation in a request's path, or else of the site. As an extractor it
/// requires an administrator of the repository, an owner of the organisation, or a site administrator.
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
        let path = path_parameters::<HolderPath>(parts).await?;
        let scope = if path.org.is_some() {
            let org = Org::<Owners>::from_request_parts(parts, state).await?;
            Scope::Organization(Box::new(org.into_inner()))
        } else if path.repo.is_some() {
            let repo = Repo::<Administer>::from_request_parts(parts, state).await?;
            Scope::Repository(Box::new(repo.into_inner()))
        } else {
            SiteAdmin::from_request_parts(parts, state).await?;
            Scope::Site
        };
        let rules = store.held_by(scope.source()).await?;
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
    /// Returns the rules that this repository inherits. Their selections are left out,
    /// since they may name repositories that the viewer cannot see.
    pub(crate) async fn inherited(&self) -> Result<Rules, DbError> {
        let Some(repository) = self.scope.repository() else {
            return Ok(Rules::default());
        };
        let mut rules = self.store.inherited(repository, Purpose::List).await?;
        rules
            .branches
            .iter_mut()
            .for_each(|rule| rule.selection = None);
        rules.tags.iter_mut().for_each(|rule| rule.selection = None);
        Ok(rules)
    }

    /// Returns a ruleset that is not stored yet, and comes after the others of its kind.
    pub(crate) fn blank_ruleset(&self, kind: RulesetKind) -> Ruleset {
        let db = &self.store.db;
        let others = self.rules.all().filter(|it| it.kind == kind);
        let last = others.map(|it| it.priority).max().unwrap_or(0);
        Ruleset {
            priority: last.saturating_add(1),
            ..Ruleset::blank(RuleId(db.new_id()), self.scope.source(), kind, db.now())
        }
    }

    /// Returns a new branch rule or tag rule.
    pub(crate) fn blank<S: Settings>(&self) -> Rule<S> {
        Rule {
            selection: self.scope.is_organization().then(Selection::all),
            ..Rule::of(Arc::new(self.blank_ruleset(S::KIND)))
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
            ..self.blank()
        });
        let former = options.branch_name.take().filter(|_| old.is_none());
        let pattern = options.rule_name.take().filter(|it| !it.is_empty());
        set_pattern(&mut rule, pattern.or(former))?;
        if rule.pattern.starts_with("refs/heads/") || rule.pattern.contains(' ') {
            let message = "name one branch or pattern, without spaces and without refs/heads/";
            return Err(ProtectionError::invalid("rule_name", message));
        }
        if rule.is_inherited() && rule.pattern.contains('~') && rule.pattern != DEFAULT_BRANCH {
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
        let mut rule = old.cloned().unwrap_or_else(|| self.blank());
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
        rule: Rule<S>,
    ) -> Result<Rule<S>, ProtectionError> {
        let (ruleset, changes) = (rule.to_ruleset()?, changes(old, &rule));
        Ok(Rule::of(self.commit(ruleset, changes).await?))
    }

    /// Stores a new or changed ruleset of any kind. `changes` describes it for the audit log.
    #[boxed::future]
    pub(crate) async fn commit(
        &self,
        mut ruleset: Ruleset,
        changes: String,
    ) -> Result<Arc<Ruleset>, ProtectionError> {
        self.check_siblings(&ruleset)?;
        let (db, is_new) = (&self.store.db, ruleset.revision == 0);
        ruleset.updated = db.now();
        let mut batch = Batch::from(self.store.save(&ruleset).await?);
        let excess = batch.push(store::is_within_limit(&ruleset));
        let duplicate = store::is_name_free(&ruleset).map(|it| batch.push(it));
        let event = self.event(actions(&ruleset)[usize::from(!is_new)], &ruleset);
        batch.push(event.detail("changes", changes).statement(db));
        self.announce(
            if is_new { "created" } else { "edited" },
            &ruleset,
            &mut batch,
        )?;
        let Err(error) = db.execute(batch).await else {
            return Ok(Arc::new(ruleset));
        };
        Err(match error.failed_guard() {
            Some(index) if index == excess => ProtectionError::TooManyRules,
            Some(index) if Some(index) == duplicate => name_taken(&ruleset),
            Some(_) => ProtectionError::Changed,
            None if error.failed_constraint().is_some() => name_taken(&ruleset),
            None => error.into(),
        })
    }

    /// Checks the name and the limit against the loaded rulesets. Guards repeat that for concurrent changes.
    fn check_siblings(&self, ruleset: &Ruleset) -> Result<(), ProtectionError> {
        let others = self
            .rules
            .all()
            .filter(|it| it.kind == ruleset.kind && it.id != ruleset.id);
        let names = Vec::from_iter(others.map(|it| &it.name));
        if ruleset.has_unique_name() && names.contains(&&ruleset.name) {
            return Err(name_taken(ruleset));
        }
        match names.len() < RULES {
            true => Ok(()),
            false => Err(ProtectionError::TooManyRules),
        }
    }

    /// Deletes a ruleset of any kind.
    pub(crate) async fn remove(&self, ruleset: &Ruleset) -> Result<(), ProtectionError> {
        self.check_writable()?;
        let mut batch = Batch::from(store::delete(ruleset));
        batch.push(
            self.event(actions(ruleset)[2], ruleset)
                .statement(&self.store.db),
        );
        self.announce("deleted", ruleset, &mut batch)?;
        self.store.db.execute(batch).await?;
        Ok(())
    }

    pub(crate) async fn delete<S>(&self, rule: &Rule<S>) -> Result<(), ProtectionError> {
        self.remove(&rule.ruleset).await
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
        for (rule, priority) in rules.iter().zip(1_u32..) {
            batch.extend(store::prioritize(&rule.ruleset, priority));
        }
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

    fn announce(&self, action: &str, ruleset: &Ruleset, batch: &mut Batch) -> Result<(), DbError> {
        let event =
            |kind| domain::ObjectChanged::new(kind, action, json!(RuleSummary::of(ruleset)));
        match (ruleset.source, ruleset.kind) {
            (RulesetSource::Site, _) => event("repository_ruleset"),
            (RulesetSource::Organization(id), _) => event("repository_ruleset").of_owner(id),
            (RulesetSource::Repository(key), RulesetKind::Ruleset) => {
                event("repository_ruleset").of_key(key)
            }
            (RulesetSource::Repository(key), RulesetKind::BranchRule) => {
                event("branch_protection_rule").of_key(key)
            }
            (RulesetSource::Repository(_), RulesetKind::TagRule) => return Ok(()),
        }
        .add_to(&self.store.db, batch)
    }

    fn event(&self, action: &'static str, ruleset: &Ruleset) -> Event {
        self.scope.event(action).detail("pattern", &ruleset.name)
    }
}

/// Returns the audit actions for creating, editing and deleting a ruleset.
fn actions(ruleset: &Ruleset) -> [&'static str; 3] {
    match ruleset.kind {
        RulesetKind::TagRule => [
            "tag_protection.create",
            "tag_protection.edit",
            "tag_protection.delete",
        ],
        _ => [
            "branch_protection.create",
            "branch_protection.edit",
            "branch_protection.delete",
        ],
    }
}

fn name_taken(ruleset: &Ruleset) -> ProtectionError {
    match ruleset.kind {
        RulesetKind::Ruleset => ProtectionError::invalid("name", "another ruleset has this name"),
        _ => ProtectionError::Exists(ruleset.name.clone()),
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
    S::compile(&rule.pattern).map(drop).map_err(invalid)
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
    differences(&before, describe(new))
}

/// Lists the fields of `after` that differ from those of `before`.
pub(crate) fn differences(before: &Value, after: Value) -> String {
    let Value::Object(mut after) = after else {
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
        let failed = |error: ProtectionError| match error {
            ProtectionError::Db(error) => error,
            other => DbError::Encode(other.to_string()),
        };
        let mut copies = Vec::from_iter(branches.iter().map(Rule::to_ruleset));
        copies.extend(tags.iter().map(Rule::to_ruleset));
        let present = self.store.own(repository).await?;
        for copy in copies {
            let copy = copy.map_err(failed)?;
            // An earlier attempt may have copied it.
            let is_present = present
                .all()
                .any(|it| it.kind == copy.kind && it.name == copy.name);
            if !is_present {
                self.add_copy(repository, copy).await.map_err(failed)?;
            }
        }
        Ok(())
    }

    #[boxed::future]
    async fn add_copy(
        &self,
        repository: &Repository,
        original: Ruleset,
    ) -> Result<(), ProtectionError> {
        let (db, source) = (&self.store.db, RulesetSource::Repository(repository.key));
        let blank = Ruleset {
            priority: original.priority,
            ..Ruleset::blank(RuleId(db.new_id()), source, original.kind, db.now())
        };
        let copy = blank.define(original.document, original.bypass)?;
        let mut batch = Batch::from(self.store.save(&copy).await?);
        batch.extend(store::is_name_free(&copy));
        let event = Event::for_repository(actions(&copy)[0], repository);
        batch.push(event.detail("pattern", &copy.name).statement(db));
        match db.execute(batch).await {
            // The repository got a rule with this pattern meanwhile.
            Err(error) if error.failed_guard().is_some() || error.failed_constraint().is_some() => {
                Ok(())
            }
            result => Ok(result.map(drop)?),
        }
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
