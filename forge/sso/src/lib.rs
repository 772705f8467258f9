//! Single sign-on with OpenID Connect, OAuth 2, SAML 2.0 and LDAP.
//!
//! Each protocol ends in an [`Identity`](identity::Identity) that its provider vouches for. One
//! function then finds or creates the account, and applies the provider's groups.

mod accounts;
mod attempt;
mod config;
mod directory;
mod directory_sync;
mod error;
mod grants;
mod identity;
mod leavers;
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
use std::sync::OnceLock;

use axum::Router;
use domain::Live;
use domain::accounts::OwnedData;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::site::SignInMethods;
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
    providers: Live<Vec<Arc<Provider>>>,
    provisioning: Arc<OnceLock<Arc<dyn Provisioning>>>,
}

/// Identity providers whose settings are valid.
#[derive(Debug)]
pub struct Providers(Vec<Arc<Provider>>);

impl Providers {
    /// Checks that the named provider responds.
    #[boxed::future]
    pub async fn test(&self, name: &str, state: &AppState) -> Result<(), String> {
        let provider = self
            .0
            .iter()
            .find(|it| it.name == name)
            .ok_or("the provider has no settings")?;
        match provider.config.kind {
            ProviderType::Github => Err("GitHub can only be tested by signing in".to_owned()),
            _ => provider
                .check(state)
                .await
                .map_err(|error| error.to_string()),
        }
    }
}

impl SsoModule {
    /// Validates the providers' settings, and lets the directories among them check passwords.
    pub fn new(state: &Arc<AppState>, config: Config, http: &HttpClient) -> Result<Self, String> {
        let module = Self {
            state: Arc::clone(state),
            providers: Live::default(),
            provisioning: Arc::default(),
        };
        module.apply(module.validate(config, state.config.link_url.as_deref(), http)?);
        Ok(module)
    }

    /// Checks the settings of providers without using them. `base` is the site's address.
    pub fn validate(
        &self,
        config: Config,
        base: Option<&str>,
        http: &HttpClient,
    ) -> Result<Providers, String> {
        let providers = config.into_iter().map(|(name, config)| {
            let provider = Provider::new(&name, config, (&self.state, base), http);
            provider
                .map(Arc::new)
                .map_err(|error| format!("sso.{name}: {error}"))
        });
        providers.collect::<Result<_, _>>().map(Providers)
    }

    /// Replaces all providers.
    pub fn apply(&self, Providers(providers): Providers) {
        self.attach_provisioning(&providers);
        let buttons = providers.iter().filter(|it| it.directory().is_none());
        self.state.sign_in_methods.set(SignInMethods {
            directory: Directories::new(&providers, &self.state).map(|it| Arc::new(it) as _),
            providers: buttons
                .map(|it| {
                    (
                        format!("Sign in with {}", it.label),
                        format!("/user/sso/{}", it.name),
                    )
                })
                .collect(),
        });
        self.providers.set(providers);
    }

    fn provider(&self, name: &str) -> Option<Arc<Provider>> {
        self.providers
            .get()
            .iter()
            .find(|provider| provider.name == name)
            .cloned()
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
        registry.schedule(
            Schedule::every(SYNC_INTERVAL),
            self.clone(),
            directory_sync::sync,
        );
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![schema::OWNED]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }
}
