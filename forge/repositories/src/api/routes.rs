use frontend_core::routes;
use frontend_core::routing::ApiRouter;

use crate::api::{
    archive, branches, changes, code_search, commits, contents, creation, deleted, deploy_keys,
    forks, gitignores, languages, licenses, maintenance, objects, push_certificates, raw,
    repositories, search, signing_key, tags, topics, version,
};

/// Returns the module's routes, relative to `/api/v1`. One `routes!` call takes one path only.
pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(version::get))
        .routes(routes!(version::api_settings))
        .routes(routes!(signing_key::of_site))
        .routes(routes!(signing_key::of_repository))
        .routes(routes!(repositories::get_by_id))
        .routes(routes!(repositories::list_own, creation::for_self))
        .routes(routes!(repositories::list_of_user))
        .routes(routes!(
            repositories::get,
            repositories::edit,
            repositories::delete
        ))
        .routes(routes!(search::repositories))
        .routes(routes!(search::list))
        .routes(routes!(topics::list, topics::replace))
        .routes(routes!(topics::add, topics::remove))
        .routes(routes!(topics::search))
        .routes(routes!(deleted::list_own))
        .routes(routes!(deleted::list_all))
        .routes(routes!(deleted::purge))
        .routes(routes!(deleted::restore))
        .routes(routes!(forks::list, forks::create))
        .routes(routes!(deploy_keys::list, deploy_keys::add))
        .routes(routes!(deploy_keys::get, deploy_keys::remove))
        .routes(routes!(maintenance::request))
        .routes(routes!(push_certificates::list))
        .merge(creation_routes())
        .merge(ref_routes())
        .merge(content_routes())
}

/// Returns the routes for creating repositories, and for the files that they start with.
fn creation_routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(creation::in_organization))
        .routes(routes!(creation::in_organization_deprecated))
        .routes(routes!(creation::for_anyone))
        .routes(routes!(creation::generate))
        .routes(routes!(gitignores::list))
        .routes(routes!(gitignores::get))
        .routes(routes!(licenses::list))
        .routes(routes!(licenses::get))
        .routes(routes!(licenses::of_repository))
}

/// Returns the routes for branches and tags.
fn ref_routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(branches::list, changes::branches::create))
        .routes(routes!(branches::get, changes::branches::delete))
        .routes(routes!(tags::list, changes::tags::create))
        .routes(routes!(tags::get, changes::tags::delete))
        .routes(routes!(objects::list_refs))
        .routes(routes!(objects::find_refs))
}

/// Returns the routes for files, commits and git objects.
fn content_routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(archive::get))
        .routes(routes!(commits::list))
        .routes(routes!(commits::get))
        .routes(routes!(commits::compare))
        .routes(routes!(contents::root, changes::files::change_many))
        .routes(routes!(contents::get, changes::files::create))
        .routes(routes!(changes::files::update, changes::files::delete))
        .routes(routes!(raw::raw))
        .routes(routes!(raw::media))
        .routes(routes!(changes::patch::apply))
        .routes(routes!(changes::merge::merge))
        .routes(routes!(changes::upstream::merge_upstream))
        .routes(routes!(code_search::search))
        .routes(routes!(languages::get))
        .routes(routes!(super::markup::markdown))
        .routes(routes!(super::markup::markdown_raw))
        .routes(routes!(super::markup::markup))
        .routes(routes!(objects::blob))
        .routes(routes!(objects::tag))
        .routes(routes!(objects::tree))
}
