//! GitHub's REST routes of Actions, checks, deployments and code scanning.

mod artifacts;
mod caches;
mod checks;
mod code_scanning;
mod deployments;
mod request;
mod reviewers;
mod runs;
mod settings;
mod workflows;

use std::sync::Arc;

use ci_artifacts::Artifacts;
use ci_engine::Engine;
use ci_logs::Logs;
use ci_triggers::Triggers;
use github_core::Routes;
use review_sarif::SarifModule;

pub use checks::check_routes;

/// The features that the routes call. Their modules must be mounted, and so must
/// [`ci_deployments::Deployments`], [`ci_runs::LogDownloads`] and those of runners and CI settings.
#[derive(Clone, Debug)]
pub struct Services {
    /// Runs and their settings.
    pub engine: Engine,
    /// The output of jobs.
    pub logs: Logs,
    /// Artifacts and caches.
    pub artifacts: Artifacts,
    /// Workflows and dispatches.
    pub triggers: Triggers,
    /// SARIF uploads and findings.
    pub sarif: SarifModule,
}

/// Returns the routes.
pub fn routes(services: &Services) -> Routes {
    workflows::routes()
        .merge(runs::routes())
        .merge(artifacts::routes())
        .merge(caches::routes())
        .merge(settings::routes())
        .merge(deployments::routes())
        .merge(code_scanning::routes())
        .with(Arc::new(services.clone()))
}
