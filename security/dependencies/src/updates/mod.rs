//! Pull requests that update vulnerable direct dependencies.
//!
//! One job per repository compares its findings with its rows in `dependency_updates`. A branch is named after
//! the package and both versions, so a repeated job finds the pull request of an earlier one, and an update
//! that somebody closed is proposed again only on request.

mod candidates;
mod job;
mod planning;
mod pull;
mod store;

use std::sync::Arc;

use domain::repositories::PurgeStep;
use frontend_core::Module;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use platform_db::{Db, Schema};
use platform_jobs::Registry;
use review_findings::Findings;
use review_pulls::Pulls;
use tracker_core::Change;

pub use self::store::{DependencyUpdate, UpdateState};
use crate::Advisories;

/// The most repositories whose updates a frontend prepares at a time.
const CONCURRENT_JOBS: usize = 1;

/// Update pull requests and their module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Updates {
    advisories: Advisories,
    findings: Findings,
    pulls: Pulls,
    db: Db,
}

impl Updates {
    /// Creates the service.
    pub fn new(advisories: &Advisories, pulls: &Pulls) -> Self {
        Self {
            advisories: advisories.clone(),
            findings: advisories.findings.clone(),
            pulls: pulls.clone(),
            db: advisories.db.clone(),
        }
    }
}

impl Module for Updates {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::run);
        registry
            .subscribe("updates", self.clone(), Self::findings_changed)
            .when(|it| !it.is_of_pull());
        registry
            .subscribe("updates", self.clone(), Self::issue_changed)
            .when(|it| {
                it.is_pull && matches!(it.change, Change::Closed { .. } | Change::Merged { .. })
            });
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(
            &self.findings.state.forge,
            crate::content_purge::OF_UPDATES,
        )]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }
}
