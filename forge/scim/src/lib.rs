//! SCIM 2.0 (RFC 7643 and RFC 7644): identity providers create, change and deactivate accounts.
//!
//! A resource is stored as its provider sent it. A user is linked to an account, and both change in one
//! batch. Groups give rights only through the provider's single sign-on settings. Nothing here deletes
//! an account or its content.

mod endpoint;
mod error;
mod groups;
mod limits;
mod protocol;
mod resource;
mod rights;
mod schema;
mod search;
mod sign_in;
mod tokens;
mod users;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_sso::SsoModule;
use frontend_ui::icons;
use platform_db::{Db, Schema};
use platform_jobs::Registry;

/// The SCIM module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ScimModule {
    state: Arc<AppState>,
    db: Db,
    sso: SsoModule,
}

impl ScimModule {
    /// Creates the module, and lets sign-ins find its users and groups.
    pub fn new(state: &Arc<AppState>, sso: &SsoModule) -> Self {
        let db = state.forge.db.clone();
        sso.set_provisioning(Arc::new(sign_in::Provisioned(db.clone())));
        Self {
            state: Arc::clone(state),
            db,
            sso: sso.clone(),
        }
    }
}

impl Module for ScimModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        tokens::api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        tokens::page::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        endpoint::routes(self)
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), rights::run);
        registry.subscribe("scim", self.db.clone(), tokens::revoke_published);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![schema::OWNED_DATA]
    }

    fn credential_revocations(&self) -> &'static [&'static str] {
        &[schema::DELETE_TOKENS]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = NavigationEntry::new(
            NavigationArea::Administration,
            "Provisioning",
            tokens::page::PATH,
        );
        vec![entry.icon(icons::LuRefreshCw)]
    }
}
