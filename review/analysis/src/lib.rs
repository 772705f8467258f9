//! The automated review of pull requests.
//!
//! Three jobs work on a pull request. `analyze` reads the base branch's settings and records the source
//! `analysis`; `model` records the source `model`; `publish` turns the findings of all sources into a commit
//! status and comments. Each job has its own columns in the pull request's row, and notes there which
//! state of the pull request it finished, so the order of events does not matter. A fourth job, `respond`,
//! answers comments.

mod analyze;
mod api;
mod base_settings;
mod comments;
mod content_purge;
mod coverage;
mod evaluate;
mod files;
mod inert;
mod libraries;
mod limits;
mod markdown;
mod model;
mod publish;
mod review;
mod settings;
mod store;
mod unchecked;

use std::sync::Arc;
use std::time::Duration;

use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_db::{Db, Schema};
use platform_jobs::{Lane, Registry, Schedule};
use review_findings::Findings;
use review_model::Model;
use review_reviews::Reviews;
use review_suggestions::Suggestions;

pub use analyze::ReviewRequest;
pub use comments::BOT_ACCOUNT;
pub use evaluate::{Case, CaseResult, Evaluation, EvaluationError, Score};
pub use review::{Part, Review, ReviewFinding, Status};
pub use settings::ConfigError;
pub use unchecked::UncheckedFile;

/// The review of pull requests, and its module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Analyzer {
    /// The source of suggested reviewers and related items.
    pub suggestions: Suggestions,
    /// How many reviews may wait for the model at once.
    pub model_concurrency: usize,
    /// The source of failed jobs and their logs.
    pub ci: Option<(ci_engine::Engine, ci_logs::Logs)>,
    db: Db,
    findings: Findings,
    reviews: Reviews,
    /// The model, which the site's settings can replace.
    pub model: domain::Live<Option<Model>>,
}

impl Analyzer {
    /// Creates the module. Without a model, only the analysis runs.
    pub fn new(
        findings: &Findings,
        reviews: &Reviews,
        suggestions: &Suggestions,
        model: Option<Model>,
    ) -> Self {
        Self {
            suggestions: suggestions.clone(),
            model_concurrency: model.as_ref().map_or(1, Model::concurrency),
            ci: None,
            db: findings.db.clone(),
            findings: findings.clone(),
            reviews: reviews.clone(),
            model: domain::Live::new(model),
        }
    }

    fn state(&self) -> &AppState {
        &self.findings.state
    }
}

impl Module for Analyzer {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::analyze);
        registry.register(self.clone(), Self::run_model);
        registry.register(self.clone(), Self::publish);
        registry.register(self.clone(), Self::respond);
        let model_lane = Lane::Own(self.model_concurrency);
        registry.set_lane::<analyze::Analyze>(Lane::Own(limits::CONCURRENT_ANALYSES));
        registry.set_lane::<analyze::RunModel>(model_lane);
        registry.set_lane::<model::Respond>(model_lane);
        registry.register(self.clone(), Self::explain_failure);
        registry.set_lane::<model::ExplainFailure>(model_lane);
        registry.subscribe("analysis", self.clone(), Self::run_changed);
        registry
            .subscribe("analysis", self.clone(), Self::issue_changed)
            .when(|it| it.is_pull)
            .only_if(Self::may_react);
        registry.subscribe("analysis", self.clone(), Self::merge_base_moved);
        registry
            .subscribe("analysis", self.clone(), Self::findings_changed)
            .when(review_findings::FindingsChanged::is_of_pull);
        registry
            .subscribe(
                "analysis_cleanup",
                self.db.clone(),
                content_purge::delete_of_pull,
            )
            .when(|it| it.deleted_pull().is_some());
        let daily = Schedule::every(Duration::from_secs(24 * 3600));
        registry.schedule(daily, self.clone(), Self::expire_coverage);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![
            rows_step(&self.state().forge, content_purge::COPIES),
            self.reviews.pulls.rows_step(content_purge::OF_PULLS),
        ]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }
}
