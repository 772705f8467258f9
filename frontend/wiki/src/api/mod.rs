//! REST routes for wikis, as in Gitea's API.

mod model;
mod pages;

use std::sync::Arc;

use frontend_core::AppState;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(crate) fn routes() -> OpenApiRouter<Arc<AppState>> {
    OpenApiRouter::new()
        .routes(routes!(pages::create))
        .routes(routes!(pages::list))
        .routes(routes!(pages::get, pages::edit, pages::delete))
        .routes(routes!(pages::revisions))
}
