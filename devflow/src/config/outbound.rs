//! The `[outbound]` settings.

use platform_outbound::{HttpClient, OutboundConfig, Proxies};

use super::{Config, environment};

impl Config {
    /// Creates the client for outbound requests, with the proxies of the environment.
    pub(crate) fn http_client(&self) -> anyhow::Result<HttpClient> {
        Ok(HttpClient::new(&OutboundConfig {
            proxies: Proxies::from_variables(environment()),
            ..self.outbound.clone()
        })?)
    }
}
