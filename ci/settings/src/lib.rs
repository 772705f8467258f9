//! REST routes and pages for the settings of CI: secrets, variables, environments, runners and policy.
//!
//! Most use cases are those of `ci-management`. Each handler is mounted once for each kind of
//! scope, and reaches its data through a `Context`, which checks the permission.

mod api;
mod context;
mod interrupted;
mod job_api;
mod limits;
mod pages;
mod policy;
mod rules;

use std::sync::Arc;

use axum::Router;
use ci_engine::Engine;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationEntry};
use platform_jobs::Registry;

/// The module of CI settings. It needs the modules of the engine, `ci-dispatch` and `ci-actions`. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Settings {
    engine: Engine,
}

impl Settings {
    /// Creates the module.
    pub fn new(engine: &Engine) -> Self {
        Self {
            engine: engine.clone(),
        }
    }
}

impl Module for Settings {
    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        pages::navigation()
    }

    fn register_jobs(&self, registry: &mut Registry) {
        ci_management::register_jobs(&self.engine, registry);
        registry.subscribe("ci.interrupted", self.engine.clone(), interrupted::rerun);
    }
}
