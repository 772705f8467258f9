//! Organisations, teams, collaborators and the transfer of repositories, over REST and as web pages.
//!
//! The model and its tables are in `domain`, because git needs them on every request.

mod api;
mod automations;
mod caller;
mod handover;
mod new_repository;
mod pages;
mod rules;
mod transfer;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, Asset, Module, NavigationEntry};

pub use caller::Caller;
pub use new_repository::team_for_new_repository;
pub use transfer::{Started, start as start_transfer};

/// The routes and pages of organisations and of access to repositories.
#[derive(Debug)]
pub struct OrgsModule;

impl OrgsModule {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for OrgsModule {
    fn api_routes(&self) -> ApiRouter {
        api::routes().merge(automations::api::routes())
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().merge(automations::pages::routes())
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let mut entries = pages::navigation();
        entries.extend(pages::property_navigation());
        entries.extend(automations::pages::navigation());
        entries
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(pages::STYLE)]
    }
}
