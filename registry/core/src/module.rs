//! The registry as a frontend module.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::accounts::{OwnedData, Published};
use domain::quotas::MeasureUsage;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::{DbError, Schema};
use platform_jobs::Schedule;

use crate::limits::PURGE_INTERVAL;
use crate::purge::{PACKAGES, Purge};
use crate::{Registry, SCHEMA, api, bindings, pages};

/// The tables, REST API, owner page and purge job of the package registry.
#[derive(Debug)]
pub struct RegistryModule(Arc<Registry>);

impl RegistryModule {
    /// Creates the module.
    pub fn new(registry: &Arc<Registry>) -> Self {
        let has_packages = "EXISTS (SELECT 1 FROM registry_packages p WHERE p.owner_id = u.id)";
        let accounts = &registry.state.forge.accounts;
        accounts.add_publisher_condition(Published::Packages, has_packages);
        registry.state.space.add(registry.clone());
        Self(Arc::clone(registry))
    }
}

#[async_trait]
impl Module for RegistryModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn register_jobs(&self, jobs: &mut platform_jobs::Registry) {
        jobs.schedule(
            Schedule::every(PURGE_INTERVAL),
            Arc::clone(&self.0),
            Purge::run,
        );
        jobs.register(self.0.state.forge.quotas.clone(), MeasureUsage::run);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![PACKAGES]
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(Arc::clone(&self.0)))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(Arc::clone(&self.0)))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Owner, "Packages", "/-/packages");
        vec![tab.icon(icons::LuPackage).order(20)]
    }

    async fn prepare(&self) -> Result<(), DbError> {
        bindings::import_former_names(&self.0.db).await
    }

    async fn flush(&self) {
        self.0.flush_downloads().await;
    }
}
