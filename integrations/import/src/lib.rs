//! Imports of repositories from a git address, Gitea, GitHub, GitLab and Bitbucket, and of
//! other package registries (see `registries`).
//!
//! An import is a row with a plan and a checkpoint, and a repository that stays hidden until the last
//! stage. One job per owner runs that owner's imports, one at a time. Every row that it writes has an id
//! derived from the source's, so repeating the work after a checkpoint changes nothing.
//!
//! An update runs the same stages again on the visible repository. Each run records what it wrote, so
//! that the next can tell a change at the source from one made here (`run/merge.rs`).
//!
//! The files in `run/` write the tables of the tracker, pull requests, reviews and releases
//! directly. Their use cases would check a viewer's permission, use the current time, publish events,
//! and take one batch per row.

mod api;
mod authors;
mod checkpoint;
mod config;
mod import;
mod job;
mod limits;
mod omissions;
mod pages;
mod plan;
mod publisher;
mod registries;
mod report;
mod retry;
mod run;
mod schema;
mod start;
mod update;
mod upload;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::RefsStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use git_client::GitClient;
use integrations_mirrors::MirrorsModule;
use integrations_sources::Service;
use platform_db::{Db, Schema};
use platform_jobs::Registry;
use platform_outbound::HttpClient;
use registry_protocol::PackageServer;
use review_reviews::Reviews;
use runtime::Runtime;

pub use crate::config::Config;
use crate::publisher::Publisher;
pub use integrations_sources::Application;

/// The import module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ImportModule {
    state: Arc<AppState>,
    db: Db,
    git: GitClient,
    reviews: Reviews,
    mirrors: MirrorsModule,
    publisher: Publisher,
    applications: Arc<[Application]>,
}

impl ImportModule {
    /// Creates the module. It needs those of the tracker, pull requests, reviews, releases and packages too.
    pub fn new(
        reviews: &Reviews,
        mirrors: &MirrorsModule,
        packages: &Arc<PackageServer>,
        http: HttpClient,
    ) -> Self {
        let state = &reviews.pulls.tracker.state;
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            git: GitClient {
                store: Arc::clone(&state.git),
                forge: state.forge.clone(),
                http,
                max_lfs_object_bytes: state.config.lfs_max_object_bytes,
            },
            reviews: reviews.clone(),
            mirrors: mirrors.clone(),
            publisher: Publisher::new(packages),
            applications: Arc::default(),
        }
    }

    /// Lets the wizard sign in at sources with these OAuth applications.
    #[must_use]
    pub fn with_applications(mut self, applications: Vec<Application>) -> Self {
        self.applications = applications.into();
        self
    }

    fn application(&self, service: Service) -> Option<&Application> {
        self.applications.iter().find(|it| it.service == service)
    }

    fn outbound(&self) -> (HttpClient, Runtime) {
        (self.git.http.clone(), self.state.runtime.clone())
    }
}

impl Module for ImportModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        let registry = Arc::clone(self.publisher.registry());
        api::routes()
            .merge(registries::api::routes().layer(extension(registry)))
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .merge(registries::pages::routes())
            .layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), job::run_imports);
        registry.register(self.clone(), job::run_updates);
        registry.register(self.clone(), registries::job::run);
        registry.register(self.db.clone(), authors::reassign);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(RefsStep {
            state: Arc::clone(&self.state),
            kind: "imported_ref",
            label: "Refs that an import keeps",
            prefixes: &["refs/import/"],
        })]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        let (db, publisher) = (self.db.clone(), self.publisher.clone());
        vec![Arc::new(schema::Purge { db, publisher })]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![schema::OWNED_DATA, registries::schema::OWNED_DATA]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/import.css"))]
    }
}
