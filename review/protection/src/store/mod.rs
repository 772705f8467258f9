//! The table of rulesets.

mod select;
mod upgrade;

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::repositories::{ContentError, PurgeStep};
use domain::{AccountId, DbError, Forge, Repositories, Repository, RepositoryKey};
use platform_db::{Db, Guard, Schema, SqlBuilder, Statement, sql};
use platform_jobs::{JobError, Progress};
use runtime::Timestamp;
use serde::Deserialize;
use serde_json::json;
use storage_node_api::metadata::QueryError;

pub(crate) use self::select::Purpose;
use crate::limits::RULES;
use crate::rule::Rules;
use crate::{ProtectionError, RuleId, Ruleset, RulesetKind, RulesetSource};

pub(crate) const SCHEMA: Schema = Schema {
    module: "protection",
    migrations: &[
        ("rules", upgrade::REPOSITORY_RULES),
        ("rules of organisations", upgrade::ORGANIZATION_RULES),
        ("rulesets", RULESETS),
        ("rule suites", crate::suites::TABLE),
    ],
};

/// The id of the holder is set and the other is 0; for the site, both are 0. `document` and `bypass` are JSON, so a push reads all
/// rules with one query. `name` and `enforcement` repeat parts of the document.
const RULESETS: &str = "
CREATE TABLE rulesets (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    organization_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    enforcement TEXT NOT NULL,
    priority BIGINT NOT NULL,
    document TEXT NOT NULL,
    bypass TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    revision BIGINT NOT NULL
);
CREATE INDEX rulesets_holder ON rulesets (repository_id, organization_id, kind, name)
";

/// Rules do not keep their organisation from being deleted.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "protection rules",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "DELETE FROM rulesets WHERE repository_id = 0 AND organization_id = $1",
        "DELETE FROM organization_rules WHERE organization_id = $1",
    ],
};

impl RulesetSource {
    /// Returns the columns `repository_id` and `organization_id`.
    fn ids(self) -> (i64, i64) {
        match self {
            Self::Site => (0, 0),
            Self::Organization(id) => (0, id.0),
            Self::Repository(key) => (key.0, 0),
        }
    }
}

/// Reads and writes rulesets.
#[derive(Clone, Debug)]
pub(crate) struct RuleStore {
    pub(crate) db: Db,
    pub(crate) repositories: Repositories,
}

#[derive(Deserialize)]
struct Row {
    id: RuleId,
    repository_id: i64,
    organization_id: i64,
    kind: String,
    name: String,
    enforcement: String,
    priority: u32,
    document: String,
    bypass: String,
    /// Only a former row of an organisation has it.
    selection: String,
    created: Timestamp,
    updated: Timestamp,
    revision: u64,
}

impl Row {
    fn blank(&self, kind: RulesetKind) -> Ruleset {
        let source = match (self.repository_id, self.organization_id) {
            (0, 0) => RulesetSource::Site,
            (0, id) => RulesetSource::Organization(AccountId(id)),
            (key, _) => RulesetSource::Repository(RepositoryKey(key)),
        };
        Ruleset {
            priority: self.priority,
            updated: self.updated,
            revision: self.revision,
            ..Ruleset::blank(self.id, source, kind, self.created)
        }
    }

    fn decode(&self) -> Result<Ruleset, DbError> {
        let decode = || -> Result<Ruleset, Box<dyn std::error::Error>> {
            if let Some(converted) = upgrade::convert(self)? {
                return Ok(converted);
            }
            let blank = self.blank(RulesetKind::deserialize(json!(self.kind))?);
            let document = serde_json::from_str(&self.document)?;
            Ok(blank.define(document, serde_json::from_str(&self.bypass)?)?)
        };
        decode().map_err(|error| DbError::Decode(format!("ruleset {}: {error}", self.id)))
    }
}

impl RuleStore {
    pub(crate) fn new(forge: &Forge) -> Self {
        Self {
            db: forge.db.clone(),
            repositories: forge.repositories.clone(),
        }
    }

    /// Reads the rulesets whose two columns for the holder are among these ids, with one query. Those of the site come first,
    /// then those of organisations, and a repository's branch and tag rules last.
    #[boxed::future]
    async fn load(
        &self,
        repositories: BTreeSet<i64>,
        organizations: BTreeSet<i64>,
        purpose: Purpose,
    ) -> Result<Vec<Arc<Ruleset>>, DbError> {
        let select = "SELECT id, repository_id, organization_id, kind, name, enforcement, priority, document, \
                      bypass, '' AS selection, created, updated, revision FROM rulesets";
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE repository_id", &repositories)
            .push_in("AND organization_id", &organizations)
            .push(sql!(format!("UNION ALL {}", upgrade::OF_REPOSITORIES)))
            .push_in("AND repository_id", &repositories)
            .push(sql!(format!("UNION ALL {}", upgrade::OF_ORGANIZATIONS)))
            .push_in("AND organization_id", &organizations)
            .build();
        let mut all = Vec::new();
        for row in self.db.fetch_all::<Row>(query).await? {
            match row.decode() {
                Ok(ruleset) if purpose.wants(ruleset.enforcement) => all.push(Arc::new(ruleset)),
                Ok(_) => {}
                Err(error) if purpose.needs(&row.enforcement) => return Err(error),
                Err(error) => tracing::warn!(%error, "skipping a ruleset that is not active"),
            }
        }
        all.sort_by_key(|it| {
            let rank = match (it.source, it.kind == RulesetKind::Ruleset) {
                (RulesetSource::Site, _) => 0,
                (RulesetSource::Organization(_), false) => 1,
                (RulesetSource::Organization(_), true) => 2,
                (RulesetSource::Repository(_), true) => 3,
                (RulesetSource::Repository(_), false) => 4,
            };
            (rank, it.priority, it.created, it.id)
        });
        Ok(all)
    }

