//! GitHub's REST routes of users, organisations, teams and webhooks.

mod apps;
mod collaborators;
mod empty;
mod followers;
mod hooks;
mod keys;
mod members;
mod memberships;
mod meta;
mod organizations;
mod search;
mod shared;
mod team_grants;
mod teams;
mod users;

use domain::tokens::TokenPermission;
use github_core::Routes;

pub use hooks::hook_routes;

/// Returns the routes of accounts, and those that describe the server.
pub fn routes() -> Routes {
    meta::routes()
        .merge(users::routes())
        .merge(keys::routes())
        .merge(apps::routes())
        .merge(empty::routes())
        .merge(followers::routes())
        .merge(search::routes())
        .merge(organizations::routes())
        .merge(members::routes().with(TokenPermission::Members))
        .merge(memberships::routes().with(TokenPermission::Members))
        .merge(teams::routes().with(TokenPermission::Members))
        .merge(team_grants::routes())
        .merge(collaborators::routes())
}
