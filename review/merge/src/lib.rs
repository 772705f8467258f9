//! Merging pull requests: requirements, merge methods, auto-merge, the merge queue and reverts.
//!
//! * [`Merger::requirements`] says whether and how a viewer can merge.
//! * [`Merger::merge`] merges, enables auto-merge or joins the queue; [`Merger::cancel`] undoes the
//!   last two, and [`Merger::pending`] and [`Merger::queue`] show them.
//! * [`Merger::mark_merged`] records a merge that was pushed, and [`Merger::revert`] proposes to undo
//!   one.
//!
//! Refs and rows cannot change in one transaction. `intent.rs` explains how a merge still happens
//! exactly once.

mod after;
mod api;
mod approvals;
mod auto;
mod commit;
mod commit_rules;
pub mod conditions;
mod content_purge;
mod credentials;
mod error;
mod events;
mod inputs;
mod intent;
pub mod limits;
mod manual;
mod merge;
mod message;
mod model;
mod next_step;
mod overrides;
mod overview;
mod pending;
mod queue;
mod queue_refs;
mod rename;
mod requirements;
mod revert;
mod schema;
mod signing;
mod squash;
mod stack;
mod state;
mod suites;
mod trailers;
mod workflows;

use std::sync::Arc;

use domain::repositories::PurgeStep;
use domain::{AccountId, Repository, RepositoryKey, Viewer};
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use git_store::{PushCheck, View};
use platform_db::{Db, ReadPoint, Schema};
use platform_jobs::Registry;
use review_findings::Findings;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use tracker_core::Tracker;

pub use crate::error::MergeError;
use crate::error::Result;
pub use crate::model::{
    CommitMessage, DestroyReason, MergeGroup, MergeGroupAction, MergeGroupChanged, MergeOptions,
    MergeRequest, Outcome, OverridePolicy, PendingMerge, QueueEntry, Requirement, RequirementKind,
    Requirements,
};
pub use crate::next_step::{NextStep, Stage, Turn};
pub use crate::overview::{Overview, ReviewDecision};
pub use crate::rename::rename_branch;
pub use crate::stack::Stack;
pub use crate::state::{AutoMerge, MergeState, auto_merges, queued_condition};
pub use crate::workflows::{CheckSubject, RequiredRun, RunState, Workflows};

/// The use cases of merging, and their module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Merger {
    /// The reviews, and through them the pull requests.
    pub reviews: Reviews,
    /// The branch rules.
    pub protection: Protection,
    findings: Option<Findings>,
    workflows: Option<Arc<dyn Workflows>>,
    locks: Arc<merge::BranchLocks>,
}

impl Merger {
    /// Creates the service.
    pub fn new(reviews: &Reviews, protection: &Protection) -> Self {
        Self {
            reviews: reviews.clone(),
            protection: protection.clone(),
            findings: None,
            workflows: None,
            locks: Arc::default(),
        }
    }

    /// Sets the findings that `block_on_critical_findings` consults. Without them that rule is never met.
    #[must_use]
    pub fn with_findings(mut self, findings: &Findings) -> Self {
        self.findings = Some(findings.clone());
        self
    }

    fn pulls(&self) -> &Pulls {
        &self.reviews.pulls
    }

    fn tracker(&self) -> &Tracker {
        &self.pulls().tracker
    }

    fn state(&self) -> &AppState {
        &self.tracker().state
    }

    fn db(&self) -> &Db {
        &self.state().forge.db
    }

    async fn view(&self, repository: &Repository) -> Result<View> {
        Ok(View::open(&self.state().git, repository).await?)
    }

    /// Loads a repository for a job, unless it was deleted.
    async fn repository(&self, key: RepositoryKey) -> Result<Option<Repository>> {
        Ok(self.state().forge.repositories.by_key(key).await?)
    }

    /// Returns whether a repository is scanned for security findings.
    #[boxed::future]
    pub async fn is_scanned(&self, repository: &Repository) -> Result<bool> {
        match &self.findings {
            Some(findings) => Ok(findings.policy(repository).await?.scanning),
            None => Ok(false),
        }
    }

    /// Returns an account as a viewer with its present rights, and the repository as it sees it. A
    /// disabled or deleted account is anonymous.
    async fn act_as(&self, account: AccountId, key: RepositoryKey) -> Result<(Viewer, Repository)> {
        let forge = &self.state().forge;
        let user = forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        let viewer = user.map_or(Viewer::Anonymous, Viewer::with_password);
        let repository = forge.repositories.by_key_as(&viewer, key).await?;
        Ok((viewer, repository.ok_or(MergeError::NotFound)?))
    }
}

impl Module for Merger {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        let state = Arc::downgrade(&self.tracker().state);
        vec![Arc::new(queue_refs::QueueBranches(state))]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), intent::recover);
        registry.register(self.clone(), after::run);
        registry.register(self.clone(), auto::run);
        registry.register(self.clone(), queue::run);
        registry.urgent(|it| it.register(self.clone(), stack::moves::run));
        registry
            .subscribe("merge", self.clone(), events::issue_changed)
            .when(|it| it.is_pull)
            .only_if(events::concerns_merging);
        registry.consume("merge", self.clone(), events::reviews_changed);
        registry
            .consume("merge", self.clone(), events::findings_changed)
            .when(review_findings::FindingsChanged::is_of_pull);
        registry
            .subscribe("merge", self.clone(), events::status_set)
            .only_if(events::has_pending_merges);
        registry
            .subscribe("merge", self.clone(), events::refs_pushed)
            .when(|it| it.updates_below("refs/heads/").any(|it| it.old.is_some()));
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        let forge = &self.state().forge;
        vec![Arc::new(schema::Purge {
            db: forge.db.clone(),
        })]
    }
}
