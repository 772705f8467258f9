//! The tables of rules.

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::repositories::{ContentError, PurgeStep};
use domain::{AccountId, DbError, Forge, Repositories, Repository};
use platform_db::{Db, Guard, Schema, SqlBuilder, Statement, sql};
use platform_jobs::{JobError, Progress};
use runtime::Timestamp;
use serde::Deserialize;
use serde_json::json;
use storage_node_api::metadata::QueryError;

use crate::limits::{REPOSITORIES_PER_QUERY, RULES};
use crate::rule::{RepositoryRules, Rules, Settings};
use crate::scope::Scope;
use crate::{Allowlist, BranchRule, BranchSettings, Rule, RuleId};

/// `kind` is `branch` or `tag`. `settings` is JSON, so a push reads all rules with one query.
pub(crate) const SCHEMA: Schema = Schema {
    module: "protection",
    migrations: &[
        (
            "rules",
            "
CREATE TABLE protection_rules (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    pattern TEXT NOT NULL,
    priority BIGINT NOT NULL,
    settings TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    CONSTRAINT protection_rules_pattern UNIQUE (repository_id, kind, pattern)
)
",
        ),
        ("rules of organisations", ORGANIZATION_RULES),
    ],
};

/// `selection` is JSON. Several rules may have the same pattern, for different repositories.
const ORGANIZATION_RULES: &str = "
CREATE TABLE organization_rules (
    id BIGINT NOT NULL PRIMARY KEY,
    organization_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    pattern TEXT NOT NULL,
    priority BIGINT NOT NULL,
    settings TEXT NOT NULL,
    selection TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    revision BIGINT NOT NULL
);
CREATE INDEX organization_rules_holder ON organization_rules (organization_id, kind, pattern, id)
";

/// Rules do not keep their organisation from being deleted.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "protection rules",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &["DELETE FROM organization_rules WHERE organization_id = $1"],
};

/// Reads and writes rules.
#[derive(Clone, Debug)]
pub(crate) struct RuleStore {
    pub(crate) db: Db,
    pub(crate) repositories: Repositories,
}

#[derive(Clone, Deserialize)]
struct Row {
    /// Its repository or organisation, in a query for several.
    #[serde(default)]
    holder: i64,
    id: RuleId,
    kind: String,
    pattern: String,
    priority: u32,
    settings: String,
    created: Timestamp,
    updated: Timestamp,
    revision: u64,
    /// Empty for a repository's rule.
    selection: String,
}

impl Row {
    fn decode<S: Settings>(self) -> Result<Rule<S>, DbError> {
        let settings = decode(&self.settings).and_then(serde_json::from_value);
        let selection = (!self.selection.is_empty()).then(|| serde_json::from_str(&self.selection));
        Ok(Rule {
            id: self.id,
            compiled: S::compile(&self.pattern).map_err(DbError::Decode)?,
            pattern: self.pattern,
            priority: self.priority,
            settings: settings.map_err(|error| DbError::Decode(error.to_string()))?,
            created: self.created,
            updated: self.updated,
            revision: self.revision,
            selection: selection
                .transpose()
                .map_err(|error| DbError::Decode(error.to_string()))?,
        })
    }
}

/// Precedes a ruleset's name in the column `pattern`, so that it differs from every pattern.
const RULESET_MARK: &str = "\t";

fn stored_pattern<S: Settings>(rule: &Rule<S>) -> String {
    let set = rule.settings.of_branch().and_then(|it| it.ruleset.as_ref());
    [set.map_or("", |_| RULESET_MARK), &rule.pattern].concat()
}

/// Reads stored settings. Release 1.1.0 stores `enable_bypass_allowlist` under another name while checks bind the list.
fn decode(stored: &str) -> serde_json::Result<serde_json::Value> {
    let mut settings: serde_json::Value = serde_json::from_str(stored)?;
    if settings["enable_checked_bypass"] == true {
        settings["enable_bypass_allowlist"] = true.into();
    }
    Ok(settings)
}

fn select_own(repository: &Repository) -> Statement {
    let query = "SELECT id, kind, pattern, priority, settings, created, updated, revision, '' AS selection \
                 FROM protection_rules WHERE repository_id = $1 ORDER BY priority, created, id";
    sql!(query, repository.key)
}

fn select_of_organization(organization: AccountId) -> Statement {
    let query = "SELECT id, kind, pattern, priority, settings, created, updated, revision, selection \
                 FROM organization_rules WHERE organization_id = $1 ORDER BY priority, created, id";
    sql!(query, organization)
}

