//! A container registry: the OCI Distribution API 1.1 at `/v2/`, and a page per image.
//!
//! This crate has no tables. It validates what clients send and maps it to the packages, versions
//! and blobs of `registry-core`, which also decides who may do what.

mod auth;
mod bottle;
mod classify;
mod context;
mod cosign;
mod digest;
mod endpoint;
mod error;
mod gate;
mod limits;
mod lists;
mod manifest;
mod metrics;
mod mirror;
mod name;
mod pages;
mod pull;
mod push;
mod routes;
mod scope;
mod security;
mod signatures;
mod summary;
mod uploads;

use std::sync::Arc;

use axum::Router;
use axum::middleware::{from_fn, from_fn_with_state};
use frontend_core::request::{ActiveUploads, Area, observe, security_headers};
use frontend_core::routing::{any, extension};
use frontend_core::{AppState, Module};
use registry_upstream::Upstreams;

pub use crate::cosign::SigningKey;
pub use crate::manifest::IMAGE_CONFIGS;
use crate::metrics::Metrics;
pub use crate::mirror::{ImageFirewall, UpstreamImage};
pub use crate::security::{ImageSecurity, Refusal, StoredImage};

/// The container registry. It needs the registry's and the upstreams' modules in the same frontend.
#[derive(Clone, Debug)]
pub struct OciModule {
    state: Arc<AppState>,
    upstreams: Arc<Upstreams>,
    security: Option<Arc<dyn ImageSecurity>>,
    firewall: Option<Arc<dyn ImageFirewall>>,
    uploads: ActiveUploads<uploads::UploadKey>,
    metrics: Metrics,
}

impl OciModule {
    /// Creates the module on the frontend's package registry.
    pub fn new(state: &Arc<AppState>, upstreams: &Arc<Upstreams>) -> Self {
        Self {
            state: Arc::clone(state),
            upstreams: Arc::clone(upstreams),
            security: None,
            firewall: None,
            uploads: ActiveUploads::default(),
            metrics: Metrics::new(),
        }
    }

    /// Lets a firewall refuse pulls through remotes.
    #[must_use]
    pub fn with_firewall(mut self, firewall: impl ImageFirewall + 'static) -> Self {
        self.firewall = Some(Arc::new(firewall));
        self
    }

    /// Lets a scanner refuse pulls and copies, and add to the pages of images.
    #[must_use]
    pub fn with_security(mut self, security: impl ImageSecurity + 'static) -> Self {
        let security: Arc<dyn ImageSecurity> = Arc::new(security);
        let gate = gate::ImageGate(Arc::downgrade(&security));
        self.upstreams.registry.set_gate(Box::new(gate));
        self.security = Some(security);
        self
    }
}

impl Module for OciModule {
    fn schema(&self) -> Option<platform_db::Schema> {
        Some(registry_core::SCHEMA)
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route("/v2", any(routes::handle))
            .route("/v2/", any(routes::handle))
            .route("/v2/{*path}", any(routes::handle))
            .with_state(Arc::new(self.clone()))
            .layer(from_fn(security_headers))
            .layer(from_fn_with_state(
                (Arc::clone(&self.state), Area("oci")),
                observe,
            ))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .layer(extension(Arc::clone(&self.upstreams.registry)))
            .layer(extension(self.security.clone()))
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        self.metrics.register(registry);
    }
}
