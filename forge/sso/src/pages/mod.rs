//! The routes of single sign-on, and its links.

mod administration;
mod link_requests;
mod reports;
mod saml;
mod settings;
mod sign_in;

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRequestParts, Path};
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use http::request::Parts;

use crate::SsoModule;
use crate::provider::Provider;

const SETTINGS_PATH: &str = "/user/settings/identities";
const ADMINISTRATION_PATH: &str = "/-/admin/sso";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/user/sso/{provider}", get(sign_in::start))
        // As in Gitea, so that an application that was registered for it keeps working.
        .route(
            "/user/oauth2/{provider}/callback",
            get(sign_in::callback).merge(post(sign_in::posted_callback)),
        )
        .route("/user/saml/{provider}/request", get(saml::request))
        .route("/user/saml/{provider}/metadata", get(saml::metadata))
        .route("/user/saml/{provider}/acs", post(saml::consume))
        .route("/user/saml/{provider}/finish", get(saml::finish))
        .route(SETTINGS_PATH, get(settings::show))
        .route(
            "/user/settings/identities/{provider}/link",
            post(settings::link),
        )
        .route(
            "/user/settings/identities/{provider}/unlink",
            post(settings::unlink),
        )
        .route(
            ADMINISTRATION_PATH,
            get(administration::show).merge(post(link_requests::decide)),
        )
        .route("/-/admin/sso/{provider}", get(reports::show))
        .route("/-/admin/sso/{provider}/test", post(reports::test))
        .route("/-/admin/sso/{provider}/check", post(administration::check))
        .route(
            "/-/admin/sso/{provider}/unlink",
            post(administration::unlink),
        )
}

/// Extracts the provider that the path names.
struct NamedProvider(Arc<Provider>);

impl<S: Send + Sync> FromRequestParts<S> for NamedProvider {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, PageError> {
        let name = Path::<String>::from_request_parts(parts, state).await.ok();
        let module = parts.extensions.get::<SsoModule>();
        let provider = module
            .zip(name)
            .and_then(|(module, name)| module.provider(&name));
        provider.map(Self).ok_or_else(PageError::not_found)
    }
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entry = |area, label, path| NavigationEntry::new(area, label, path).icon(icons::LuLogIn);
    let identities = entry(
        NavigationArea::UserSettings,
        "Linked identities",
        SETTINGS_PATH,
    )
    .order(27);
    vec![
        entry(
            NavigationArea::Administration,
            "Single sign-on",
            ADMINISTRATION_PATH,
        ),
        identities.offered_if(|state| !state.sign_in_methods.get().is_empty()),
    ]
}
