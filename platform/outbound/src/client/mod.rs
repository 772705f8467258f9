//! The HTTP client for addresses that users choose.

mod config;
mod guard;
mod proxy;
mod retries;
mod send;
mod upload;

pub use config::{OutboundConfig, OutboundConfigError};
pub use guard::{Networks, RefusedAddress};
pub use proxy::Proxies;
pub use retries::{DEFAULT_PAUSE, Retries, Transient, TransientKind, quota_reset};
pub use send::{HttpClient, HttpError, HttpRequest, HttpResponse};
