//! The REST routes of repositories, and the use cases that create and change them. The pages are in `frontend-code`.

mod api;
mod authors;
pub mod changes;
mod go_import;
pub mod limits;
mod manage;
mod readme;
mod related;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::Module;
use frontend_core::routing::ApiRouter;

pub use api::markup::render_markdown;
pub use authors::{Author, Authors};
pub use go_import::go_import;
pub use manage::{
    FieldError, InitialFiles, LicenseModule, TemplateItems, add_deploy_key, authorize_owner,
    create, deploy_key_owner, edit, fork, fork_owner, generate, gitignores, licenses, may_copy,
    remove_on_error,
};
pub use readme::find_readme;
pub use related::{compare_across, find_related};

/// The REST routes of repositories.
#[derive(Debug)]
pub struct RepositoriesModule;

impl Module for RepositoriesModule {
    fn wrap_site(&self, site: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
        site.layer(axum::middleware::from_fn(go_import))
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }
}
