//! Repositories over REST and as web pages: browsing, history, search, archives and edits.

mod api;
mod content;
mod limits;
mod pages;

use std::sync::Arc;

use axum::Router;
use frontend_core::{AppState, Module};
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
}
