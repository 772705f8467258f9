//! The table of rules.

use async_trait::async_trait;
use domain::protection::{BranchProtection, ProtectionSource};
use domain::repositories::PurgeStep;
use domain::{Action, DbError, Repository, Unit, Viewer};
use platform_db::{Db, Schema, Statement, sql};
use platform_jobs::{JobError, Progress};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::metadata::QueryError;

use crate::rule::{Rules, Settings};
use crate::{Allowlist, BranchRule, BranchSettings, Rule, RuleId};

/// `kind` is `branch` or `tag`. `settings` is JSON, so a push reads all rules with one query.
pub(crate) const SCHEMA: Schema = Schema {
    module: "protection",
    migrations: &[(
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
    )],
};

/// Reads and writes rules. Unlike `Protection`, the forge may own it.
#[derive(Clone, Debug)]
pub(crate) struct RuleStore {
    pub(crate) db: Db,
}

#[derive(Deserialize)]
struct Row {
    id: RuleId,
    kind: String,
    pattern: String,
    priority: u32,
    settings: String,
    created: Timestamp,
    updated: Timestamp,
    revision: u64,
}

impl Row {
    fn decode<S: Settings>(self) -> Result<Rule<S>, DbError> {
        let settings = serde_json::from_str(&self.settings);
        Ok(Rule {
            id: self.id,
            compiled: S::compile(&self.pattern).map_err(DbError::Decode)?,
            pattern: self.pattern,
            priority: self.priority,
            settings: settings.map_err(|error| DbError::Decode(error.to_string()))?,
            created: self.created,
            updated: self.updated,
            revision: self.revision,
        })
    }
}

impl RuleStore {
    /// Returns no rows while a cluster upgrade delays the table.
    async fn rows(&self, repository: &Repository) -> Result<Vec<Row>, DbError> {
        let query = "SELECT id, kind, pattern, priority, settings, created, updated, revision \
                     FROM protection_rules WHERE repository_id = $1 ORDER BY priority, created, id";
        match self.db.fetch_all(sql!(query, repository.key)).await {
            Err(DbError::Query(QueryError::BadStatement { message }))
                if message.contains("no such table") || message.contains("does not exist") =>
            {
                Ok(Vec::new())
            }
            result => result,
        }
    }

    pub(crate) async fn rules(&self, repository: &Repository) -> Result<Rules, DbError> {
        let mut rules = Rules::default();
        // A wiki has the key of its repository.
        if repository.is_wiki() {
            return Ok(rules);
        }
        for row in self.rows(repository).await? {
            match row.kind.as_str() {
                BranchSettings::KIND => rules.branches.push(row.decode()?),
                Allowlist::KIND => rules.tags.push(row.decode()?),
                _ => {}
            }
        }
        Ok(rules)
    }

    /// Returns the statement that adds a rule.
    pub(crate) fn insert<S: Settings>(&self, repository: &Repository, rule: &Rule<S>) -> Statement {
        sql!(
            "INSERT INTO protection_rules (id, repository_id, kind, pattern, priority, settings, \
             created, updated, revision) VALUES ($1, $2, $3, $4, $5, $6, $7, $7, 1)",
            rule.id,
            repository.key,
            S::KIND,
            rule.pattern,
            rule.priority,
            serde_json::json!(rule.settings).to_string(),
            self.db.now()
        )
    }
}

#[async_trait]
impl PurgeStep for RuleStore {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        if !self.rows(repository).await?.is_empty() {
            let delete = "DELETE FROM protection_rules WHERE repository_id = $1";
            self.db.execute(sql!(delete, repository.key)).await?;
        }
        Ok(Progress::Done)
    }
}

#[async_trait]
impl ProtectionSource for RuleStore {
    async fn describe(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        branches: &[&str],
    ) -> Result<Vec<Option<BranchProtection>>, DbError> {
        let rules = self.rules(repository).await?;
        let person = match repository.allows(viewer, Action::Write, Unit::Code) {
            true if !rules.branches.is_empty() => self.person(viewer, repository).await?,
            _ => Default::default(),
        };
        let describe = |rule: &BranchRule| BranchProtection {
            rule: rule.pattern.clone(),
            required_approvals: rule.required_approvals,
            required_statuses: (rule.enable_status_check)
                .then(|| rule.status_check_contexts.clone()),
            may_push: rule.may_push(&person),
            may_merge: rule.may_merge(&person),
            may_delete: rule.may_delete(&person),
        };
        let found = branches.iter().map(|branch| rules.for_branch(branch));
        Ok(found.map(|rule| rule.map(describe)).collect())
    }
}
