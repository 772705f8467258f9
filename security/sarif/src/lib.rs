//! SARIF uploads, outside scanners, and the export of findings as SARIF.
//!
//! `parse` reduces a log to entries that hold no secrets, so that an upload can be stored until its job
//! runs. `place` turns entries into findings by reading the commit, which gives them the same
//! fingerprints as those of the built-in scanners.

mod action;
mod analyses;
mod api;
mod content_purge;
mod export;
pub mod limits;
mod model;
mod parse;
mod place;
mod receive;
mod stand_in;
mod tools;
mod uploads;

use std::sync::Arc;

use axum::Router;
use domain::repositories::PurgeStep;
use frontend_core::admission::Admission;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension, get};
use frontend_core::{AppState, Module};
use platform_db::Schema;
use platform_jobs::Registry;
use review_findings::Findings;
use review_pulls::Pulls;

pub use analyses::{AnalysisFilter, RecordedAnalysis};
pub use receive::UploadStatus;
pub use tools::{Config, ToolConfig, scanners};

/// The routes and jobs of SARIF uploads, and the SARIF report.
#[derive(Clone, Debug)]
pub struct SarifModule {
    /// The store of findings.
    pub findings: Findings,
    pulls: Pulls,
    parsers: Admission,
    engine: Option<ci_engine::Engine>,
    code_scanner: Option<Arc<dyn review_findings::Scanner>>,
}

impl SarifModule {
    /// Creates the module.
    pub fn new(findings: &Findings, pulls: &Pulls) -> Self {
        Self {
            findings: findings.clone(),
            pulls: pulls.clone(),
            engine: None,
            code_scanner: None,
            parsers: findings.state.workers("sarif", limits::CONCURRENT_PARSES),
        }
    }

    /// Lets the built-in scans stand in for steps of CI jobs.
    #[must_use]
    pub fn with_engine(
        self,
        engine: &ci_engine::Engine,
        scanners: Vec<Arc<dyn review_findings::Scanner>>,
    ) -> Self {
        engine.set_stand_ins(stand_in::Scanners(self.findings.clone()));
        Self {
            engine: Some(engine.clone()),
            code_scanner: scanners.into_iter().find(|it| it.source() == "sast"),
            ..self
        }
    }
}

impl Module for SarifModule {
    fn schema(&self) -> Option<Schema> {
        Some(uploads::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(routes!(api::upload))
            .routes(routes!(api::status))
            .routes(routes!(api::remove_source))
            .routes(routes!(export::report))
            .routes(routes!(action::meta))
            .routes(routes!(action::features))
            .routes(routes!(action::upload))
            .routes(routes!(action::status))
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route("/{owner}/{repo}/security/report.sarif", get(export::report))
            .layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        let Some(engine) = self.engine.clone() else {
            return Router::new();
        };
        Router::new()
            .route("/api/actions/devflow/scan", get(stand_in::report))
            .layer(extension((self.clone(), engine)))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        uploads::register(self, registry);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.findings.state.forge, content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(uploads::Cleanup::new(self))]
    }
}
