//! The forge as an OAuth 2 and OpenID Connect provider, at Gitea's paths.
//!
//! A *grant* records that a user agreed to a client's scope. Each pass through the authorization
//! endpoint starts an *authorization*: one row that holds a code at first, and then the current
//! refresh token. Access tokens are rows of `domain::tokens`, so every protocol accepts them.
//! The device flow, at GitHub's paths, starts an authorization when the user approves a device code.
//!
//! Not here: signing in to the forge with another provider (`frontend-sso`).

mod api;
mod application;
mod authorization;
mod claims;
mod client;
mod device;
mod endpoints;
mod error;
mod github_scope;
mod grant;
mod limits;
mod pages;
mod parameters;
mod published;
mod rate_limit;
mod redirect_uri;
mod request;
mod schema;
mod scope;
mod secret;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use frontend_core::id_token::IdTokenSigner;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use platform_db::{Db, Schema};
use platform_jobs::{Registry, Schedule};

use crate::limits::SWEEP_INTERVAL;
use crate::rate_limit::RateLimits;

/// The OAuth provider's module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct OauthModule {
    state: Arc<AppState>,
    db: Db,
    signer: IdTokenSigner,
    rate_limits: Arc<RateLimits>,
}

impl OauthModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            signer: IdTokenSigner::new("oauth.signing_key"),
            rate_limits: Arc::default(),
        }
    }
}

impl Module for OauthModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        endpoints::routes(&self.state).layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        let sweeps = Schedule::every(SWEEP_INTERVAL);
        registry.schedule(sweeps, self.db.clone(), authorization::sweep);
        registry.subscribe("oauth", self.db.clone(), published::revoke);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![schema::OWNED_DATA]
    }

    fn credential_revocations(&self) -> &'static [&'static str] {
        &[
            "DELETE FROM oauth_authorizations WHERE user_id = $1",
            "DELETE FROM oauth_grants WHERE user_id = $1",
        ]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/oauth.css"))]
    }
}
