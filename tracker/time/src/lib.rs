//! Time tracking on issues and pull requests: entries, stopwatches, Gitea's routes for both, and a
//! section of the side bar.

mod api;
mod cleanup;
mod error;
mod limits;
mod pages;
mod stopwatch;
mod times;
mod transfer;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use frontend_core::routing::{ApiRouter, extension, post};
use frontend_core::{AppState, Module};
use platform_db::Schema;
use platform_jobs::Registry;
use tracker_core::Tracker;
use tracker_ui::TimeTracking;

/// An account has at most one stopwatch. Its `id` guards against stopping it twice.
pub const SCHEMA: Schema = Schema {
    module: "time",
    migrations: &[("tracked times and stopwatches", include_str!("schema.sql"))],
};

/// Time tracking: its tables, REST routes and forms.
#[derive(Clone, Debug)]
pub struct TimeModule(Tracker);

impl TimeModule {
    /// Creates the module, and adds its section to the side bar of issues and pull requests.
    pub fn new(tracker: &Tracker) -> Self {
        tracker.add_transfer_step(transfer::move_rows);
        tracker.add_extension(TimeTracking(Arc::new(pages::SideBar)));
        Self(tracker.clone())
    }
}

impl Module for TimeModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.0.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route("/{owner}/{repo}/issues/{index}/time", post(pages::submit))
            .layer(extension(self.0.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe("time", self.0.db.clone(), cleanup::on_change)
            .when(|it| matches!(it.change, tracker_core::Change::Deleted { .. }));
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Purge(self.0.state.forge.clone()))]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![cleanup::OWNED_DATA]
    }
}