    /// Returns the rulesets of one holder.
    pub(crate) async fn held_by(&self, source: RulesetSource) -> Result<Rules, DbError> {
        let (repository, organization) = source.ids();
        let all = self.load([repository].into(), [organization].into(), Purpose::List);
        Ok(Rules::of(all.await?))
    }

    pub(crate) async fn own(&self, repository: &Repository) -> Result<Rules, DbError> {
        self.held_by(RulesetSource::Repository(repository.key))
            .await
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

    /// Returns the statements that add a new ruleset, or replace the revision that was loaded.
    pub(crate) async fn save(&self, ruleset: &Ruleset) -> Result<Vec<Statement>, ProtectionError> {
        if ruleset.revision > 0 && !ruleset.is_in_former_table {
            let delete = "DELETE FROM rulesets WHERE id = $1 AND revision = $2";
            let delete = sql!(delete, ruleset.id, ruleset.revision);
            return Ok(vec![delete.guarded(Guard::Rows(1)), insert(ruleset)]);
        }
        match self.is_upgrading().await? {
            true => upgrade::save_in_former_table(ruleset),
            false if ruleset.is_in_former_table => Ok(upgrade::move_row(ruleset)),
            false => Ok(vec![insert(ruleset)]),
        }
    }
}

/// Returns the statement that stores the next revision of a ruleset.
fn insert(ruleset: &Ruleset) -> Statement {
    let (repository, organization) = ruleset.source.ids();
    sql!(
        "INSERT INTO rulesets (id, repository_id, organization_id, kind, name, enforcement, priority, document, \
         bypass, created, updated, revision) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)",
        ruleset.id,
        repository,
        organization,
        ruleset.kind,
        ruleset.name,
        ruleset.enforcement,
        ruleset.priority,
        ruleset.document.to_string(),
        json!(ruleset.bypass).to_string(),
        ruleset.created,
        ruleset.updated,
        ruleset.revision + 1
    )
}

/// Returns the statements that delete a ruleset.
pub(crate) fn delete(ruleset: &Ruleset) -> Vec<Statement> {
    vec![
        sql!("DELETE FROM rulesets WHERE id = $1", ruleset.id),
        upgrade::delete(ruleset),
    ]
}

/// Returns the statements that give a repository's rule another priority.
pub(crate) fn prioritize(ruleset: &Ruleset, priority: u32) -> Vec<Statement> {
    let update = "UPDATE rulesets SET priority = $1, revision = revision + 1 WHERE id = $2";
    let mut all = vec![sql!(update, priority, ruleset.id)];
    all.extend(upgrade::prioritize(ruleset, priority));
    all
}

/// Returns a guard on the rulesets with the holder and kind of this one: none may meet `condition`.
fn no_sibling(ruleset: &Ruleset, condition: Statement) -> Statement {
    let (repository, organization) = ruleset.source.ids();
    let select =
        "SELECT id FROM rulesets WHERE repository_id = $1 AND organization_id = $2 AND kind = $3";
    SqlBuilder::new(sql!(select, repository, organization, ruleset.kind))
        .push(condition)
        .build()
        .guarded(Guard::Rows(0))
}

/// Returns a guard that the holder has no more rulesets of this kind than it may have.
pub(crate) fn is_within_limit(ruleset: &Ruleset) -> Statement {
    no_sibling(ruleset, sql!("ORDER BY name LIMIT 1 OFFSET $1", RULES))
}

/// Returns a guard that no other ruleset has the name, if that must be unique.
pub(crate) fn is_name_free(ruleset: &Ruleset) -> Option<Statement> {
    let other = sql!("AND name = $1 AND id <> $2", ruleset.name, ruleset.id);
    ruleset
        .has_unique_name()
        .then(|| no_sibling(ruleset, other))
}

/// Removes the rules of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Db);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let select = "SELECT id FROM rulesets WHERE repository_id = $1 \
                      UNION ALL SELECT id FROM protection_rules WHERE repository_id = $1";
        let ids: Vec<RuleId> = self.0.fetch_all(sql!(select, repository.key)).await?;
        if !ids.is_empty() {
            let deletes = vec![
                sql!(
                    "DELETE FROM rulesets WHERE repository_id = $1",
                    repository.key
                ),
                sql!(
                    "DELETE FROM protection_rules WHERE repository_id = $1",
                    repository.key
                ),
            ];
            self.0.execute(deletes).await?;
        }
        Ok(Progress::Done)
    }
}
