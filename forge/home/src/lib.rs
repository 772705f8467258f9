//! The dashboard, explore pages and profiles, with stars, watching, following, blocking and
//! activity feeds. The tables belong to `domain::social`, so the pages also work during an upgrade.

mod activity;
mod api;
mod limits;
mod pages;
mod work;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, Asset, Module, NavigationEntry};

pub use activity::ActivityModule;

/// The pages and REST routes.
#[derive(Debug)]
pub struct HomeModule;

impl Module for HomeModule {
    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("../assets/home.css"))]
    }
}
