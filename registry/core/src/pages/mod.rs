//! The page of an owner's packages, the forms that manage them, and the components that each
//! package type uses on its own pages.

mod components;
mod downloads;
mod forms;
mod owner;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::{get, post};

pub use components::{
    action_path, badges, heading, owner_path, package_list, package_path, state_badge, type_menu,
    version_path,
};
pub use downloads::RecentDownloads;
pub use forms::{delete_version_button, management, promote_button, state_buttons};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            "/{owner}/-/packages",
            get(owner::show).merge(post(forms::submit)),
        )
        .route("/{owner}/-/packages/settings", post(owner::save_settings))
}
