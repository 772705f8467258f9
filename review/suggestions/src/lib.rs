//! Suggested reviewers, and the pull requests and issues related to a pull request.

mod api;
mod history;
pub mod ranking;
mod related;
mod reviewers;

use frontend_core::Module;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};
use platform_db::Schema;
use review_pulls::Pulls;

pub use related::Related;
pub use reviewers::SuggestedReviewer;

/// The service and its module, which serves `…/suggested-reviewers`. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Suggestions {
    pulls: Pulls,
}

impl Suggestions {
    /// Creates the service.
    pub fn new(pulls: &Pulls) -> Self {
        Self {
            pulls: pulls.clone(),
        }
    }
}

impl Module for Suggestions {
    /// It has no tables, but must wait for those of pull requests.
    fn schema(&self) -> Option<Schema> {
        self.pulls.schema()
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(routes!(api::suggested_reviewers))
            .layer(extension(self.clone()))
    }
}
