//! The engine as a module of a frontend.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::{AppState, Module};
use platform_db::{Batch, Db, DbError, Schema};
use platform_jobs::{Registry, Schedule};

use crate::statuses::Metrics;
use crate::{
    Config, DeploymentGate, RequiredChecks, RunnerDirectory, StorageMeter, UpstreamFiles,
    ValueSource, advance, cleanup, concurrency,
};

/// The runs of all repositories. Cheap to clone.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct Engine {
    /// The frontend's services.
    pub state: Arc<AppState>,
    /// The metadata database.
    pub db: Db,
    /// The `[ci]` settings.
    pub config: Arc<Config>,
    pub(crate) stand_ins: Arc<OnceLock<Box<dyn crate::StandIns>>>,
    pub(crate) upstream: Arc<OnceLock<Box<dyn UpstreamFiles>>>,
    pub(crate) value_source: Arc<OnceLock<Box<dyn ValueSource>>>,
    pub(crate) gate: Arc<OnceLock<Box<dyn DeploymentGate>>>,
    pub(crate) runners: Arc<OnceLock<Box<dyn RunnerDirectory>>>,
    pub(crate) required_checks: Arc<OnceLock<Box<dyn RequiredChecks>>>,
    pub(crate) storage: Arc<OnceLock<Box<dyn StorageMeter>>>,
    pub(crate) metrics: Metrics,
}

impl Engine {
    /// Creates the engine.
    pub fn new(state: &Arc<AppState>, config: Config) -> Self {
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            config: Arc::new(config),
            stand_ins: Arc::default(),
            upstream: Arc::default(),
            value_source: Arc::default(),
            gate: Arc::default(),
            runners: Arc::default(),
            required_checks: Arc::default(),
            storage: Arc::default(),
            metrics: Metrics::new(),
        }
    }

    /// Commits a batch. Returns `false` if a guard failed, which means that its rows have changed.
    pub(crate) async fn try_execute(&self, batch: Batch) -> Result<bool, DbError> {
        match self.db.execute(batch).await {
            Ok(_) => Ok(true),
            Err(error) if error.failed_guard().is_some() => Ok(false),
            Err(error) => Err(error),
        }
    }
}

impl Module for Engine {
    fn schema(&self) -> Option<Schema> {
        Some(crate::schema::SCHEMA)
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.urgent(|registry| {
            registry.register(self.clone(), advance::advance);
            registry.register(self.clone(), concurrency::arbitrate);
        });
        let sweeps = Schedule::every(Duration::from_secs(6 * 60 * 60));
        registry.schedule(sweeps, self.clone(), cleanup::sweep);
        let checks = Schedule::every(crate::limits::QUEUE_CHECK_INTERVAL);
        registry.schedule(checks, self.clone(), crate::queue_check::check);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.state.forge, crate::content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::PurgeRuns(self.db.clone()))]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![cleanup::OWNED_DATA]
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        self.metrics.register(registry);
    }
}
