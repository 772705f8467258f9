//! Finding the rulesets that apply to repositories.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use domain::accounts::Owner;
use domain::properties::{Properties, PropertyValues};
use domain::repositories::Classification;
use domain::{DbError, Repository, RepositoryKey};

use super::RuleStore;
use crate::limits::REPOSITORIES_PER_QUERY;
use crate::rule::{RepositoryRules, Rules};
use crate::{BranchRule, Enforcement, Ruleset, RulesetSource, Target};

/// What rulesets are loaded for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Decisions, which need the active ones.
    Enforce,
    /// Ref updates, which also get those in the mode `evaluate`, unless these cannot be loaded.
    Evaluate,
    /// Lists, which show all.
    List,
}

impl Purpose {
    pub(super) fn wants(self, enforcement: Enforcement) -> bool {
        match enforcement {
            Enforcement::Active => true,
            Enforcement::Evaluate => self != Self::Enforce,
            Enforcement::Disabled => self == Self::List,
        }
    }

    /// Returns whether it is an error if a ruleset with this enforcement cannot be loaded.
    pub(super) fn needs(self, enforcement: &str) -> bool {
        let optional = [Enforcement::Evaluate, Enforcement::Disabled].map(Enforcement::as_str);
        self == Self::List || !optional.contains(&enforcement)
    }
}

/// Returns whether a ruleset applies to a repository, apart from its topics and properties.
fn may_apply(ruleset: &Ruleset, repository: &Repository) -> bool {
    let is_held = match ruleset.source {
        RulesetSource::Site => true,
        RulesetSource::Organization(id) => id == repository.owner.id,
        RulesetSource::Repository(key) => key == repository.key,
    };
    // A wiki has the key of its repository.
    is_held
        && !repository.is_wiki()
        && ruleset
            .conditions
            .matches_repository(repository, &repository.name)
}

/// The topics and properties of some repositories; `None` if they are not loaded.
struct Attributes {
    topics: Option<HashMap<RepositoryKey, Classification>>,
    properties: Option<BTreeMap<RepositoryKey, PropertyValues>>,
}

impl Attributes {
    fn satisfy(&self, ruleset: &Ruleset, repository: RepositoryKey) -> bool {
        let (it, none) = (&ruleset.conditions, PropertyValues::default());
        let by_topics = self.topics.as_ref().map_or(!it.needs_topics(), |all| {
            it.matches_topics(
                all.get(&repository)
                    .map_or(&[][..], |found| found.topics.as_slice()),
            )
        });
        let by_properties = self
            .properties
            .as_ref()
            .map_or(!it.needs_properties(), |all| {
                it.matches_properties(all.get(&repository).unwrap_or(&none))
            });
        by_topics && by_properties
    }
}

/// Whether some rulesets select by an attribute, and whether one of them must be loaded.
#[derive(Clone, Copy, Default)]
struct Demand {
    is_wanted: bool,
    is_needed: bool,
}

impl Demand {
    fn add(&mut self, is_wanted: bool, is_needed: bool) {
        self.is_wanted |= is_wanted;
        self.is_needed |= is_wanted && is_needed;
    }

    fn accept<T>(self, loaded: Result<T, DbError>) -> Result<Option<T>, DbError> {
        match loaded {
            Err(error) if !self.is_needed => {
                tracing::warn!(%error, "skipping rulesets that are not active");
                Ok(None)
            }
            loaded => loaded.map(Some),
        }
    }
}

impl RuleStore {
    /// Returns for each repository those of `rulesets` that select it. It reads topics and properties only if one depends on them.
    #[boxed::future]
    pub(crate) async fn select(
        &self,
        rulesets: &[Arc<Ruleset>],
        repositories: &[&Repository],
        purpose: Purpose,
    ) -> Result<Vec<Vec<Arc<Ruleset>>>, DbError> {
        let (mut all, mut topics, mut properties) =
            (Vec::new(), Demand::default(), Demand::default());
        for repository in repositories {
            let mut found = rulesets.to_vec();
            found.retain(|it| may_apply(it, repository));
            for it in &found {
                let is_needed = purpose.needs(it.enforcement.as_str());
                topics.add(it.conditions.needs_topics(), is_needed);
                properties.add(it.conditions.needs_properties(), is_needed);
            }
            all.push(found);
        }
        let keys = Vec::from_iter(repositories.iter().map(|it| it.key));
        let mut attributes = Attributes {
            topics: None,
            properties: None,
        };
        if topics.is_wanted {
            attributes.topics = topics.accept(self.repositories.classify(&keys).await)?;
        }
        if properties.is_wanted {
            let service = Properties::new(self.db.clone());
            attributes.properties = properties.accept(service.values_of(&keys).await)?;
        }
        for (found, key) in all.iter_mut().zip(keys) {
            found.retain(|it| attributes.satisfy(it, key));
        }
        Ok(all)
    }

