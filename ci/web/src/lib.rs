//! The REST routes and pages of runs, jobs and logs, and the badges of workflows.

mod api;
mod context;
mod limits;
mod pages;
mod query;
mod state;

use std::fmt;
use std::sync::Arc;

use axum::Router;
use ci_artifacts::Artifacts;
use ci_engine::Engine;
use ci_logs::Logs;
use domain::{Repository, Unit};
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use runtime::BoxFuture;
use tokio::sync::Semaphore;

type Refresh = dyn Fn(Repository) -> BoxFuture<'static, Vec<String>> + Send + Sync;

/// The module that shows runs. Cheap to clone.
#[derive(Clone)]
pub struct RunsModule {
    engine: Engine,
    logs: Logs,
    artifacts: Artifacts,
    /// A permit for each request that waits for more rows of a log.
    waiters: Arc<Semaphore>,
    refresh_workflows: Option<Arc<Refresh>>,
}

impl RunsModule {
    /// Creates the module.
    pub fn new(engine: &Engine, logs: &Logs, artifacts: &Artifacts) -> Self {
        Self {
            engine: engine.clone(),
            logs: logs.clone(),
            artifacts: artifacts.clone(),
            waiters: Arc::new(Semaphore::new(limits::LOG_WAITERS)),
            refresh_workflows: None,
        }
    }

    /// Sets the function that brings a repository's workflows up to date before they are listed, and
    /// returns warnings about them.
    #[must_use]
    pub fn with_workflow_refresh<F>(
        mut self,
        refresh: impl Fn(Repository) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Vec<String>> + Send + 'static,
    {
        self.refresh_workflows = Some(Arc::new(move |repository| Box::pin(refresh(repository))));
        self
    }
}

impl fmt::Debug for RunsModule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("RunsModule").finish_non_exhaustive()
    }
}

impl Module for RunsModule {
    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Repository, "Actions", "/actions");
        vec![tab.icon(icons::LuCirclePlay).order(35).unit(Unit::Actions)]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(include_str!("../assets/runs.css")),
            Asset::script("runs.js", include_str!("../assets/runs.js")),
        ]
    }
}
