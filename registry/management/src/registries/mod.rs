//! The REST routes and pages of remote and virtual registries.

mod aliases;
mod api;
mod change;
mod form;
mod model;
mod pages;
mod proxy;
mod types;
mod versions;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::Schema;
use registry_protocol::PackageServer;

/// The REST routes and pages of remote and virtual registries.
#[derive(Debug)]
pub struct RegistriesModule(Arc<PackageServer>);

impl RegistriesModule {
    /// Creates the module. It needs the registry's and the upstreams' modules.
    pub fn new(server: &Arc<PackageServer>) -> Self {
        Self(Arc::clone(server))
    }
}

impl Module for RegistriesModule {
    fn schema(&self) -> Option<Schema> {
        Some(registry_core::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .merge(versions::api::routes())
            .merge(aliases::api::routes())
            .merge(proxy::api_routes())
            .layer(extension(Arc::clone(&self.0)))
            .layer(extension(Arc::clone(&self.0.registry)))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .merge(versions::page::routes())
            .merge(aliases::page::routes())
            .merge(proxy::page_routes())
            .layer(extension(Arc::clone(&self.0)))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Owner, "Registries", "/-/registries");
        let aliases = NavigationEntry::new(
            NavigationArea::Administration,
            "Registry aliases",
            aliases::page::PATH,
        );
        vec![
            tab.icon(icons::LuLayers).order(21),
            aliases.icon(icons::LuLayers).order(66),
        ]
    }
}
