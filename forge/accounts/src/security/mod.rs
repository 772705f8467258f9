//! Signing in, two-factor authentication, sessions, and the page of SSH and GPG keys.

mod confirmation;
mod gpg_api;
mod gpg_keys;
mod keys;
mod public_keys;
mod requirement;
mod requirement_api;
mod sessions;
mod sign_in;
mod two_factor;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::secrets::SecretError;
use frontend_core::auth::ENROLL_PATH;
use frontend_core::routing::{ApiRouter, get, post};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;

pub use confirmation::{confirm_identity, confirmation_field, uses_password};
pub use public_keys::serve_public_keys;
pub use sign_in::{complete_sign_in, open_session};

// The pages have Gitea's addresses.
const KEYS_PATH: &str = "/user/settings/keys";
const SECURITY_PATH: &str = "/user/settings/security";

/// The module for signing in and for an account's credentials.
#[derive(Debug)]
pub struct SecurityModule {
    state: Arc<AppState>,
}

impl SecurityModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self {
            state: Arc::clone(state),
        }
    }
}

#[async_trait]
impl Module for SecurityModule {
    fn api_routes(&self) -> ApiRouter {
        gpg_api::routes().merge(requirement_api::routes())
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let sign_in = get(sign_in::show).merge(post(sign_in::submit));
        Router::new()
            .route(sign_in::PATH, sign_in.clone())
            .route("/user/login", sign_in)
            .route(
                sign_in::CODE_PATH,
                get(sign_in::show_code).merge(post(sign_in::submit_code)),
            )
            .route("/logout", post(sign_in::sign_out))
            .route("/user/logout", post(sign_in::sign_out))
            .route(KEYS_PATH, get(keys::show).merge(post(keys::add)))
            .route(keys::REMOVE_PATH, post(keys::remove))
            .route(
                gpg_keys::ADD_PATH,
                get(keys::show).merge(post(gpg_keys::add)),
            )
            .route(gpg_keys::REMOVE_PATH, post(gpg_keys::remove))
            .route(
                gpg_keys::VERIFY_PATH,
                get(gpg_keys::show_verify).merge(post(gpg_keys::verify)),
            )
            .route(SECURITY_PATH, get(sessions::show))
            .route(sessions::END_PATH, post(sessions::end))
            .route(sessions::END_OTHERS_PATH, post(sessions::end_others))
            .route(
                ENROLL_PATH,
                get(two_factor::show_enroll).merge(post(two_factor::enroll)),
            )
            .route(two_factor::DISABLE_PATH, post(two_factor::disable))
            .route(two_factor::REGENERATE_PATH, post(two_factor::regenerate))
            .merge(requirement::routes())
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = |label, path| NavigationEntry::new(NavigationArea::UserSettings, label, path);
        vec![
            entry("Security", SECURITY_PATH)
                .icon(icons::LuShieldCheck)
                .order(25),
            entry("SSH and GPG keys", KEYS_PATH)
                .icon(icons::LuKeyRound)
                .order(26),
            NavigationEntry::new(
                NavigationArea::OrganizationSettings,
                "Two-factor",
                "/settings/two_factor",
            )
            .icon(icons::LuShieldCheck)
            .order(26),
            NavigationEntry::new(
                NavigationArea::Administration,
                "Two-factor",
                requirement::SITE_PATH,
            )
            .icon(icons::LuShieldCheck)
            .order(23),
        ]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("security.css"))]
    }

    /// Reports a missing encryption key, also one that a rotation made current after the start.
    async fn flush(&self) {
        match self.state.forge.secrets.check().await {
            Ok(()) | Err(SecretError::Db(_)) => {}
            Err(error) => tracing::error!("{error}: {}", error.remedy()),
        }
    }
}
