//! The authorization endpoint with its consent page, and the user's settings.

mod application;
mod authorize;
mod consent;
mod device;
mod overview;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::icons;

pub(crate) const AUTHORIZE_PATH: &str = "/login/oauth/authorize";
pub(crate) const DEVICE_PATH: &str = "/login/device";
const GRANT_PATH: &str = "/login/oauth/grant";
const SIGN_IN_AGAIN_PATH: &str = "/login/oauth/sign_in_again";
const SETTINGS_PATH: &str = "/user/settings/oauth";
const NEW_PATH: &str = "/user/settings/oauth/new";
const REVOKE_PATH: &str = "/user/settings/oauth/revoke";
const REVOKE_TOKEN_PATH: &str = "/user/settings/oauth/revoke_token";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let one = |suffix| format!("{SETTINGS_PATH}/{{id}}{suffix}");
    Router::new()
        .route(
            AUTHORIZE_PATH,
            get(authorize::show).merge(post(authorize::repeat_as_get)),
        )
        .route(GRANT_PATH, post(authorize::decide))
        .route(SIGN_IN_AGAIN_PATH, post(authorize::sign_in_again))
        .route(DEVICE_PATH, get(device::show).merge(post(device::submit)))
        .route(SETTINGS_PATH, get(overview::show))
        .route(REVOKE_PATH, post(overview::revoke))
        .route(REVOKE_TOKEN_PATH, post(overview::revoke_token))
        .route(
            NEW_PATH,
            get(application::show_new).merge(post(application::create)),
        )
        .route(
            &one(""),
            get(application::show).merge(post(application::edit)),
        )
        .route(&one("/secret"), post(application::renew_secret))
        .route(&one("/delete"), post(application::delete))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entry = NavigationEntry::new(
        NavigationArea::UserSettings,
        "OAuth applications",
        SETTINGS_PATH,
    );
    vec![entry.icon(icons::LuAppWindow).order(31)]
}
