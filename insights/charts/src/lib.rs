//! The insights of repositories and organisations, as charts and JSON.
//!
//! Most figures are aggregated on request from the tables of the features that record them. Commits and
//! complexity come from git, so a background job keeps them in tables of this module (`index`).

mod activity;
mod api;
mod cache;
mod charts;
mod code;
mod content_purge;
mod day;
mod downloads;
mod index;
mod limits;
mod pages;
mod period;
mod report;
mod schema;
mod selection;

use std::sync::Arc;

use axum::Router;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use platform_db::Schema;
use platform_jobs::{Registry, Schedule};

pub use day::DayMetrics;

/// The "Insights" tabs and their REST routes. It reads the tables of issues, reviews, CI and packages, so those
/// modules must be mounted too. Cheap to clone.
#[derive(Clone, Debug)]
pub struct InsightsModule {
    state: Arc<AppState>,
    has_deployments_table: bool,
    cache: Arc<cache::Cache>,
}

impl InsightsModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self {
            state: Arc::clone(state),
            has_deployments_table: false,
            cache: Arc::new(cache::Cache::new(limits::CACHED_REPORTS)),
        }
    }

    /// Also counts the deployments to DevFlow Runtime, whose module must be mounted.
    #[must_use]
    pub fn with_deployments_table(mut self) -> Self {
        self.has_deployments_table = true;
        self
    }
}

impl Module for InsightsModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        let schedule = Schedule::every(limits::SWEEP_INTERVAL);
        registry.register(Arc::clone(&self.state), index::update);
        registry.schedule(schedule, Arc::clone(&self.state), index::sweep);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("../assets/insights.css"))]
    }
}
