//! The stored results of rules.

use domain::{AccountId, RepositoryKey};
use runtime::Timestamp;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};

use super::limits::DETAIL_CHARS;
use crate::{Enforcement, Evaluation, RuleId, RuleResult, Ruleset, RulesetKind, RulesetSource};

/// The result of one rule, with what its ruleset was at the time. It is stored as JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RuleOutcome {
    /// The ruleset's id. Filters find it and `result` in the stored text, so these two come first.
    pub ruleset_id: RuleId,
    /// The result.
    pub result: RuleResult,
    /// The ruleset's name.
    pub name: String,
    /// The ruleset's kind.
    pub kind: RulesetKind,
    /// The ruleset's holder.
    pub source: RulesetSource,
    /// The ruleset's effect.
    pub enforcement: Enforcement,
    /// The rule's type.
    pub rule_type: String,
    /// What violates the rule; empty if it passed.
    pub details: String,
}

impl RuleOutcome {
    /// Describes the result of a ruleset's rule.
    pub fn new(ruleset: &Ruleset, rule_type: &str, result: RuleResult, details: &str) -> Self {
        let printable = details
            .chars()
            .map(|it| if it.is_control() { ' ' } else { it });
        Self {
            ruleset_id: ruleset.id,
            result,
            name: ruleset.name.clone(),
            kind: ruleset.kind,
            source: ruleset.source,
            enforcement: ruleset.enforcement,
            rule_type: rule_type.to_owned(),
            details: printable.take(DETAIL_CHARS).collect(),
        }
    }

    pub(super) fn of(it: &Evaluation) -> Self {
        Self::new(&it.ruleset, it.rule_type, it.result, &it.details)
    }

    /// Returns whether its ruleset was enforced.
    pub fn is_active(&self) -> bool {
        self.enforcement == Enforcement::Active
    }
}

impl RuleResult {
    /// Ranks it: a failure outweighs a bypass, and that a pass.
    pub(super) fn severity(self) -> u8 {
        match self {
            Self::Pass => 0,
            Self::Bypass => 1,
            Self::Fail => 2,
        }
    }

    /// Returns the result of several rules together.
    pub(super) fn worst(results: impl Iterator<Item = Self>) -> Self {
        results.max_by_key(|it| it.severity()).unwrap_or(Self::Pass)
    }
}

/// What all rules said about one ref update, or about one request to merge.
#[derive(Clone, Debug, Deserialize)]
pub struct RuleSuite {
    /// Its id.
    pub id: i64,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// The present name of the repository's owner.
    pub owner_name: String,
    /// The repository's present name.
    pub repository_name: String,
    /// The account that made the update. A deploy key has none.
    pub actor_id: Option<AccountId>,
    /// The name of that account, unless it was deleted.
    pub actor_name: Option<String>,
    /// The ref's full name.
    pub ref_name: String,
    /// The ref's value before the update; zeros if it did not exist.
    pub before_sha: String,
    /// The requested value; zeros for a deletion, and the pull request's head for a refused merge.
    pub after_sha: String,
    /// The pull request, if the update is its merge.
    pub pull_number: Option<u64>,
    /// When the rules were evaluated.
    pub created: Timestamp,
    /// The result of the active rulesets.
    pub result: RuleResult,
    /// The result if those in the mode `evaluate` had been active too; `None` if there were none.
    pub evaluation_result: Option<RuleResult>,
    /// The number of further updates of the same push that have these two results and no suite.
    pub omitted_count: u64,
    /// The results of the rules, violations first.
    #[serde(deserialize_with = "parse_outcomes")]
    pub outcomes: Vec<RuleOutcome>,
}

fn parse_outcomes<'de, D: Deserializer<'de>>(column: D) -> Result<Vec<RuleOutcome>, D::Error> {
    serde_json::from_str(&String::deserialize(column)?).map_err(D::Error::custom)
}
