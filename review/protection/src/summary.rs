//! Branch and tag rules in one form, for events and for other APIs.

use domain::{AccountId, DbError, Repository};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::rule::{Rules, Settings};
use crate::{BranchSettings, Protection, Rule, RuleId};

/// A branch rule or a tag rule.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RuleSummary {
    /// Its id.
    pub id: RuleId,
    /// Its pattern.
    pub pattern: String,
    /// The settings of a branch rule.
    pub branch: Option<BranchSettings>,
    /// The patterns of the included and the excluded repositories of an organisation's rule.
    pub repositories: Option<(Vec<String>, Vec<String>)>,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
}

impl RuleSummary {
    pub(crate) fn of<S: Settings>(rule: &Rule<S>) -> Self {
        Self {
            id: rule.id,
            pattern: rule.pattern.clone(),
            branch: rule.settings.of_branch().cloned(),
            repositories: rule
                .selection
                .as_ref()
                .map(|it| (it.included.clone(), it.excluded.clone())),
            created: rule.created,
            updated: rule.updated,
        }
    }

    fn all(rules: &Rules) -> impl Iterator<Item = Self> {
        rules
            .branches
            .iter()
            .chain(&rules.sets)
            .map(Self::of)
            .chain(rules.tags.iter().map(Self::of))
    }
}

impl Protection {
    /// Returns an organisation's rules.
    #[boxed::future]
    pub async fn organization_rules(
        &self,
        organization: AccountId,
    ) -> Result<Vec<RuleSummary>, DbError> {
        Ok(RuleSummary::all(&self.store.of_organization(organization).await?).collect())
    }

    /// Returns a repository's own rulesets.
    #[boxed::future]
    pub async fn rulesets(&self, repository: &Repository) -> Result<Vec<RuleSummary>, DbError> {
        Ok(self
            .store
            .own(repository)
            .await?
            .sets
            .iter()
            .map(RuleSummary::of)
            .collect())
    }

    /// Returns the rules that a repository inherits, without the patterns that name other repositories.
    #[boxed::future]
    pub async fn inherited_rules(
        &self,
        repository: &Repository,
    ) -> Result<Vec<RuleSummary>, DbError> {
        Ok(RuleSummary::all(&self.store.inherited(repository).await?)
            .map(|it| RuleSummary {
                repositories: None,
                ..it
            })
            .collect())
    }
}
