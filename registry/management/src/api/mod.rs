//! The REST API below `/api/v1/registry`.

mod model;
mod packages;
mod storage;
mod versions;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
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
