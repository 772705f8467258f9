//! Rulesets, their views as branch and tag protection, the routes of commit statuses, and the settings page for merging.
//!
//! * A [`Ruleset`] of the site, an organisation or a repository is the one stored form of all rules.
//! * The [`Evaluator`] evaluates rulesets for ref updates, and a push check enforces its results.
//! * [`Protection::branch_rules`] returns the active rulesets of a branch as [`EffectiveRules`], from which
//!   `review-merge` enforces approvals, statuses and the merge queue. Each [`BranchRule`] dereferences to its
//!   [`BranchSettings`].
//! * [`Protection::people`] loads the rights and teams of accounts, by which
//!   [`BranchSettings::may_merge`], [`BranchSettings::counts_review`] and their like decide.
//! * [`BranchSettings::required_checks`] compares a commit's statuses with the required ones.
//! * [`Protection::pull_violations`] applies the rules for commits and their files to pull requests.
//! * [`RuleSuites`] lists what the rules said about past pushes and merges.

mod api;
mod branch;
mod checks;
mod combine;
mod edit;
mod effective;
mod error;
mod evaluate;
mod inspect;
mod limits;
mod pages;
mod pattern;
mod people;
mod push;
mod push_rules;
mod rename;
mod reviewers;
mod rule;
mod ruleset;
mod scope;
mod selection;
mod settings;
mod source;
mod store;
mod suites;
mod summary;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::{DbError, Repository};
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::routing::ApiRouter;
use frontend_core::setup::RepositorySetup;
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use git_store::PushCheck;
use platform_db::Schema;

pub use api::CommitStatus;
pub use branch::BranchEditor;
pub use checks::{CheckName, ExpectedCheck, RequiredCheck};
pub use effective::EffectiveRules;
pub use error::ProtectionError;
pub use evaluate::{Attempt, Evaluation, Evaluator, History, RuleResult};
pub use people::{Allowlist, Person};
pub use push_rules::PullViolation;
pub use rename::RuleMove;
pub use reviewers::RequiredReviewer;
pub use rule::{BranchRule, Rule, RuleId};
pub use ruleset::{
    Enforcement, RequiredWorkflow, Ruleset, RulesetEditor, RulesetKind, RulesetSource, Target,
};
pub use settings::BranchSettings;
pub use suites::{MergeOutcomes, RuleOutcome, RuleSuite, RuleSuites, SuiteFilter};
pub use summary::RuleSummary;

use crate::store::{Purpose, RuleStore};

/// The rules of all repositories, and the module that enforces them. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Protection {
    /// The frontend's shared services.
    pub state: Arc<AppState>,
    store: RuleStore,
}

impl Protection {
    /// Creates the service.
    pub fn new(state: &Arc<AppState>) -> Self {
        let store = RuleStore::new(&state.forge);
        state
            .forge
            .protected_branches
            .set_source(source::Source(store.db.clone()));
        let state = Arc::clone(state);
        Self { state, store }
    }

    /// Returns the rulesets that the [`Evaluator`] needs for a repository: those that select it and are not disabled.
    #[boxed::future]
    pub async fn applying_rulesets(
        &self,
        repository: &Repository,
    ) -> Result<Vec<Arc<Ruleset>>, DbError> {
        self.store.applying(repository, Purpose::Evaluate).await
    }

    /// Returns the active rules for branches that a repository inherits, and then its own.
    #[boxed::future]
    pub async fn all_branch_rules(
        &self,
        repository: &Repository,
    ) -> Result<Vec<BranchRule>, DbError> {
        Ok(self.store.rules(repository).await?.branches)
    }

    /// Like [`Self::branch_rules`], for each of some branches.
    #[boxed::future]
    pub async fn rules_of_branches(
        &self,
        repository: &Repository,
        branches: &[&str],
    ) -> Result<Vec<EffectiveRules>, DbError> {
        let rules = self.store.rules(repository).await?;
        Ok(branches.iter().map(|it| rules.effective(it)).collect())
    }

    /// Returns the rules of some branches of several repositories, which share the queries.
    #[boxed::future]
    pub async fn rules_of_repositories(
        &self,
        branches: &[(&Repository, Vec<&str>)],
    ) -> Result<Vec<Vec<EffectiveRules>>, DbError> {
        let repositories = Vec::from_iter(branches.iter().map(|it| it.0));
        let (all, mut found) = (self.store.rules_of_each(&repositories).await?, Vec::new());
        for (rules, (_, names)) in all.iter().zip(branches) {
            found.push(names.iter().map(|it| rules.effective(it)).collect());
        }
        Ok(found)
    }

    /// Returns the number of approvals that each of some branches requires. It reads the rules once.
    #[boxed::future]
    pub async fn required_approvals(
        &self,
        repository: &Repository,
        branches: &[String],
    ) -> Result<Vec<u32>, DbError> {
        let rules = self.store.rules(repository).await?;
        let required = |branch: &String| {
            let counts = rules
                .for_branch(branch)
                .into_iter()
                .map(|it| it.settings.required_approvals);
            counts.max().unwrap_or(0)
        };
        Ok(branches.iter().map(required).collect())
    }

    /// Returns the rules that apply to a branch, which is named without `refs/heads/`.
    #[boxed::future]
    pub async fn branch_rules(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<EffectiveRules, DbError> {
        Ok(self.store.rules(repository).await?.effective(branch))
    }
}

#[async_trait]
impl Module for Protection {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().merge(suites::api_routes())
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().merge(suites::page_routes())
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![Arc::new(push::Enforcer(Arc::downgrade(&self.state)))]
    }

    fn repository_setup(&self) -> Option<Arc<dyn RepositorySetup>> {
        Some(Arc::new(self.clone()))
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![
            Arc::new(store::Purge(self.store.db.clone())),
            Arc::new(suites::Purge(self.store.db.clone())),
        ]
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(suites::ContentPurge(self.state.forge.clone()))]
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        suites::schedule_expiry(registry, &self.store.db);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![store::OWNED_DATA]
    }

    async fn prepare(&self) -> Result<(), DbError> {
        // A rule holds in either table, so a failure need not stop the start.
        if let Err(error) = self.store.move_former_rules().await {
            tracing::warn!(%error, "cannot move the rules of an earlier release, retrying at the next start");
        }
        Ok(())
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let mut entries = pages::navigation();
        entries.extend(suites::navigation());
        entries
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/protection.css"))]
    }
}
