//! Accounts over HTTP: sign-in, settings, users, access tokens and SSH keys.

pub mod api;
mod jobs;
mod pages;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use frontend_core::auth::PASSWORD_PATH;
use frontend_core::error::error_chain;
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use utoipa_axum::router::OpenApiRouter;

pub use jobs::JobsModule;

/// The accounts module.
#[derive(Debug)]
pub struct AccountsModule {
    state: Arc<AppState>,
}

impl AccountsModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        let state = Arc::clone(state);
        Self { state }
    }
}

#[async_trait]
impl Module for AccountsModule {
    fn api_routes(&self) -> OpenApiRouter<Arc<AppState>> {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = |label, path| NavigationEntry::new(NavigationArea::UserSettings, label, path);
        vec![
            entry("Keys", pages::keys::KEYS_PATH),
            entry("Password", PASSWORD_PATH),
        ]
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
