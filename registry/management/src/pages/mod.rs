//! The pages of packages. An owner's list is in `registry-core`, and an image's page in
//! `registry-oci`.

mod download;
mod lists;
mod package;
mod properties;
mod readme;
pub(crate) mod setup;
mod tabs;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::get;

pub(crate) use download::download_path;

/// The path of the search over all packages.
pub(crate) const EXPLORE: &str = "/explore/packages";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let version = "/{owner}/-/packages/{type}/{name}/{version}";
    Router::new()
        .route(EXPLORE, get(lists::explore))
        .route("/{owner}/{repo}/packages", get(lists::of_repository))
        .route("/{owner}/-/packages/setup", get(setup::choose))
        .route("/{owner}/-/packages/{type}", get(setup::show))
        .route("/{owner}/-/packages/{type}/{name}", get(package::show))
        .route(version, get(package::show))
        .route(
            &format!("{version}/download/{{file}}"),
            get(download::download),
        )
}
