//! REST routes for users, access tokens and SSH keys.

mod admin;
mod avatars;
mod emails;
mod keys;
mod model;
pub(crate) mod rename;
mod service_accounts;
mod settings;
mod tokens;
mod users;

use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(users::current))
        .routes(routes!(users::get))
        .routes(routes!(users::search))
        .routes(routes!(settings::get, settings::update))
        .routes(routes!(emails::list, emails::add, emails::remove))
        .routes(routes!(emails::list_all))
        .routes(routes!(emails::search))
        .routes(routes!(avatars::set_for_user, avatars::remove_for_user))
        .routes(routes!(
            avatars::set_for_organization,
            avatars::remove_for_organization
        ))
        .routes(routes!(
            avatars::set_for_repository,
            avatars::remove_for_repository
        ))
        .routes(routes!(rename::user))
        .routes(routes!(rename::organization))
        .routes(routes!(tokens::list, tokens::create))
        .routes(routes!(tokens::revoke))
        .routes(routes!(keys::list_own, keys::add_own))
        .routes(routes!(keys::get_own, keys::remove_own))
        .routes(routes!(keys::list_of_user))
        .routes(routes!(admin::list_users, admin::create_user))
        .routes(routes!(admin::edit_user, admin::delete_user))
        .routes(routes!(keys::add_for_user))
        .routes(routes!(keys::remove_for_user))
        .merge(service_accounts::routes())
}
