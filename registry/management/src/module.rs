//! Package management as a frontend module.

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use domain::accounts::OwnedData;
use frontend_core::cluster::ClusterSource;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::Schema;
use platform_jobs::Schedule;
use registry_protocol::PackageServer;

use crate::limits::STATISTICS_INTERVAL;
use crate::space::{MeasureSpace, OWNED_ROWS, Reclaim};
use crate::statistics::{MeasureStorage, SCHEMA};
use crate::storage::Storage;
use crate::{api, pages, space};

/// The REST API below `/api/v1/registry`, and the pages of packages that are not images. It needs
/// the registry's and the upstreams' modules.
#[derive(Debug)]
pub struct ManagementModule {
    server: Arc<PackageServer>,
    cluster: Option<Arc<dyn ClusterSource>>,
}

impl ManagementModule {
    /// Creates the module.
    pub fn new(server: &Arc<PackageServer>) -> Self {
        Self {
            server: Arc::clone(server),
            cluster: None,
        }
    }

    /// Adds the disk usage of the storage nodes to the storage statistics.
    #[must_use]
    pub fn with_cluster(mut self, source: Arc<dyn ClusterSource>) -> Self {
        self.cluster = Some(source);
        self
    }

    fn storage(&self) -> Storage {
        Storage {
            registry: Arc::clone(&self.server.registry),
            cluster: self.cluster.clone(),
        }
    }
}

impl Module for ManagementModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn register_jobs(&self, jobs: &mut platform_jobs::Registry) {
        let schedule = Schedule::every(STATISTICS_INTERVAL);
        jobs.schedule(schedule, self.storage(), MeasureStorage::run);
        jobs.register(Arc::clone(&self.server.registry), MeasureSpace::run);
        jobs.register(self.storage(), Reclaim::run);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![OWNED_ROWS]
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .merge(space::api::routes())
            .layer(extension(Arc::clone(&self.server)))
            .layer(extension(self.storage()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .merge(space::pages::routes())
            .layer(extension(Arc::clone(&self.server)))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry =
            |area, path| NavigationEntry::new(area, "Packages", path).icon(icons::LuPackage);
        vec![
            entry(NavigationArea::Account, pages::EXPLORE).order(70),
            entry(NavigationArea::Repository, "/packages")
                .order(45)
                .unit(Unit::Packages),
            NavigationEntry::new(
                NavigationArea::Administration,
                "Package storage",
                space::pages::SITE_PATH,
            )
            .icon(icons::LuPackage)
            .order(87),
        ]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("../assets/packages.css"))]
    }
}
