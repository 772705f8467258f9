//! The web pages, at Gitea's addresses.

mod collaborators;
mod components;
mod handover;
mod invitations;
mod members;
mod memberships;
mod organization;
mod people;
mod properties;
mod team;
mod team_form;
mod teams;
mod transfers;

use std::sync::Arc;

use axum::Router;
use domain::permissions::Audience;
use domain::{Action, Unit};
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationContext, NavigationEntry};
use frontend_ui::icons;

pub(crate) use properties::navigation as property_navigation;

pub(crate) const STYLE: &str = include_str!("style.css");

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let team = |path: &str| format!("/org/{{org}}/teams/{{team}}{path}");
    let settings = |path: &str| format!("/{{owner}}/{{repo}}/settings/{path}");
    Router::new()
        .merge(invitations::routes())
        .route(
            "/org/create",
            get(organization::new).merge(post(organization::create)),
        )
        .route("/org/{org}", get(organization::home))
        .route(
            "/org/{org}/settings",
            get(organization::settings).merge(post(organization::save)),
        )
        .route("/org/{org}/settings/delete", post(organization::delete))
        .route(
            "/org/{org}/members",
            get(members::show).merge(post(members::set_role)),
        )
        .route("/org/{org}/members/remove", post(members::remove))
        .route(
            "/org/{org}/members/visibility",
            post(members::set_visibility),
        )
        .route("/org/{org}/leave", post(memberships::leave))
        .route("/org/{org}/teams", get(teams::show))
        .route(
            "/org/{org}/teams/new",
            get(team_form::new).merge(post(team_form::create)),
        )
        .route(&team(""), get(team::members).merge(post(team::add_member)))
        .route(&team("/remove"), post(team::remove_member))
        .route(
            &team("/repositories"),
            get(team::repositories).merge(post(team::add_repository)),
        )
        .route(&team("/repositories/remove"), post(team::remove_repository))
        .route(
            &team("/edit"),
            get(team_form::edit).merge(post(team_form::save)),
        )
        .route(&team("/delete"), post(team_form::delete))
        .merge(handover::routes())
        .merge(properties::routes())
        .route(memberships::PATH, get(memberships::show))
        .route(
            transfers::INCOMING,
            get(transfers::incoming).merge(post(transfers::answer)),
        )
        .route(
            &settings("collaboration"),
            get(collaborators::show).merge(post(collaborators::put)),
        )
        .route(
            &settings("collaboration/delete"),
            post(collaborators::remove),
        )
        .route(
            &settings("collaboration/team"),
            post(collaborators::add_team),
        )
        .route(
            &settings("collaboration/team/delete"),
            post(collaborators::remove_team),
        )
        .route(
            &settings("transfer"),
            get(transfers::show).merge(post(transfers::start)),
        )
        .route(&settings("transfer/cancel"), post(transfers::cancel))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    use NavigationArea::{
        Account, Create, OrganizationSettings, Owner, RepositorySettings, UserSettings,
    };
    let entry = |area, label, path, icon, order| {
        NavigationEntry::new(area, label, path)
            .icon(icon)
            .order(order)
    };
    let owns_repository = |context: &NavigationContext<'_>| {
        (context.repository).is_some_and(|it| it.allows(context.viewer, Action::Own, Unit::Code))
    };
    vec![
        entry(
            Create,
            "New organisation",
            "/org/create",
            icons::LuBuilding2,
            30,
        ),
        entry(
            Account,
            "Your organisations",
            memberships::PATH,
            icons::LuBuilding2,
            40,
        ),
        entry(
            UserSettings,
            "Organisations",
            memberships::PATH,
            icons::LuBuilding2,
            60,
        ),
        entry(
            UserSettings,
            "Transfers",
            transfers::INCOMING,
            icons::LuArrowRightLeft,
            61,
        ),
        entry(Owner, "People", "/org/{owner}/members", icons::LuUser, 60)
            .visible_if(|context| context.is_organization()),
        entry(Owner, "Teams", "/org/{owner}/teams", icons::LuUsers, 61)
            .visible_if(|context| context.is_organization())
            .audience(Audience::Members),
        entry(
            OrganizationSettings,
            "General",
            "/settings",
            icons::LuSettings,
            10,
        ),
        entry(
            RepositorySettings,
            "Access",
            "/settings/collaboration",
            icons::LuUsers,
            20,
        ),
        entry(
            RepositorySettings,
            "Transfer",
            "/settings/transfer",
            icons::LuArrowRightLeft,
            80,
        )
        .visible_if(owns_repository),
    ]
}
