//! A configured identity provider.

use std::sync::{Arc, OnceLock};

use frontend_core::AppState;
use platform_outbound::HttpClient;

use crate::config::{ProviderConfig, ProviderType};
use crate::protocols::http::ProviderHttp;
use crate::protocols::ldap::Ldap;
use crate::protocols::oauth::OAuth;
use crate::protocols::saml::Saml;
use crate::provisioning::Provisioning;
use crate::reports::WriteLimiter;

#[derive(Debug)]
pub(crate) struct Provider {
    /// The name in the settings and in addresses.
    pub(crate) name: String,
    pub(crate) label: String,
    pub(crate) config: ProviderConfig,
    pub(crate) protocol: Protocol,
    pub(crate) provisioning: OnceLock<Arc<dyn Provisioning>>,
    pub(crate) reports: WriteLimiter,
}

#[derive(Debug)]
pub(crate) enum Protocol {
    OAuth(Box<OAuth>),
    Saml(Box<Saml>),
    Ldap(Box<Ldap>),
}

impl Provider {
    pub(crate) fn new(
        name: &str,
        config: ProviderConfig,
        (state, base): (&AppState, Option<&str>),
        http: &HttpClient,
    ) -> Result<Self, String> {
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c);
        if name.is_empty() || !name.chars().all(is_plain) {
            return Err("a provider's name consists of a-z, digits, '-' and '_'".to_owned());
        }
        config.validate()?;
        let http = ProviderHttp::new(http.clone(), state.runtime.clone());
        let (protocol, label) = match config.kind {
            ProviderType::Ldap => (Protocol::Ldap(Box::new(Ldap::new(&config)?)), name),
            ProviderType::Saml => {
                let base = base.ok_or(
                    "SAML needs frontend.public_url, or the site's address in the general settings",
                )?;
                let saml = Saml::new(&config, &format!("{base}/user/saml/{name}"), http)?;
                (Protocol::Saml(Box::new(saml)), name)
            }
            kind => (
                Protocol::OAuth(Box::new(OAuth::new(&config, http)?)),
                if kind == ProviderType::Oidc {
                    name
                } else {
                    kind.label()
                },
            ),
        };
        Ok(Self {
            name: name.to_owned(),
            label: config.label.clone().unwrap_or_else(|| label.to_owned()),
            config,
            protocol,
            provisioning: OnceLock::new(),
            reports: WriteLimiter::new(),
        })
    }

    /// Returns the directory, if users give this provider's password to the forge.
    pub(crate) fn directory(&self) -> Option<&Ldap> {
        match &self.protocol {
            Protocol::Ldap(ldap) => Some(ldap),
            _ => None,
        }
    }

    /// Checks that the provider responds.
    pub(crate) async fn check(&self, state: &AppState) -> Result<(), crate::error::SsoError> {
        match &self.protocol {
            Protocol::OAuth(oauth) => oauth.check().await,
            Protocol::Saml(saml) => saml.provider().await.map(drop),
            Protocol::Ldap(ldap) => Box::pin(ldap.check(&state.runtime)).await,
        }
    }
}
