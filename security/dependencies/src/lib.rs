//! The advisory database, the scans and graph of dependencies, and the copy of that graph in Neo4j.

mod admin;
mod changes;
mod config;
mod content_purge;
mod freshness;
mod graph;
mod import;
mod inventory;
mod listing;
mod neo4j;
mod osv;
mod portable;
mod ratings;
mod registries;
mod sboms;
mod scanner;
mod store;
mod sync;
mod updates;

use std::sync::Arc;

use axum::Router;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension, get, post};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use platform_db::{Db, Schema};
use platform_jobs::{Event, Registry};
use platform_outbound::HttpClient;
use review_findings::{Findings, Scanner};
use serde::{Deserialize, Serialize};

pub use admin::PATH as ADMIN_PATH;
pub use config::{Address, Config, RegistryKind};
pub use freshness::Freshness;
pub use inventory::{PomSource, RegistryUnavailable};
pub use listing::ListedAdvisory;
pub use neo4j::{Neo4jConfig, Neo4jModule};
pub use updates::{DependencyUpdate, UpdateState, Updates};

/// An import or a sync added, changed or withdrew advisories.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdvisoriesChanged {}

impl Event for AdvisoriesChanged {
    const NAME: &'static str = "advisories.changed";
}

/// The advisory database and its module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Advisories {
    findings: Findings,
    db: Db,
    config: Arc<Config>,
    http: HttpClient,
    poms: Option<Arc<inventory::CachedPoms>>,
}

impl Advisories {
    /// Creates the service.
    pub fn new(findings: &Findings, config: Config, http: HttpClient) -> Self {
        Self {
            findings: findings.clone(),
            db: findings.db.clone(),
            config: Arc::new(config),
            http,
            poms: None,
        }
    }

    /// Resolves Maven's parents, BOMs and transitive dependencies through these registries.
    #[must_use]
    pub fn with_poms(mut self, source: impl PomSource + 'static) -> Self {
        self.poms = Some(Arc::new(inventory::CachedPoms::new(Box::new(source))));
        self
    }

    /// Returns the scanner `dependencies`.
    pub fn scanner(&self) -> Arc<dyn Scanner> {
        Arc::new(self.clone())
    }
}

#[async_trait::async_trait]
impl Module for Advisories {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(routes!(admin::status, admin::import, admin::edit))
            .routes(routes!(graph::list))
            .routes(routes!(graph::compare))
            .routes(routes!(graph::sbom))
            .routes(routes!(sboms::api::list))
            .routes(routes!(sboms::api::upload, sboms::api::delete))
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route(admin::PATH, get(admin::page).merge(post(admin::upload)))
            .route(admin::OSV_PATH, post(admin::switch))
            .route(admin::SYNC_PATH, post(admin::sync))
            .route("/{owner}/{repo}/security/dependencies", get(graph::page))
            .route("/{owner}/{repo}/security/sbom.json", get(graph::sbom))
            .layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.schedule(self.config.schedule.clone(), self.clone(), Self::sync);
        registry.register(self.clone(), Self::rescan_pulls);
        registry.register(self.clone(), Self::index_ratings);
        registry.subscribe("dependencies", self.clone(), Self::rescan);
    }

    async fn run_background(&self) {
        self.start_indexing().await;
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.findings.state.forge, content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = NavigationEntry::new(NavigationArea::Administration, "Advisories", admin::PATH);
        vec![entry.icon(frontend_ui::icons::LuShieldAlert).order(65)]
    }
}