    /// Returns the rulesets of the site, the organisation and the repository that apply to each of some repositories.
    #[boxed::future]
    async fn applying_to_each(
        &self,
        repositories: &[&Repository],
        purpose: Purpose,
    ) -> Result<Vec<Vec<Arc<Ruleset>>>, DbError> {
        let mut all = Vec::new();
        for repositories in repositories.chunks(REPOSITORIES_PER_QUERY) {
            let (mut keys, mut owners) = (BTreeSet::from([0]), BTreeSet::from([0]));
            for it in repositories {
                keys.insert(it.key.0);
                owners.extend(it.owner.is_organization.then_some(it.owner.id.0));
            }
            let rulesets = self.load(keys, owners, purpose).await?;
            all.extend(self.select(&rulesets, repositories, purpose).await?);
        }
        Ok(all)
    }

    /// Returns the rulesets that apply to a repository.
    pub(crate) async fn applying(
        &self,
        repository: &Repository,
        purpose: Purpose,
    ) -> Result<Vec<Arc<Ruleset>>, DbError> {
        if repository.is_wiki() {
            return Ok(Vec::new());
        }
        let mut all = self.applying_to_each(&[repository], purpose).await?;
        Ok(all.pop().unwrap_or_default())
    }

    /// Returns the active rulesets of the site and of an owner that can select the owner's repositories.
    pub(crate) async fn active_for_owner(
        &self,
        owner: &Owner,
    ) -> Result<Vec<Arc<Ruleset>>, DbError> {
        let mut all = self
            .load([0].into(), [0, owner.id.0].into(), Purpose::Enforce)
            .await?;
        all.retain(|it| it.conditions.matches_owner(owner));
        Ok(all)
    }

    /// Returns those of the site and the organisation.
    pub(crate) async fn inherited(
        &self,
        repository: &Repository,
        purpose: Purpose,
    ) -> Result<Rules, DbError> {
        let mut all = self.applying(repository, purpose).await?;
        all.retain(|it| it.is_inherited());
        Ok(Rules::of(all))
    }

    /// Returns the active rules for a repository's branches.
    pub(crate) async fn rules(&self, repository: &Repository) -> Result<RepositoryRules, DbError> {
        let rulesets = self.applying(repository, Purpose::Enforce).await?;
        self.for_branches(repository, rulesets).await
    }

    /// Like [`Self::rules`], for several repositories, in their order.
    #[boxed::future]
    pub(crate) async fn rules_of_each(
        &self,
        repositories: &[&Repository],
    ) -> Result<Vec<RepositoryRules>, DbError> {
        let (found, mut all) = (
            self.applying_to_each(repositories, Purpose::Enforce)
                .await?,
            Vec::new(),
        );
        for (rulesets, repository) in found.into_iter().zip(repositories) {
            all.push(self.for_branches(repository, rulesets).await?);
        }
        Ok(all)
    }

    pub(crate) async fn for_branches(
        &self,
        repository: &Repository,
        mut rulesets: Vec<Arc<Ruleset>>,
    ) -> Result<RepositoryRules, DbError> {
        rulesets.retain(|it| it.target != Target::Tag);
        let rules = rulesets.into_iter().map(BranchRule::of);
        let (branches, pushes): (Vec<_>, Vec<_>) =
            rules.partition(|it| it.ruleset.target == Target::Branch);
        let needs_default = branches.iter().any(BranchRule::is_for_default_branch);
        let default_branch = match needs_default {
            true => self.default_branch(repository).await?,
            false => None,
        };
        Ok(RepositoryRules {
            branches,
            pushes,
            default_branch,
        })
    }
}
