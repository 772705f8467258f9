//! Pull mirrors, which copy a remote into a read-only repository, and push mirrors, which copy a
//! repository to remotes.
//!
//! Whatever wants a sync (the schedule, a push, a webhook or a user) marks the mirror as due. One
//! job hands due mirrors to tasks that hold a lease, so that no worker waits for a remote.

mod api;
mod automation;
mod change;
mod credentials;
mod error;
mod held;
mod limits;
mod mirror;
mod pages;
mod policy;
mod pushed_refs;
mod queue;
mod read_only;
mod replaced;
mod run;
mod schema;
mod settings;
mod sync;
mod webhook;

use std::sync::Arc;

use axum::Router;
use domain::automations::Source;
use domain::repositories::PurgeStep;
use frontend_core::admission::Slots;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::RefsStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use git_client::GitClient;
use git_store::PushCheck;
use platform_db::{Db, Schema};
use platform_jobs::{RefsPushed, Registry, Schedule};
use platform_outbound::HttpClient;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;

pub use crate::error::MirrorError;
use crate::limits::{CONCURRENT_SYNCS, SCHEDULE_INTERVAL};
pub use crate::policy::check_source;
pub use crate::settings::{PullMirror, parse_interval};

/// The mirrors module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct MirrorsModule {
    state: Arc<AppState>,
    db: Db,
    client: Arc<GitClient>,
    /// One permit for each sync that this process runs.
    slots: Slots,
    syncs: Family<[(&'static str, &'static str); 2], Counter>,
}

impl MirrorsModule {
    /// Creates the module.
    pub fn new(state: Arc<AppState>, http: HttpClient) -> Self {
        let client = GitClient {
            store: Arc::clone(&state.git),
            forge: state.forge.clone(),
            http,
            max_lfs_object_bytes: state.config.lfs_max_object_bytes,
        };
        Self {
            slots: state.slots("mirror", CONCURRENT_SYNCS),
            db: state.forge.db.clone(),
            state,
            client: Arc::new(client),
            syncs: Family::default(),
        }
    }
}

impl Module for MirrorsModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        webhook::routes(&self.state).layer(extension(self.clone()))
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![Arc::new(read_only::ReadOnly(self.db.clone()))]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .consume("mirrors", self.db.clone(), queue::on_push)
            .when(RefsPushed::has_branch_or_tag);
        registry.register(self.clone(), run::dispatch);
        let ticks = Schedule::every(SCHEDULE_INTERVAL);
        registry.schedule(ticks, self.db.clone(), queue::schedule);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(RefsStep {
            state: Arc::clone(&self.state),
            kind: "replaced_tip",
            label: "Replaced tips that a mirror keeps",
            prefixes: &["refs/replaced/", "refs/replacing/"],
        })]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(change::PurgeMirrors(self.db.clone()))]
    }

    fn automations(&self) -> Vec<Source> {
        vec![automation::PULL, automation::PUSH]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        vec![pages::navigation()]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/mirrors.css"))]
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        let help = "Mirror syncs by direction and result";
        registry.register("mirror_syncs", help, self.syncs.clone());
    }
}
