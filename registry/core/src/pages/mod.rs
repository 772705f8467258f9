//! The page of an owner's packages, the forms that manage them, and the components that each
//! package type uses on its own pages.

mod components;
mod forms;
mod owner;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use frontend_core::AppState;

pub use components::{heading, package_path, state_badge, version_path};
pub use forms::{delete_version_button, management};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new().route("/{owner}/-/packages", get(owner::show).post(forms::submit))
}
