//! Pages, REST routes and reports of security findings.
//!
//! The tables belong to `review-findings`. Most handlers are mounted for both a repository and an owner,
//! and reach their data through the extractors of `context`, which check the permission.

mod api;
mod context;
mod entry;
mod pages;
mod report;
mod settings;
mod summary;
mod unchecked;
mod update;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use platform_db::Schema;
use review_dependencies::Updates;
use review_findings::Findings;
use review_pulls::Pulls;

/// The "Security" tabs of repositories and owners, their settings and their REST routes.
#[derive(Clone, Debug)]
pub struct DashboardModule {
    findings: Findings,
    pulls: Pulls,
    updates: Option<Updates>,
}

impl DashboardModule {
    /// Creates the module.
    pub fn new(findings: &Findings, pulls: &Pulls) -> Self {
        let (findings, pulls) = (findings.clone(), pulls.clone());
        Self {
            findings,
            pulls,
            updates: None,
        }
    }

    /// Offers update pull requests on the findings of dependencies.
    #[must_use]
    pub fn with_updates(mut self, updates: &Updates) -> Self {
        self.updates = Some(updates.clone());
        self
    }
}

impl Module for DashboardModule {
    fn schema(&self) -> Option<Schema> {
        Some(review_findings::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("../assets/dashboard.css"))]
    }
}
