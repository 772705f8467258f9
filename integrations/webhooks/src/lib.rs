//! Webhooks of repositories, accounts and the instance.
//!
//! A subscriber looks up the hooks of an event's repository, builds the [`payload`] and stores one
//! delivery per hook. A job per hook hands its due deliveries to a task, which sends them and stores
//! the results, so that no worker waits for a target.

mod api;
mod apps;
mod change;
mod cleanup;
mod content_purge;
mod context;
mod delivery;
mod error;
mod filter;
pub mod github;
mod github_events;
mod hook;
mod limits;
mod metrics;
mod pages;
pub mod payload;
mod push;
mod schema;
mod subscribers;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use domain::automations::Source;
use domain::repositories::PurgeStep;
use frontend_core::admission::Slots;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::setup::RepositorySetup;
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use platform_db::{Db, Schema};
use platform_jobs::{Registry, Schedule};
use platform_outbound::HttpClient;
use review_reviews::Reviews;

use crate::limits::{CONCURRENT_HOOKS, SWEEP_INTERVAL};
use crate::metrics::Metrics;
pub use crate::schema::SCHEMA;

/// The webhooks module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct WebhooksModule {
    state: Arc<AppState>,
    db: Db,
    reviews: Reviews,
    /// The source of checks and deployments.
    engine: Option<ci_engine::Engine>,
    client: HttpClient,
    /// One permit for each hook whose target this process is calling.
    senders: Slots,
    metrics: Metrics,
}

impl WebhooksModule {
    /// Creates the module.
    pub fn new(reviews: &Reviews, client: HttpClient) -> Self {
        let state = &reviews.pulls.tracker.state;
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            reviews: reviews.clone(),
            engine: None,
            client,
            senders: state.slots("webhook", CONCURRENT_HOOKS),
            metrics: Metrics::new(),
        }
    }

    /// Adds the events of checks and deployments.
    #[must_use]
    pub fn with_engine(self, engine: &ci_engine::Engine) -> Self {
        Self {
            engine: Some(engine.clone()),
            ..self
        }
    }
}

impl Module for WebhooksModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.urgent(|registry| {
            subscribers::register(self, registry);
            github_events::register(self, registry);
            registry.register(self.clone(), delivery::deliver);
        });
        let sweeps = Schedule::every(SWEEP_INTERVAL);
        registry.schedule(sweeps, self.db.clone(), cleanup::sweep);
    }

    fn repository_setup(&self) -> Option<Arc<dyn RepositorySetup>> {
        Some(Arc::new(self.clone()))
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![
            rows_step(&self.state.forge, content_purge::COPIES),
            self.reviews.pulls.rows_step(content_purge::OF_PULLS),
            Arc::new(content_purge::WikiDeliveries(self.state.forge.clone())),
        ]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::PurgeHooks(self.db.clone()))]
    }

    fn automations(&self) -> Vec<Source> {
        vec![hook::AUTOMATION]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![cleanup::OWNED_DATA]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/webhooks.css"))]
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        self.metrics.register(registry);
    }
}
