//! The `[outbound]` settings.

use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;

use super::{Networks, Proxies};

/// The settings of outbound HTTP requests.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OutboundConfig {
    /// The networks that may be called although they are not public.
    pub allow: Networks,
    /// A PEM file with certificate authorities to trust besides the system's.
    pub ca_file: Option<PathBuf>,
    /// The time limit of a request that sets none, including redirects and the response's body.
    #[serde(with = "humantime_serde")]
    pub timeout: Duration,
    /// The proxies. The program that loads the settings takes them from the environment.
    #[serde(skip)]
    pub proxies: Proxies,
}

impl Default for OutboundConfig {
    fn default() -> Self {
        Self {
            allow: Networks::default(),
            ca_file: None,
            timeout: Duration::from_secs(10),
            proxies: Proxies::default(),
        }
    }
}

/// The reason why the `[outbound]` settings are invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OutboundConfigError {
    /// The time limit is zero or absurd.
    #[error("outbound.timeout must be more than 0 and at most 5 minutes")]
    Timeout,
    /// The certificate authorities could not be loaded.
    #[error("load the certificate authorities for outbound requests (outbound.ca_file): {0}")]
    Authorities(String),
}
