//! REST routes and pages for the settings of CI: secrets, variables, environments, runners and policy.
//!
//! The tables belong to `ci-engine` and `ci-dispatch`. Each handler is mounted once for each kind of
//! scope, and reaches its data through a `Context`, which checks the permission.

mod api;
mod context;
mod environments;
mod interrupted;
mod limits;
mod pages;
mod policy;
mod reviewers;
mod runners;
mod variables;

use std::sync::Arc;

use axum::{Extension, Router};
use ci_dispatch::runners::Runners;
use ci_engine::Engine;
use frontend_core::{AppState, Module, NavigationEntry};
use platform_jobs::Registry;
use utoipa_axum::router::OpenApiRouter;

/// The module of CI settings. It needs the modules of the engine, `ci-dispatch` and `ci-actions`. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Settings {
    engine: Engine,
    runners: Runners,
}

impl Settings {
    /// Creates the module.
    pub fn new(engine: &Engine) -> Self {
        Self {
            engine: engine.clone(),
            runners: Runners::new(engine),
        }
    }
}

impl Module for Settings {
    fn api_routes(&self) -> OpenApiRouter<Arc<AppState>> {
        api::routes().layer(Extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(Extension(self.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.engine.clone(), environments::wake_runs);
        registry.subscribe("ci.interrupted", self.engine.clone(), interrupted::rerun);
    }
}
