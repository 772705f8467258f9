//! The integration with DevFlow Hub, Runtime and Analytics, and the routes of rollouts in the registry.
//!
//! Event subscribers turn changes into deliveries, which wait in one ordered queue per repository and
//! service until the service accepts them. The services call back through REST, with the token of an
//! account that the settings name. `docs/platform.md` has the contracts.

mod analytics;
mod api;
mod client;
mod config;
mod content_purge;
mod deploy;
mod error;
mod hub;
mod limits;
mod module;
mod outbox;
mod rollouts;

use std::sync::Arc;

use chunking::BlobId;
use ci_engine::Engine;
use domain::{DbError, Repository, RepositoryKey};
use frontend_core::AppState;
use platform_db::{Batch, Db};
use platform_outbound::HttpClient;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use reporting_insights::InsightsModule;
use review_findings::Findings;
use review_reviews::Reviews;
use serde_json::{Value, json};

use crate::client::Services;
pub use crate::config::{Config, ServiceConfig};
pub use crate::rollouts::RolloutsModule;

/// The module of Hub, Runtime and Analytics. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Platform {
    state: Arc<AppState>,
    db: Db,
    services: Arc<Services>,
    engine: Engine,
    reviews: Reviews,
    findings: Findings,
    insights: InsightsModule,
    attempts: Family<[(&'static str, &'static str); 2], Counter>,
}

impl Platform {
    /// Creates the module, and lets Runtime's values reach the engine's jobs. The error names the
    /// setting that is wrong.
    pub fn new(
        config: &Config,
        http: HttpClient,
        engine: &Engine,
        reviews: &Reviews,
        findings: &Findings,
        insights: &InsightsModule,
    ) -> Result<Self, String> {
        let services = Services::new(config, http)?;
        if services.is_on(client::Service::Runtime) {
            engine.set_value_source(deploy::values::RuntimeValues);
        }
        Ok(Self {
            state: Arc::clone(&engine.state),
            db: engine.db.clone(),
            services: Arc::new(services),
            engine: engine.clone(),
            reviews: reviews.clone(),
            findings: findings.clone(),
            insights: insights.clone(),
            attempts: Family::default(),
        })
    }

    async fn repository(&self, key: RepositoryKey) -> Result<Option<Repository>, DbError> {
        self.state.forge.repositories.by_key(key).await
    }

    /// Returns the absolute address of a path that starts with a slash.
    fn url(&self, path: &str) -> String {
        format!("{}{path}", self.state.base_url().as_str())
    }

    /// Returns the field `repository` of a delivery.
    fn describe(&self, repository: &Repository) -> Value {
        let name = repository.full_name();
        json!({
            "id": repository.key,
            "full_name": name,
            "private": !repository.is_public(),
            "url": self.url(&format!("/{name}")),
        })
    }

    /// Commits a batch. Returns `false` if a guard failed.
    async fn try_execute(&self, batch: Batch) -> Result<bool, DbError> {
        match self.db.execute(batch).await {
            Ok(_) => Ok(true),
            Err(error) if error.failed_guard().is_some() => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// Returns a row id that depends only on `key`, and that JavaScript reads exactly.
fn derive_id(key: &str) -> i64 {
    let hash = BlobId::of(key.as_bytes());
    let bytes = hash.as_bytes().iter().take(7);
    (bytes.fold(0, |id, byte| (id << 8) | i64::from(*byte)) >> 3).max(1)
}

/// Returns the start of a text.
fn shorten(text: &str, chars: usize) -> String {
    text.chars().take(chars).collect()
}
