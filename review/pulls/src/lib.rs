//! Pull requests: a head branch proposed for a base branch.
//!
//! A [`Pull`] is an issue of the tracker plus a row that holds the last [`Analysis`] of its two
//! branches. Its commits are copied to the base repository as `refs/pull/N/head`, so everything
//! about it is read there, also after its fork is deleted.
//!
//! Nothing trusts the order of events. [`Pulls::refresh`] compares the row with the current refs and
//! repairs the difference: first the refs, by compare-and-swap, then the row, guarded by its
//! revision. Jobs do the same after a push, and requests before they show or change a pull request.
//!
//! Methods that take a viewer check its permission. The others are for jobs and check nothing.

mod analysis;
mod api;
mod attribution;
mod branch;
mod by_branch;
mod by_commit;
mod chains;
mod codeowners;
pub mod conditions;
mod conflicts;
mod content_purge;
mod create;
mod delete;
mod diff_start;
mod edit;
mod error;
mod follow;
mod jobs;
mod lfs;
pub mod limits;
mod list;
mod maintainers;
mod model;
mod patch;
mod pull;
mod reassign;
mod refs;
mod rename;
mod restack;
mod reviewers;
mod schema;
mod sync;
mod update_commits;

use std::sync::Arc;

use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use git_store::{BranchDelegation, PushCheck};
use platform_db::{Db, Schema};
use platform_jobs::Registry;
use tracker_core::Tracker;

pub use analysis::{Analysis, FileConflict, Mergeability};
pub use attribution::{Attribution, Push};
pub use branch::{HeadBranch, UpdateStyle};
pub use codeowners::{LineError, OwnedFiles};
pub use conflicts::{ConflictHunk, ConflictedFile, Resolution};
pub use content_purge::PURGED_NOTICE;
pub use create::{NewPull, Proposal};
pub use diff_start::{merged_tree, shows_merge};
pub use edit::{Merged, PullEdit};
pub use error::PullError;
pub use jobs::MergeBaseMoved;
pub use model::{PullRequest, ReviewerTeam};
pub use pull::{By, MergeResult, Pull, PullsUnit, Refusal, Revision};
pub use reassign::reassign;
pub use restack::{Replacement, Restack};
pub use schema::SCHEMA;

/// The start of the names of branches that update dependencies. CI does not trust their code.
pub const UPDATE_BRANCH_PREFIX: &str = "devflow/updates/";
/// The account that proposes the patches of CI jobs. It is inactive, so nobody can sign in with it.
pub const PATCH_BOT: domain::AccountId = domain::AccountId(1_000_004);

/// The pull requests of all repositories. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Pulls {
    /// The tracker, which holds what pull requests share with issues.
    pub tracker: Tracker,
}

impl Pulls {
    /// Creates the service.
    pub fn new(tracker: &Tracker) -> Self {
        tracker.add_extension(delete::CLEANUP);
        let tracker = tracker.clone();
        Self { tracker }
    }

    fn state(&self) -> &AppState {
        &self.tracker.state
    }

    fn db(&self) -> &Db {
        &self.tracker.db
    }
}

impl Module for Pulls {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        // The store keeps its checks, so one that held the state would keep it alive for ever.
        let forge = self.state().forge.clone();
        let recorder = attribution::PushRecorder(forge.clone());
        let updates = update_commits::UpdateRecorder(Arc::downgrade(&self.tracker.state));
        vec![
            Arc::new(refs::ReadOnlyRefs { forge }),
            Arc::new(recorder),
            Arc::new(updates),
        ]
    }

    fn branch_delegation(&self) -> Option<Arc<dyn BranchDelegation>> {
        let forge = self.state().forge.clone();
        Some(Arc::new(maintainers::MaintainerBranches(forge)))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        jobs::register(self, registry);
        lfs::register(self, registry);
        registry
            .subscribe("pulls_cleanup", self.tracker.clone(), delete::clean_up)
            .when(|it| it.deleted_pull().is_some());
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        let db = self.db().clone();
        vec![Arc::new(schema::Purge { db })]
    }
}
