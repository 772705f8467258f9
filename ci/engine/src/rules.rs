//! The rules that the site, owners and repositories set for actions, labels and ID tokens.

use ci_protocol::action_policy::ActionPolicy;
pub use ci_protocol::action_policy::{ActionRules, validate_pattern};
use domain::Repository;
use platform_db::{DbError, SqlBuilder, Statement, sql};
use serde::{Deserialize, Serialize};

use crate::{Engine, Json};

pub(crate) const TABLE: &str = "
CREATE TABLE ci_rules (
    holder_id BIGINT NOT NULL PRIMARY KEY,
    action_rules TEXT NOT NULL DEFAULT '{}',
    label_rules TEXT NOT NULL DEFAULT '{}',
    has_subject_ids BIGINT
)";

/// The holder of the site's rules.
pub const SITE: i64 = 0;

/// The names of the levels, from the outermost.
pub const LEVELS: [&str; 3] = ["site", "owner", "repository"];

/// The patterns of labels that decide what happens to a job that no runner can take.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LabelRules {
    /// It stays queued, whatever the other lists and the outer levels say.
    pub wait: Vec<String>,
    /// It is skipped.
    pub skip: Vec<String>,
    /// It fails, unless it is skipped.
    pub fail: Vec<String>,
}

/// The rules of one level.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Rules {
    holder_id: i64,
    /// The actions that jobs may use.
    pub action_rules: Json<ActionRules>,
    /// The handling of jobs without a runner.
    pub label_rules: Json<LabelRules>,
    /// Whether the subjects of ID tokens have ids; `None` inherits.
    pub has_subject_ids: Option<bool>,
}

/// A new value for one part of [`Rules`].
#[derive(Clone, Debug)]
pub enum RuleChange {
    /// The actions that jobs may use.
    Actions(ActionRules),
    /// The handling of jobs without a runner.
    Labels(LabelRules),
    /// Whether the subjects of ID tokens have ids.
    SubjectIds(Option<bool>),
}

impl RuleChange {
    /// Returns the statement that stores it.
    pub fn save(self, holder: i64) -> Statement {
        let upsert = |column: &str| {
            format!(
                "INSERT INTO ci_rules (holder_id, {column}) VALUES ($1, $2) \
                 ON CONFLICT (holder_id) DO UPDATE SET {column} = $2"
            )
        };
        match self {
            Self::Actions(rules) => sql!(upsert("action_rules"), holder, Json(rules)),
            Self::Labels(rules) => sql!(upsert("label_rules"), holder, Json(rules)),
            Self::SubjectIds(value) => sql!(upsert("has_subject_ids"), holder, value),
        }
    }
}

/// The rules of a scope and of those around it, in the order of [`LEVELS`].
#[derive(Clone, Debug, Default)]
pub struct RuleChain(pub Vec<Rules>);

impl RuleChain {
    /// Returns the levels that restrict actions.
    pub fn action_policy(&self) -> ActionPolicy {
        let levels = (LEVELS.into_iter().zip(&self.0))
            .filter(|(_, rules)| rules.action_rules.is_restrictive())
            .map(|(level, rules)| (level.to_owned(), rules.action_rules.0.clone()));
        ActionPolicy(levels.collect())
    }

    /// Returns the start of `sub` in a repository's ID tokens. Both forms are GitHub's. If its name
    /// [is bound to another holder](domain::name_bindings::subjects), it has ids whatever the rules say.
    pub fn subject_prefix(&self, repository: &Repository, is_reused: bool) -> String {
        let chosen = self.0.iter().rev().find_map(|rules| rules.has_subject_ids);
        match is_reused || chosen == Some(true) {
            true => format!("repo:{}", name_with_ids(repository)),
            false => format!("repo:{}", repository.full_name()),
        }
    }
}

/// Returns `OWNER@ID/NAME@ID`, which no other repository can have.
pub fn name_with_ids(repository: &Repository) -> String {
    let (owner, name, key) = (&repository.owner, &repository.name, repository.key);
    format!("{}@{}/{name}@{key}", owner.name, owner.id)
}

impl Engine {
    /// Returns the rules that apply to a repository.
    #[boxed::future]
    pub async fn rules(&self, repository: &Repository) -> Result<RuleChain, DbError> {
        self.rules_of(&[SITE, repository.owner.id.0, repository.key.0])
            .await
    }

    /// Returns the rules of these holders, which are in the order of [`LEVELS`].
    #[boxed::future]
    pub async fn rules_of(&self, holders: &[i64]) -> Result<RuleChain, DbError> {
        let select = "SELECT holder_id, action_rules, label_rules, has_subject_ids FROM ci_rules";
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE holder_id", holders.iter().copied())
            .build();
        let rows: Vec<Rules> = self.db.fetch_all(query).await?;
        let of = |holder: &i64| {
            let row = rows.iter().find(|row| row.holder_id == *holder);
            row.cloned().unwrap_or_default()
        };
        Ok(RuleChain(holders.iter().map(of).collect()))
    }
}
