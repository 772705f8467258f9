//! The REST API below `/api/v1/packages`: Gitea's routes, and ours for settings and deleted items.

mod deleted;
mod extract;
mod model;
mod owner;
mod packages;
mod versions;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(packages::list))
        .routes(routes!(owner::settings, owner::edit_settings))
        .routes(routes!(packages::versions, packages::delete))
        .routes(routes!(packages::latest))
        .routes(routes!(packages::link))
        .routes(routes!(packages::unlink))
        .routes(routes!(packages::settings, packages::edit_settings))
        .routes(routes!(versions::get, versions::delete))
        .routes(routes!(versions::files))
        .routes(routes!(versions::dependencies))
        .routes(routes!(versions::set_state))
        .routes(routes!(deleted::packages))
        .routes(routes!(deleted::restore_package))
        .routes(routes!(deleted::purge_package))
        .routes(routes!(deleted::versions))
        .routes(routes!(deleted::restore_version))
        .routes(routes!(deleted::purge_version))
}