impl RuleStore {
    pub(crate) fn new(forge: &Forge) -> Self {
        Self {
            db: forge.db.clone(),
            repositories: forge.repositories.clone(),
        }
    }

    async fn load(&self, query: Statement) -> Result<Rules, DbError> {
        Self::decode(self.db.fetch_all(query).await?)
    }

    fn decode(rows: Vec<Row>) -> Result<Rules, DbError> {
        let mut rules = Rules::default();
        for row in rows {
            match row.kind.as_str() {
                BranchSettings::KIND => {
                    match row.pattern.strip_prefix(RULESET_MARK).map(str::to_owned) {
                        Some(pattern) => rules.sets.push(Rule {
                            pattern,
                            ..Row {
                                pattern: "-".to_owned(),
                                ..row
                            }
                            .decode()?
                        }),
                        None => rules.branches.push(row.decode()?),
                    }
                }
                Allowlist::KIND => rules.tags.push(row.decode()?),
                _ => {}
            }
        }
        Ok(rules)
    }

    pub(crate) async fn own(&self, repository: &Repository) -> Result<Rules, DbError> {
        self.load(select_own(repository)).await
    }

    pub(crate) async fn of_organization(&self, organization: AccountId) -> Result<Rules, DbError> {
        self.load(select_of_organization(organization)).await
    }

    /// Returns the rules of a repository's organisation that select it.
    pub(crate) async fn inherited(&self, repository: &Repository) -> Result<Rules, DbError> {
        if !repository.owner.is_organization {
            return Ok(Rules::default());
        }
        let rules = self.of_organization(repository.owner.id).await?;
        Ok(Self::selecting(rules, repository))
    }

    fn selecting(mut rules: Rules, repository: &Repository) -> Rules {
        rules.branches.retain(|rule| rule.selects(&repository.name));
        rules.tags.retain(|rule| rule.selects(&repository.name));
        rules.sets.retain(|rule| rule.selects(&repository.name));
        rules
    }

    pub(crate) async fn rules(&self, repository: &Repository) -> Result<RepositoryRules, DbError> {
        // A wiki has the key of its repository.
        if repository.is_wiki() {
            return Ok(RepositoryRules::default());
        }
        let (own, inherited) = tokio::try_join!(self.own(repository), self.inherited(repository))?;
        self.join(repository, own, inherited).await
    }

    /// Like [`Self::rules`], for several repositories that are no wikis, in their order.
    #[boxed::future]
    pub(crate) async fn rules_of_each(
        &self,
        repositories: &[&Repository],
    ) -> Result<Vec<RepositoryRules>, DbError> {
        const COLUMNS: &str = "id, kind, pattern, priority, settings, created, updated, revision";
        let mut all = Vec::new();
        for repositories in repositories.chunks(REPOSITORIES_PER_QUERY) {
            let own = format!(
                "SELECT repository_id AS holder, {COLUMNS}, '' AS selection FROM protection_rules"
            );
            let own = SqlBuilder::new(sql!(own))
                .push_in("WHERE repository_id", repositories.iter().map(|it| it.key))
                .push(sql!("ORDER BY priority, created, id"))
                .build();
            let own: Vec<Row> = self.db.fetch_all(own).await?;
            let mut owners = Vec::from_iter(repositories.iter().map(|it| &it.owner));
            owners.retain(|it| it.is_organization);
            let mut inherited = Vec::<Row>::new();
            if !owners.is_empty() {
                let select = format!(
                    "SELECT organization_id AS holder, {COLUMNS}, selection FROM organization_rules"
                );
                let select = SqlBuilder::new(sql!(select))
                    .push_in("WHERE organization_id", owners.iter().map(|it| it.id))
                    .push(sql!("ORDER BY priority, created, id"))
                    .build();
                inherited = self.db.fetch_all(select).await?;
            }
            let of_holder = |rows: &[Row], holder: i64| {
                Self::decode(
                    rows.iter()
                        .filter(|it| it.holder == holder)
                        .cloned()
                        .collect(),
                )
            };
            for repository in repositories {
                let own = of_holder(&own, repository.key.0)?;
                let inherited = of_holder(&inherited, repository.owner.id.0)?;
                let inherited = Self::selecting(inherited, repository);
                all.push(self.join(repository, own, inherited).await?);
            }
        }
        Ok(all)
    }

