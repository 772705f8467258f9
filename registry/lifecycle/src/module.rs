//! The service, and the frontend module that mounts it.

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use domain::automations::Source;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_blobs::Blobs;
use platform_db::{Db, Schema};
use platform_jobs::Schedule;
use platform_outbound::HttpClient;
use registry_core::Registry;
use registry_protocol::PackageServer;

use crate::bundle::{ExpireSeries, SiteData};
use crate::limits::{DAY, SCHEDULE_INTERVAL};
use crate::replication::{AUTOMATION, Replicate, on_change};
use crate::retention::Retain;
use crate::rules::StartDueRules;
use crate::schema::{OWNED_RULES, SCHEMA};
use crate::{api, pages};

/// The service of one frontend. Its operations are in the files named after them.
#[derive(Debug)]
pub(crate) struct Lifecycle {
    pub(crate) server: Arc<PackageServer>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) db: Db,
    pub(crate) blobs: Blobs,
    pub(crate) http: HttpClient,
    pub(crate) site_data: SiteData,
}

/// Retention and replication rules, export and import. It needs `registry_core::RegistryModule`.
#[derive(Debug)]
pub struct LifecycleModule(Arc<Lifecycle>);

impl LifecycleModule {
    /// Creates the module. Replication sends its requests through `http`.
    pub fn new(server: &Arc<PackageServer>, http: HttpClient) -> Self {
        Self::with_site_data(server, http, SiteData::default())
    }

    /// Like [`new`](Self::new), and lets bundles of caches carry more than remotes.
    pub fn with_site_data(
        server: &Arc<PackageServer>,
        http: HttpClient,
        site_data: SiteData,
    ) -> Self {
        let registry = Arc::clone(&server.registry);
        Self(Arc::new(Lifecycle {
            server: Arc::clone(server),
            db: registry.db.clone(),
            blobs: registry.state.forge.blobs.clone(),
            registry,
            http,
            site_data,
        }))
    }
}

impl Module for LifecycleModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn register_jobs(&self, jobs: &mut platform_jobs::Registry) {
        let service = || Arc::clone(&self.0);
        jobs.schedule(
            Schedule::every(SCHEDULE_INTERVAL),
            service(),
            StartDueRules::run,
        );
        jobs.register(service(), Retain::run);
        jobs.register(service(), Replicate::run);
        jobs.schedule(Schedule::every(DAY), service(), ExpireSeries::run);
        jobs.subscribe("replication", service(), on_change);
    }

    fn automations(&self) -> Vec<Source> {
        vec![AUTOMATION]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![OWNED_RULES]
    }

    fn api_routes(&self) -> ApiRouter {
        // The extractor of `OwnerAccess` needs the registry.
        api::routes()
            .layer(extension(Arc::clone(&self.0.registry)))
            .layer(extension(Arc::clone(&self.0)))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(Arc::clone(&self.0)))
    }
}
