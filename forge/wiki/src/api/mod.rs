//! REST routes for wikis, as in Gitea's API.

mod model;
mod pages;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(pages::create))
        .routes(routes!(pages::list))
        .routes(routes!(pages::get, pages::edit, pages::delete))
        .routes(routes!(pages::revisions))
}
