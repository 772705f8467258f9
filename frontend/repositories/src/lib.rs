//! The REST routes of repositories, and the use cases that create them. The pages are in `frontend-code`.

mod api;
mod go_import;
pub mod limits;
mod manage;

use std::sync::Arc;

use frontend_core::{AppState, Module};
use utoipa_axum::router::OpenApiRouter;

pub use go_import::go_import;
pub use manage::{
    FieldError, InitialFiles, LicenseModule, TemplateItems, authorize_owner, create, generate,
    gitignores, licenses, may_copy,
};

/// The REST routes of repositories.
#[derive(Debug)]
pub struct RepositoriesModule;

impl Module for RepositoriesModule {
    fn api_routes(&self) -> OpenApiRouter<Arc<AppState>> {
        api::routes()
    }
}
