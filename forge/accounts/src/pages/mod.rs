//! The pages of accounts: settings, sign-up, invitations, password resets and avatars.

mod account;
mod avatar_image;
mod avatar_settings;
mod emails;
mod fields;
mod invitations;
pub(crate) mod paths;
mod profile;
mod rename;
mod reset;
mod service_account;
mod service_accounts;
mod sign_up;
mod tokens;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::icons;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let invitations = || get(invitations::show).merge(post(invitations::create));
    Router::new()
        .route(
            paths::PROFILE,
            get(profile::show).merge(post(profile::save)),
        )
        .route(
            paths::ACCOUNT,
            get(account::show).merge(post(account::change_password)),
        )
        .route(paths::DELETE, post(account::delete))
        .route(paths::RENAME, post(rename::user))
        .route("/org/{org}/settings/rename", post(rename::organization))
        .route(paths::EMAIL, post(emails::add))
        .route(paths::CHANGE_EMAIL, post(emails::change))
        .route(
            paths::VERIFY_EMAIL,
            get(emails::show_link).merge(post(emails::verify)),
        )
        .route(
            paths::SITE_EMAILS,
            get(emails::list_all).merge(post(emails::vouch)),
        )
        .route(paths::TOKENS, get(tokens::show).merge(post(tokens::create)))
        .route(paths::REVOKE_TOKEN, post(tokens::revoke))
        .route(
            paths::SIGN_UP,
            get(sign_up::show).merge(post(sign_up::submit)),
        )
        .route(
            paths::INVITATION,
            get(sign_up::show_invitation).merge(post(sign_up::create_invited)),
        )
        .route(paths::JOIN, post(sign_up::join))
        .route(
            paths::FORGOT_PASSWORD,
            get(reset::show_request).merge(post(reset::request)),
        )
        .route(
            paths::RESET_PASSWORD,
            get(reset::show_link).merge(post(reset::reset)),
        )
        .route(paths::SITE_INVITATIONS, invitations())
        .route("/-/admin/invitations/revoke", post(invitations::revoke))
        .route("/org/{org}/settings/invitations", invitations())
        .route(
            "/org/{org}/settings/invitations/revoke",
            post(invitations::revoke),
        )
        .merge(avatar_routes())
        .merge(service_accounts::routes())
        .merge(service_account::routes())
}

fn avatar_routes() -> Router<Arc<AppState>> {
    use avatar_settings::{
        change_organization, change_repository, change_user, remove_from_repository,
        show_organization,
    };
    Router::new()
        .route("/avatars/{name}", get(avatar_image::account))
        .route(
            "/repo-avatars/{owner}/{repo}",
            get(avatar_image::repository),
        )
        .route(paths::AVATAR, post(change_user))
        .route(
            "/org/{org}/settings/avatar",
            get(show_organization).merge(post(change_organization)),
        )
        .route("/{owner}/{repo}/settings/avatar", post(change_repository))
        .route(
            "/{owner}/{repo}/settings/avatar/delete",
            post(remove_from_repository),
        )
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    use NavigationArea::{Administration, OrganizationSettings, UserSettings};
    let entries = [
        (UserSettings, "Profile", paths::PROFILE, icons::LuUser, 10),
        (
            UserSettings,
            "Account",
            paths::ACCOUNT,
            icons::LuUserCog,
            11,
        ),
        (
            UserSettings,
            "Access tokens",
            paths::TOKENS,
            icons::LuTicket,
            35,
        ),
        (
            OrganizationSettings,
            "Avatar and name",
            "/settings/avatar",
            icons::LuImage,
            15,
        ),
        (
            OrganizationSettings,
            "Invitations",
            "/settings/invitations",
            icons::LuMailPlus,
            25,
        ),
        (
            Administration,
            "Invitations",
            paths::SITE_INVITATIONS,
            icons::LuMailPlus,
            21,
        ),
        (
            Administration,
            "Email addresses",
            paths::SITE_EMAILS,
            icons::LuMail,
            22,
        ),
    ];
    let mut entries = Vec::from(entries.map(|(area, label, path, icon, order)| {
        NavigationEntry::new(area, label, path)
            .icon(icon)
            .order(order)
    }));
    entries.push(service_accounts::navigation());
    entries.push(
        NavigationEntry::new(NavigationArea::SignedOut, "Sign up", paths::SIGN_UP)
            .offered_if(|it| it.site().sign_up.enabled),
    );
    entries
}