    async fn join(
        &self,
        repository: &Repository,
        own: Rules,
        mut inherited: Rules,
    ) -> Result<RepositoryRules, DbError> {
        inherited.branches.extend(
            inherited
                .sets
                .iter()
                .chain(&own.sets)
                .filter(|it| it.is_active())
                .cloned(),
        );
        let default_branch = match inherited
            .branches
            .iter()
            .any(BranchRule::is_for_default_branch)
        {
            true => self.default_branch(repository).await?,
            false => None,
        };
        Ok(RepositoryRules {
            own,
            inherited,
            default_branch,
        })
    }

    /// Returns the branch that HEAD names; `None` while the repository is empty.
    pub(crate) async fn default_branch(
        &self,
        repository: &Repository,
    ) -> Result<Option<String>, DbError> {
        match self.repositories.record(repository).await {
            Ok(record) => Ok(record
                .head
                .as_branch()
                .filter(|_| record.packs > 0)
                .map(str::to_owned)),
            Err(ContentError::Gone) => Ok(None),
            Err(ContentError::Read(_)) => Err(QueryError::Unavailable.into()),
            Err(error) => Err(DbError::Decode(error.to_string())),
        }
    }

    /// Returns the statement that adds a rule to a repository.
    pub(crate) fn insert<S: Settings>(&self, repository: &Repository, rule: &Rule<S>) -> Statement {
        sql!(
            "INSERT INTO protection_rules (id, repository_id, kind, pattern, priority, settings, \
             created, updated, revision) VALUES ($1, $2, $3, $4, $5, $6, $7, $7, 1)",
            rule.id,
            repository.key,
            S::KIND,
            stored_pattern(rule),
            rule.priority,
            json!(rule.settings).to_string(),
            self.db.now()
        )
    }

    /// Returns the statement that adds a new rule, or replaces the revision that was loaded.
    pub(crate) fn save<S: Settings>(&self, scope: &Scope, rule: &Rule<S>) -> Statement {
        let (settings, selection) = (
            json!(rule.settings).to_string(),
            json!(rule.selection).to_string(),
        );
        let update = match (scope, rule.revision) {
            (Scope::Repository(repository), 0) => return self.insert(repository, rule),
            (Scope::Organization(namespace), 0) => {
                return sql!(
                    "INSERT INTO organization_rules (id, organization_id, kind, pattern, priority, settings, \
                 selection, created, updated, revision) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $8, 1)",
                    rule.id,
                    namespace.owner.id,
                    S::KIND,
                    stored_pattern(rule),
                    rule.priority,
                    settings,
                    selection,
                    rule.updated
                );
            }
            (Scope::Repository(_), _) => sql!("UPDATE protection_rules SET"),
            (Scope::Organization(_), _) => {
                sql!("UPDATE organization_rules SET selection = $1,", selection)
            }
        };
        let values = sql!(
            "pattern = $1, priority = $2, settings = $3, updated = $4, revision = revision + 1 \
             WHERE id = $5 AND revision = $6",
            stored_pattern(rule),
            rule.priority,
            settings,
            rule.updated,
            rule.id,
            rule.revision
        );
        SqlBuilder::new(update)
            .push(values)
            .build()
            .guarded(Guard::Rows(1))
    }
}

/// Returns a guard that the holder has no more rules of a kind than it may have.
pub(crate) fn is_within_limit(scope: &Scope, kind: &str) -> Statement {
    let of_holder = match scope {
        Scope::Repository(it) => sql!(
            "SELECT id FROM protection_rules WHERE repository_id = $1",
            it.key
        ),
        Scope::Organization(it) => sql!(
            "SELECT id FROM organization_rules WHERE organization_id = $1",
            it.owner.id
        ),
    };
    let excess = sql!(
        "AND kind = $1 ORDER BY pattern, id LIMIT 1 OFFSET $2",
        kind,
        RULES
    );
    SqlBuilder::new(of_holder)
        .push(excess)
        .build()
        .guarded(Guard::Rows(0))
}

/// Removes the rules of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Db);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        if !self
            .0
            .fetch_all::<Row>(select_own(repository))
            .await?
            .is_empty()
        {
            let delete = "DELETE FROM protection_rules WHERE repository_id = $1";
            self.0.execute(sql!(delete, repository.key)).await?;
        }
        Ok(Progress::Done)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_bypass_list_is_read_under_both_of_its_stored_names() {
        for (stored, is_on) in [
            (r#"{"enable_bypass_allowlist":false}"#, false),
            (r#"{"enable_bypass_allowlist":true}"#, true),
            (
                r#"{"enable_bypass_allowlist":false,"enable_checked_bypass":true}"#,
                true,
            ),
        ] {
            assert_eq!(
                super::decode(stored).unwrap()["enable_bypass_allowlist"],
                is_on
            );
        }
    }
}
