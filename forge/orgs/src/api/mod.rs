//! Gitea's REST routes for organisations, teams, collaborators and transfers.

mod collaborators;
mod extract;
mod handover;
mod invitations;
mod members;
mod model;
mod organizations;
mod repository_teams;
mod team_grants;
mod team_options;
mod teams;
mod transfers;

use domain::tokens::TokenPermission;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(organizations::list, organizations::create))
        .routes(routes!(
            organizations::get,
            organizations::edit,
            organizations::delete
        ))
        .routes(routes!(organizations::repositories))
        .routes(routes!(organizations::list_own))
        .routes(routes!(organizations::list_of_user))
        .routes(routes!(organizations::list_all))
        .routes(routes!(organizations::create_for_user))
        .merge(member_routes())
        .routes(routes!(team_grants::repositories))
        .routes(routes!(
            team_grants::repository,
            team_grants::add_repository,
            team_grants::remove_repository
        ))
        .routes(routes!(collaborators::list))
        .routes(routes!(
            collaborators::check,
            collaborators::put,
            collaborators::remove
        ))
        .routes(routes!(collaborators::permission))
        .routes(routes!(collaborators::assignees))
        .routes(routes!(collaborators::reviewers))
        .routes(routes!(repository_teams::list))
        .routes(routes!(
            repository_teams::get,
            repository_teams::add,
            repository_teams::remove
        ))
        .routes(routes!(transfers::get, transfers::start))
        .routes(routes!(handover::transfer))
        .routes(routes!(transfers::accept))
        .routes(routes!(transfers::reject))
        .routes(routes!(transfers::incoming))
}

/// Returns the routes for which a token needs only the permission `members`.
fn member_routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(invitations::list, invitations::create))
        .routes(routes!(invitations::cancel))
        .routes(routes!(invitations::list_own))
        .routes(routes!(invitations::accept))
        .routes(routes!(invitations::decline))
        .routes(routes!(members::list))
        .routes(routes!(members::check, members::remove))
        .routes(routes!(members::membership, members::set_role))
        .routes(routes!(members::list_public))
        .routes(routes!(
            members::check_public,
            members::publicize,
            members::conceal
        ))
        .routes(routes!(members::permissions))
        .routes(routes!(teams::list, teams::create))
        .routes(routes!(teams::search))
        .routes(routes!(teams::list_own))
        .routes(routes!(teams::get, teams::edit, teams::delete))
        .routes(routes!(team_grants::members))
        .routes(routes!(
            team_grants::member,
            team_grants::add_member,
            team_grants::remove_member
        ))
        .layer(extension(TokenPermission::Members))
}
