//! The web pages.

mod blocks;
mod dashboard;
mod explore;
mod feed;
mod heatmap;
mod lists;
mod marks;
mod owner;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;

pub(crate) use feed::parse_day;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/", get(dashboard::show))
        .route("/explore", get(async || redirect(explore::REPOSITORIES)))
        .route(explore::REPOSITORIES, get(explore::repositories))
        .route(explore::USERS, get(explore::users))
        .route(explore::ORGANIZATIONS, get(explore::organizations))
        .route(
            blocks::USER_PATH,
            get(blocks::show_own).merge(post(blocks::change_own)),
        )
        .route(
            "/org/{org}/settings/blocked_users",
            get(blocks::show_for_org).merge(post(blocks::change_for_org)),
        )
        .route("/{owner}", get(owner::show).merge(post(owner::follow)))
        .route("/{owner}/{repo}/stars", get(marks::stargazers))
        .route("/{owner}/{repo}/watchers", get(marks::watchers))
        .route("/{owner}/{repo}/action/{action}", post(marks::change))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    use NavigationArea::{OrganizationSettings, Owner, Search, Site, UserSettings};
    let entry = NavigationEntry::new;
    let blocks = |area, path| {
        entry(area, "Blocked users", path)
            .icon(icons::LuBan)
            .order(80)
    };
    vec![
        entry(Site, "Explore", "/explore").icon(icons::LuCompass),
        // The module of the search pages has an earlier entry, which replaces this one.
        entry(Search, "Search", explore::REPOSITORIES),
        entry(Owner, "Repositories", "")
            .icon(icons::LuBookMarked)
            .order(10),
        entry(Owner, "Activity", "?tab=activity")
            .icon(icons::LuActivity)
            .order(60),
        (entry(Owner, "Stars", "?tab=stars")
            .icon(icons::LuStar)
            .order(70))
        .visible_if(|context| !context.is_organization()),
        blocks(UserSettings, blocks::USER_PATH),
        blocks(OrganizationSettings, "/settings/blocked_users"),
    ]
}
