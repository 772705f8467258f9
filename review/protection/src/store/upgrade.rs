//! Moving rules out of the two tables of release 1.1.0 and earlier.
//!
//! * The query for rulesets also reads these tables, so a rule holds wherever its row is.
//! * While frontends of 1.1.0 may run, every rule stays there in their format, and one that they could not enforce is refused.
//! * Afterwards a rule moves when it is saved, or when a frontend starts. Its former row stays, for `devflow doctor`, with the
//!   priority -1. Release 1.1.0 cannot decode that, so a forgotten frontend refuses the holder's pushes instead of finding no rules.

use std::error::Error;

use domain::DbError;
use platform_db::{Guard, Statement, sql};
use serde::Deserialize;
use serde_json::{Value, json};
use storage_node_api::metadata::QueryError;

use super::{Row, RuleStore, insert};
use crate::limits::MOVED_RULES_PER_BATCH;
use crate::ruleset::{Bypass, RulesetRule};
use crate::selection::Selection;
use crate::{
    Allowlist, Enforcement, ProtectionError, RuleId, Ruleset, RulesetKind, RulesetSource, Target,
};

/// Frontends of 1.1.0 are replaced before the nodes raise the machine version to this.
const FIRST_MACHINE_VERSION: u32 = 18;

/// `kind` is `branch` or `tag`, and `settings` is JSON.
pub(super) const REPOSITORY_RULES: &str = "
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
";

/// `selection` is JSON.
pub(super) const ORGANIZATION_RULES: &str = "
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

pub(super) const OF_REPOSITORIES: &str = "SELECT id, repository_id, 0 AS organization_id, kind, pattern AS name, \
    'active' AS enforcement, priority, settings AS document, '' AS bypass, '' AS selection, created, updated, revision \
    FROM protection_rules WHERE priority >= 0";

pub(super) const OF_ORGANIZATIONS: &str = "SELECT id, 0 AS repository_id, organization_id, kind, pattern AS name, \
    'active' AS enforcement, priority, settings AS document, '' AS bypass, selection, created, updated, revision \
    FROM organization_rules WHERE priority >= 0";

/// Precedes the name of a ruleset, which these tables store as a branch rule with the field `ruleset`.
const NAME_PREFIX: &str = "\t";

/// Converts a row of these tables; `None` for any other.
pub(super) fn convert(row: &Row) -> Result<Option<Ruleset>, Box<dyn Error>> {
    let kind = match row.kind.as_str() {
        "branch" if row.name.starts_with(NAME_PREFIX) => RulesetKind::Ruleset,
        "branch" => RulesetKind::BranchRule,
        "tag" => RulesetKind::TagRule,
        _ => return Ok(None),
    };
    let blank = Ruleset {
        is_in_former_table: true,
        ..row.blank(kind)
    };
    let mut settings: Value = serde_json::from_str(&row.document)?;
    if kind == RulesetKind::Ruleset {
        let stored = &settings["ruleset"];
        let bypass = Bypass {
            always: Allowlist::deserialize(&stored["exempt"])?,
            deploy_keys: stored["exempts_deploy_keys"] == true,
            merges: Allowlist::deserialize(&settings["bypassers"])?,
        };
        return Ok(Some(blank.define(stored["document"].clone(), bypass)?));
    }
    // Release 1.1.0 stores this setting under another name while required checks bind the list.
    if settings["enable_checked_bypass"] == true {
        settings["enable_bypass_allowlist"] = true.into();
    }
    let selection: Option<Selection> = match row.selection.as_str() {
        "" => None,
        text => serde_json::from_str(text)?,
    };
    Ok(Some(blank.define_protection(
        &row.name,
        &settings,
        selection.as_ref(),
    )?))
}

/// Returns whether a frontend of 1.1.0 would enforce a ruleset as this one does.
fn fits_former_table(ruleset: &Ruleset) -> bool {
    let fits = |rule: &RulesetRule| match rule.name() {
        "creation" | "update" | "deletion" | "non_fast_forward" => true,
        "pull_request"
        | "required_status_checks"
        | "required_linear_history"
        | "required_signatures"
        | "merge_queue" => ruleset.target == Target::Branch,
        _ => ruleset.kind != RulesetKind::Ruleset,
    };
    ruleset.source != RulesetSource::Site
        && ruleset.target != Target::Push
        && ruleset.enforcement != Enforcement::Evaluate
        && !ruleset.conditions.has_more_than_names()
        && ruleset.settings.required_reviewers.is_empty()
        && ruleset.rules.iter().all(fits)
}

fn table_of(ruleset: &Ruleset) -> &'static str {
    match ruleset.is_inherited() {
        true => "organization_rules",
        false => "protection_rules",
    }
}

