//! Repositories over REST and as web pages: browsing, history, search, archives and edits.

mod api;
mod content;
mod limits;
mod pages;

use std::sync::Arc;

use axum::Router;
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use utoipa_axum::router::OpenApiRouter;

pub use pages::go_import;

/// The repositories module.
#[derive(Debug)]
pub struct CodeModule;

impl Module for CodeModule {
    fn api_routes(&self) -> OpenApiRouter<Arc<AppState>> {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        vec![NavigationEntry::new(
            NavigationArea::Owner,
            "Repositories",
            "",
        )]
    }
}
