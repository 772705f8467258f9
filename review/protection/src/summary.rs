//! Rulesets as events and other APIs describe them.

use domain::{AccountId, DbError, Repository};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::rule::Rules;
use crate::store::Purpose;
use crate::{BranchSettings, Protection, RuleId, Ruleset, RulesetKind, RulesetSource};

/// A ruleset, a branch rule or a tag rule. Queued events store it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RuleSummary {
    /// Its id.
    pub id: RuleId,
    /// Its pattern or name.
    pub pattern: String,
    /// The settings of a branch rule.
    pub branch: Option<BranchSettings>,
    /// The patterns of the included and the excluded repositories of an organisation's rule.
    pub repositories: Option<(Vec<String>, Vec<String>)>,
    /// Its document, unless it is a branch rule or a tag rule.
    pub document: Option<Value>,
    /// Whether it belongs to the site.
    #[serde(default)]
    pub is_of_site: bool,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
}

impl RuleSummary {
    /// Describes a ruleset.
    pub fn of(ruleset: &Ruleset) -> Self {
        let selection = ruleset.conditions.selection();
        Self {
            id: ruleset.id,
            pattern: ruleset.name.clone(),
            branch: (ruleset.kind == RulesetKind::BranchRule).then(|| ruleset.settings.clone()),
            repositories: selection.map(|it| (it.included, it.excluded)),
            document: (ruleset.kind == RulesetKind::Ruleset).then(|| ruleset.document.clone()),
            is_of_site: ruleset.source == RulesetSource::Site,
            created: ruleset.created,
            updated: ruleset.updated,
        }
    }

    fn all(rules: &Rules) -> Vec<Self> {
        rules.all().map(Self::of).collect()
    }
}

impl Protection {
    /// Returns the site's rulesets.
    #[boxed::future]
    pub async fn site_rulesets(&self) -> Result<Vec<RuleSummary>, DbError> {
        Ok(RuleSummary::all(
            &self.store.held_by(RulesetSource::Site).await?,
        ))
    }

    /// Returns an organisation's rules.
    #[boxed::future]
    pub async fn organization_rules(
        &self,
        organization: AccountId,
    ) -> Result<Vec<RuleSummary>, DbError> {
        let source = RulesetSource::Organization(organization);
        Ok(RuleSummary::all(&self.store.held_by(source).await?))
    }

    /// Returns a repository's own rulesets, without its branch and tag rules.
    #[boxed::future]
    pub async fn rulesets(&self, repository: &Repository) -> Result<Vec<RuleSummary>, DbError> {
        let sets = self.store.own(repository).await?.sets;
        Ok(sets.iter().map(|it| RuleSummary::of(it)).collect())
    }

    /// Returns the rules that a repository inherits. Their conditions may name repositories that a viewer cannot see.
    #[boxed::future]
    pub async fn inherited_rules(
        &self,
        repository: &Repository,
    ) -> Result<Vec<RuleSummary>, DbError> {
        Ok(RuleSummary::all(
            &self.store.inherited(repository, Purpose::List).await?,
        ))
    }
}
