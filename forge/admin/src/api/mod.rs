//! The routes for cron jobs, badges, reserved names and the server's settings.

mod badges;
mod bound_names;
mod cron;
mod membership_policy;
mod reserved_names;
mod settings;

use domain::permissions::{Reason, authorize_unlimited};
use domain::tokens::{Category, Level};
use domain::{User, Viewer};
use frontend_core::api::{ApiError, lookup};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;

pub(crate) use cron::run_now;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(cron::list))
        .routes(routes!(cron::run))
        .routes(routes!(membership_policy::get, membership_policy::set))
        .routes(routes!(bound_names::list))
        .routes(routes!(bound_names::free))
        .routes(routes!(reserved_names::list))
        .routes(routes!(reserved_names::free))
        .routes(routes!(badges::list, badges::add, badges::remove))
        .routes(routes!(settings::repository))
        .routes(routes!(settings::ui))
        .routes(routes!(settings::node_info))
}

/// Returns the viewer's account for reading data that covers its private repositories.
pub(crate) fn own_account(viewer: &Viewer) -> Result<&User, ApiError> {
    let user = lookup::signed_in(viewer, Level::Read, Category::User)?;
    ApiError::require(authorize_unlimited(viewer))?;
    match viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
        true => Err(ApiError::forbidden(Reason::PublicOnly)),
        false => Ok(user),
    }
}
