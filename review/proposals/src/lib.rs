//! Runs whose job returns a patch, which the server proposes as a pull request.
//!
//! The server writes their workflows. They are untrusted, so their token only reads, and they get only secrets whose
//! names have the prefix of their kind. A run's event holds its order, which says what may be proposed, and where.

mod agent;
mod branch;
mod config;
mod dependabot;
mod job_api;
mod order;
mod pull;
#[cfg(test)]
mod script_tests;
mod updates;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use ci_engine::Engine;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_jobs::{Registry, Schedule};
use review_findings::Findings;
use review_reviews::Reviews;
use tracker_core::Change;

type Result<T, E = frontend_core::api::ApiError> = std::result::Result<T, E>;

/// The module of version updates and agents. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Proposals {
    engine: Engine,
    reviews: Reviews,
    findings: Findings,
}

impl Proposals {
    /// Creates the module.
    pub fn new(engine: &Engine, reviews: &Reviews, findings: &Findings) -> Self {
        Self {
            engine: engine.clone(),
            reviews: reviews.clone(),
            findings: findings.clone(),
        }
    }
}

impl Module for Proposals {
    /// It has no tables, but must wait for those of runs.
    fn schema(&self) -> Option<platform_db::Schema> {
        self.engine.schema()
    }

    fn api_routes(&self) -> ApiRouter {
        updates::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        job_api::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe("proposals", self.clone(), Self::issue_changed)
            .when(|it| {
                matches!(
                    it.change,
                    Change::Assigned { .. } | Change::Commented | Change::ReviewSubmitted { .. }
                )
            })
            .only_if(Self::may_ask_agent);
        registry
            .subscribe("proposals", self.clone(), Self::findings_changed)
            .when(|it| !it.is_of_pull());
        registry.register(self.clone(), Self::check_updates);
        registry.register(self.clone(), Self::sweep_page);
        registry.schedule(
            Schedule::every(Duration::from_secs(3600)),
            self.clone(),
            Self::sweep,
        );
    }
}
