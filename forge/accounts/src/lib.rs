//! Accounts over HTTP: sign-in, settings, users, access tokens and SSH keys.

mod api;
mod image_metadata;
mod jobs;
mod limits;
mod mail;
mod pages;
mod permissions;
mod rate_limit;
mod security;
mod service_account;
mod token_access;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use frontend_core::error::error_chain;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};

use crate::rate_limit::RateLimits;

pub use jobs::JobsModule;
pub use permissions::{authorize_new_key, key_holder, profile_reader};
pub use security::{
    SecurityModule, complete_sign_in, confirm_identity, confirmation_field, open_session,
    serve_public_keys, uses_password,
};

/// The accounts module.
#[derive(Debug)]
pub struct AccountsModule {
    state: Arc<AppState>,
    limits: Arc<RateLimits>,
}

impl AccountsModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        let state = Arc::clone(state);
        let limits = Arc::new(RateLimits::new());
        Self { state, limits }
    }
}

#[async_trait]
impl Module for AccountsModule {
    fn wrap_pages(&self, pages: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
        pages.layer(axum::middleware::from_fn(serve_public_keys))
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(Arc::clone(&self.limits)))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(Arc::clone(&self.limits)))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/accounts.css"))]
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        mail::register(&self.state, registry);
    }

    async fn flush(&self) {
        let forge = &self.state.forge;
        if let Err(error) = forge.tokens.flush_last_used().await {
            tracing::warn!(error = %error_chain(&error), "cannot record when tokens were last used");
        }
        if let Err(error) = forge.keys.flush_last_used().await {
            tracing::warn!(error = %error_chain(&error), "cannot record when keys were last used");
        }
    }
}
