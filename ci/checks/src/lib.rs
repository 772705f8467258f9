//! Check runs and suites, with their summaries and annotations.
//!
//! A check run is either reported through the API, or a CI job. Jobs are read from the engine's tables,
//! with their run as the suite. The reported check runs of a commit share one suite, in which the latest
//! of each name counts. That one is mirrored as a commit status in the batch that changes it, so merge
//! requirements know nothing of this crate.
//!
//! The tests are with the REST routes, in `integrations/github/actions`.

pub mod limits;

mod annotation;
mod change;
mod cleanup;
mod content_purge;
mod edit;
mod error;
mod page;
mod rollup;
mod run;
mod scope;
mod suite;

use std::sync::Arc;

use axum::Router;
use ci_engine::Engine;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{extension, get};
use frontend_core::{AppState, Asset, Module};
use platform_db::{Db, Schema};
use platform_jobs::Registry;

pub use annotation::{Annotation, AnnotationLevel};
pub use edit::{CheckEdit, Image};
pub use error::CheckError;
pub use page::annotation_box;
pub use rollup::Rollup;
pub use run::{CheckConclusion, CheckRun, CheckStatus, Output, Parent, RunFilter};
pub use scope::{Scope, authorize, authorize_jobs};
pub use suite::{CheckSuite, SuiteFilter};

/// A row of `check_runs` with a `run_id` holds only the output that was added to the CI job with its id.
const SCHEMA: Schema = Schema {
    module: "ci_checks",
    migrations: &[("check runs and suites", include_str!("schema.sql"))],
};

/// The checks of all repositories. Cheap to clone. It needs the tables of the engine and of the logs.
#[derive(Clone, Debug)]
pub struct Checks {
    engine: Engine,
    db: Db,
}

impl Checks {
    /// Creates the module.
    pub fn new(engine: &Engine) -> Self {
        Self {
            engine: engine.clone(),
            db: engine.db.clone(),
        }
    }
}

impl Module for Checks {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route("/{owner}/{repo}/runs/{id}", get(page::show))
            .layer(extension(self.clone()))
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("checks.css"))]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        cleanup::register(self, registry);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.engine.state.forge, content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::PurgeChecks(self.db.clone()))]
    }
}
