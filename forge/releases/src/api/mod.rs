//! REST routes for releases and their assets, as in Gitea's API.

mod assets;
pub(crate) mod model;
mod releases;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(releases::list, releases::create))
        .routes(routes!(releases::latest))
        .routes(routes!(releases::generate_notes))
        .routes(routes!(releases::get_by_tag, releases::delete_by_tag))
        .routes(routes!(releases::get, releases::edit, releases::delete))
        .routes(routes!(assets::list, assets::upload))
        .routes(routes!(assets::get, assets::rename, assets::delete))
        .routes(routes!(assets::settings))
}
