//! The REST API below `/api/v1/registry`.

mod model;
mod packages;
mod storage;
mod versions;

use std::sync::Arc;

use frontend_core::AppState;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(crate) fn routes() -> OpenApiRouter<Arc<AppState>> {
    OpenApiRouter::new()
        .routes(routes!(packages::search))
        .routes(routes!(packages::list))
        .routes(routes!(packages::get, packages::delete))
        .routes(routes!(packages::stats))
        .routes(routes!(packages::dependents))
        .routes(routes!(versions::list))
        .routes(routes!(versions::get, versions::delete))
        .routes(routes!(storage::stats))
        .routes(routes!(storage::collect))
}
