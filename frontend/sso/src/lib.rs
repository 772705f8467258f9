//! Single sign-on with OpenID Connect, OAuth 2, SAML 2.0 and LDAP.
//!
//! Each protocol ends in an [`Identity`](identity::Identity) that its provider vouches for. One
//! function then finds or creates the account, and applies the provider's groups.

mod accounts;
mod attempt;
mod config;
mod directory;
mod error;
mod grants;
mod identity;
mod limits;
mod linking;
mod pages;
mod protocols;
mod provider;
mod provisioning;
mod reports;
mod schema;
mod trace;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationEntry};
use platform_db::Schema;
use platform_jobs::{Registry, Schedule};
use platform_outbound::HttpClient;

pub use crate::accounts::account_names;
pub use crate::config::{ClientAuthMethod, Config, ProviderConfig, ProviderType};
use crate::directory::Directories;
use crate::limits::SYNC_INTERVAL;
pub use crate::linking::{Claimant, Evidence, History, LinkSource, LinkVerdict};
use crate::provider::Provider;
pub use crate::provisioning::Provisioning;

/// The single sign-on module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct SsoModule {
    state: Arc<AppState>,
    providers: Arc<[Arc<Provider>]>,
}

impl SsoModule {
    /// Validates the providers' settings, and lets the directories among them check passwords.
    pub fn new(state: &Arc<AppState>, config: Config, http: &HttpClient) -> Result<Self, String> {
        let providers = config.into_iter().map(|(name, config)| {
            let provider = Provider::new(&name, config, state, http);
            provider
                .map(Arc::new)
                .map_err(|error| format!("sso.{name}: {error}"))
        });
        let providers = providers.collect::<Result<Arc<[_]>, _>>()?;
        if let Some(directories) = Directories::new(&providers, state) {
            state.directory.get_or_init(|| Arc::new(directories));
        }
        let state = Arc::clone(state);
        Ok(Self { state, providers })
    }

    fn provider(&self, name: &str) -> Option<&Arc<Provider>> {
        self.providers.iter().find(|provider| provider.name == name)
    }
}

impl Module for SsoModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        linking::api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        if self.state.directory.get().is_some() {
            let ticks = Schedule::every(SYNC_INTERVAL);
            registry.schedule(ticks, self.clone(), directory::sync);
        }
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![schema::OWNED]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation(&self.providers)
    }
}
