//! Trusted publishing: a job of an outside CI service exchanges its OpenID Connect token for a short-lived package token.
//!
//! The token acts as the user who created the rule, within the rule's packages. It cannot delete or administer.

mod api;
mod endpoints;
mod error;
mod exchange;
mod issuer;
mod pages;
mod rule;
mod store;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_db::Schema;
use platform_outbound::HttpClient;
use registry_core::Registry;
use registry_protocol::PackageServer;

/// The rules of all owners, and the exchange. Cheap to clone.
#[derive(Clone, Debug)]
pub struct TrustModule {
    registry: Arc<Registry>,
    issuers: Arc<issuer::Issuers>,
    types: Arc<[&'static str]>,
}

impl TrustModule {
    /// Creates the module.
    pub fn new(server: &PackageServer, http: HttpClient) -> Self {
        let registry = &server.registry;
        Self {
            registry: Arc::clone(registry),
            issuers: Arc::new(issuer::Issuers::new(http, registry.state.runtime.clone())),
            types: server
                .formats
                .iter()
                .map(|it| it.name())
                .chain(["container"])
                .collect(),
        }
    }
}

impl Module for TrustModule {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .layer(extension(Arc::clone(&self.registry)))
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        endpoints::routes(self)
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![OwnedData {
            name: "trusted publishers",
            exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
            delete_foreign: None,
            delete: &["DELETE FROM trusted_publishers WHERE owner_id = $1"],
        }]
    }

    fn credential_revocations(&self) -> &'static [&'static str] {
        &["UPDATE trusted_publishers SET creator_id = 0 WHERE creator_id = $1"]
    }
}
