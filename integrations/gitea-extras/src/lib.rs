//! Routes of Gitea's API that combine several modules, or that only its clients need.
//!
//! The module has no tables. Gitea's other routes are served by the features that they belong to.

mod branches;
mod contents;
mod editorconfig;
mod limits;
mod notes;
mod organization;
mod token;

use std::sync::Arc;

use frontend_core::Module;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};
use platform_db::Schema;
use platform_jobs::Registry;
use review_protection::Protection;
use review_pulls::Pulls;

/// The module of these routes.
#[derive(Clone, Debug)]
pub struct GiteaModule {
    pulls: Pulls,
    protection: Protection,
}

impl GiteaModule {
    /// Creates the module.
    pub fn new(pulls: &Pulls, protection: &Protection) -> Self {
        let (pulls, protection) = (pulls.clone(), protection.clone());
        Self { pulls, protection }
    }
}

impl Module for GiteaModule {
    /// Renaming a branch needs the tables of pull requests, so the routes wait for them.
    fn schema(&self) -> Option<Schema> {
        self.pulls.schema()
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(routes!(branches::update, branches::rename))
            .routes(routes!(contents::root))
            .routes(routes!(contents::get))
            .routes(routes!(contents::get_files, contents::post_files))
            .routes(routes!(editorconfig::get))
            .routes(routes!(notes::get))
            .routes(routes!(organization::delete_repositories))
            .routes(routes!(token::get, token::delete))
            .layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(
            Arc::clone(&self.protection.state),
            organization::delete_some,
        );
    }
}