/// Returns the statements that store a ruleset as release 1.1.0 does.
pub(super) fn save_in_former_table(ruleset: &Ruleset) -> Result<Vec<Statement>, ProtectionError> {
    if !fits_former_table(ruleset) {
        return Err(ProtectionError::Upgrading);
    }
    let parameters = || ruleset.document["rules"][0]["parameters"].clone();
    let (kind, prefix, settings) = match ruleset.kind {
        RulesetKind::BranchRule => ("branch", "", parameters()),
        RulesetKind::TagRule => ("tag", "", parameters()),
        RulesetKind::Ruleset => {
            let (mut settings, bypass) = (json!(ruleset.settings), &ruleset.bypass);
            settings["ruleset"] = json!({
                "document": ruleset.document, "exempt": bypass.always, "exempts_deploy_keys": bypass.deploy_keys,
            });
            ("branch", NAME_PREFIX, settings)
        }
    };
    let (repository, organization) = ruleset.source.ids();
    let text = match ruleset.is_inherited() {
        true => {
            "INSERT INTO organization_rules (id, organization_id, kind, pattern, priority, settings, created, updated, \
                 revision, selection) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)"
        }
        false => {
            "INSERT INTO protection_rules (id, repository_id, kind, pattern, priority, settings, created, updated, \
                  revision) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)"
        }
    };
    let mut add = sql!(
        text,
        ruleset.id,
        if ruleset.is_inherited() {
            organization
        } else {
            repository
        },
        kind,
        [prefix, &ruleset.name].concat(),
        ruleset.priority,
        settings.to_string(),
        ruleset.created,
        ruleset.updated,
        ruleset.revision + 1
    );
    if ruleset.is_inherited() {
        let selection = json!(ruleset.conditions.selection()).to_string();
        add.params.push(platform_db::Value::Text(selection));
    }
    if ruleset.revision == 0 {
        return Ok(vec![add]);
    }
    let table = table_of(ruleset);
    let remove = format!("DELETE FROM {table} WHERE id = $1 AND revision = $2");
    let remove = sql!(remove, ruleset.id, ruleset.revision);
    Ok(vec![remove.guarded(Guard::Rows(1)), add])
}

/// Returns the statements that move a ruleset out of these tables, unless its row has changed.
pub(super) fn move_row(ruleset: &Ruleset) -> Vec<Statement> {
    let table = table_of(ruleset);
    let retire = format!(
        "UPDATE {table} SET priority = -1, revision = revision + 1 WHERE id = $1 AND revision = $2"
    );
    let retire = sql!(retire, ruleset.id, ruleset.revision);
    vec![retire.guarded(Guard::Rows(1)), insert(ruleset)]
}

pub(super) fn delete(ruleset: &Ruleset) -> Statement {
    let table = table_of(ruleset);
    sql!(format!("DELETE FROM {table} WHERE id = $1"), ruleset.id)
}

pub(super) fn prioritize(ruleset: &Ruleset, priority: u32) -> Option<Statement> {
    let update = "UPDATE protection_rules SET priority = $1, revision = revision + 1 WHERE id = $2 AND priority >= 0";
    ruleset
        .is_in_former_table
        .then(|| sql!(update, priority, ruleset.id))
}

impl RuleStore {
    /// Returns whether frontends of 1.1.0 may still run.
    pub(super) async fn is_upgrading(&self) -> Result<bool, DbError> {
        let map = self.db.storage().map().await;
        let map = map.map_err(|_| QueryError::Unavailable)?;
        Ok(map.machine_version < FIRST_MACHINE_VERSION)
    }

    /// Moves all rules, unless frontends of 1.1.0 may still run.
    #[boxed::future]
    pub(crate) async fn move_former_rules(&self) -> Result<(), DbError> {
        for select in [OF_REPOSITORIES, OF_ORGANIZATIONS] {
            let select = format!("{select} AND id > $1 ORDER BY id LIMIT $2");
            let mut after = RuleId(0);
            loop {
                let query = sql!(select.clone(), after, MOVED_RULES_PER_BATCH);
                let rows: Vec<Row> = self.db.fetch_all(query).await?;
                let Some(last) = rows.last() else { break };
                after = last.id;
                if self.is_upgrading().await? {
                    return Ok(());
                }
                let mut batch = Vec::new();
                for row in &rows {
                    batch.extend(move_row(&row.decode()?));
                }
                match self.db.execute(batch).await {
                    // Another frontend is moving or editing them. What remains moves at the next start.
                    Err(error) if error.failed_guard().is_some() => {}
                    result => drop(result?),
                }
            }
        }
        Ok(())
    }
}
