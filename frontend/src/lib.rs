//! A stateless frontend: the HTTP, HTTPS and SSH listeners, and the modules mounted on them.
//!
//! A frontend keeps only disposable caches. Any number of them serve the same forge, and each can
//! be killed at any instant.

mod background;
mod frontend;
mod health;
pub mod limits;
mod metrics;
mod openapi;
mod read_only;
mod reads;
mod residency;
mod router;
mod schema;
mod server;

pub use frontend::{Frontend, Listeners};
pub use frontend_core::config::{Config, ConfigError};
pub use frontend_core::{AppState, Module};
pub use metrics::MetricsAccess;
pub use schema::SchemaError;
pub use server::{CertificateError, ServerCertificate};
