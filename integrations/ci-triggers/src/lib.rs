//! Starts the workflows that events, schedules and users ask for.
//!
//! Each event names a commit whose workflow files are read and matched against it. Deliveries repeat,
//! so every run gets an occurrence that depends only on its event. An index of the default branch
//! keeps the schedules, and spares most events the reading of a repository's packs.

mod api;
mod automation;
mod checks;
mod diff;
mod dispatch;
mod error;
mod events;
mod guard;
mod hint;
mod ignored;
mod index;
mod limits;
mod pages;
mod required;
mod schedule;
mod source;
mod start;
mod unsupported;
mod workflows;

use std::sync::Arc;

use axum::Router;
use ci_engine::Engine;
use domain::Repository;
use domain::automations::Source;
use domain::repositories::PurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use git_store::PushCheck;
use platform_db::{Db, Schema};
use platform_jobs::Registry;
use review_protection::Protection;
use review_reviews::Reviews;

pub use crate::error::Error;
use crate::guard::WorkflowGuard;
use crate::hint::PushHint;
pub use crate::limits::DISPATCH_BODY_BYTES;

/// The module that starts runs. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Triggers {
    engine: Engine,
    state: Arc<AppState>,
    db: Db,
    reviews: Reviews,
    protection: Option<Protection>,
    hint: Arc<PushHint>,
}

impl Triggers {
    /// Creates the module.
    pub fn new(engine: &Engine, reviews: &Reviews) -> Self {
        Self {
            engine: engine.clone(),
            state: Arc::clone(&engine.state),
            db: engine.db.clone(),
            reviews: reviews.clone(),
            protection: None,
            hint: Arc::default(),
        }
    }

    /// Makes it start the workflows that rules require.
    #[must_use]
    pub fn with_rules(mut self, protection: &Protection) -> Self {
        self.protection = Some(protection.clone());
        self
    }

    /// Updates `ci_workflows` from the default branch before a page lists it. An error is only logged,
    /// because the stored rows can still be shown. Returns the warnings about their triggers and places.
    #[boxed::future]
    pub async fn refresh_workflows(self, repository: Repository) -> Vec<String> {
        match self.warnings(&repository).await {
            Ok(warnings) => warnings,
            Err(error) => {
                tracing::warn!(%error, repo = %repository.key, "cannot update the list of workflows");
                Vec::new()
            }
        }
    }
}

impl Module for Triggers {
    fn schema(&self) -> Option<Schema> {
        Some(index::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        let guard = WorkflowGuard(Arc::downgrade(&self.state));
        vec![Arc::new(guard), self.hint.clone()]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        if self.engine.config.enabled {
            self.hint.relay.get_or_init(|| registry.relay_hint());
        }
        registry.urgent(|registry| {
            events::register(self, registry);
            registry.register(self.clone(), schedule::run);
        });
    }

    fn automations(&self) -> Vec<Source> {
        vec![automation::SCHEDULES]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(index::Purge(self.db.clone()))]
    }
}
