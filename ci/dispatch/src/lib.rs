//! The server's side of the runner protocol: registers runners, gives them jobs, and takes their reports.

pub mod limits;
pub mod runners;

mod claim;
mod connect;
mod gitea;
mod queue;
mod reports;
mod routes;
mod waiting;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::middleware::from_fn_with_state;
use ci_engine::Engine;
use ci_logs::Logs;
use domain::accounts::OwnedData;
use domain::automations::Source;
use domain::repositories::PurgeStep;
use frontend_core::request::{Area, observe};
use frontend_core::{AppState, Module};
use platform_db::{DbError, Schema, sql};
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::runners::Runners;
use crate::waiting::Waiting;

/// The name and the description of each gauge.
const GAUGES: [(&str, &str); 4] = [
    ("ci_jobs_queued", "CI jobs that wait for a runner"),
    ("ci_jobs_running", "CI jobs that a runner has"),
    ("ci_runners_online", "Runners that are in contact"),
    (
        "ci_runners_busy",
        "Runners that are in contact and have a job",
    ),
];

/// The module that serves runners. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Dispatch {
    /// The registered runners.
    pub runners: Runners,
    engine: Engine,
    logs: Logs,
    waiting: Arc<Waiting>,
    gauges: [Gauge; 4],
}

impl Dispatch {
    /// Creates the module.
    pub fn new(engine: &Engine, logs: &Logs) -> Self {
        engine.set_runner_directory(Runners::new(engine));
        Self {
            runners: Runners::new(engine),
            engine: engine.clone(),
            logs: logs.clone(),
            waiting: Waiting::new(engine.clone()),
            gauges: Default::default(),
        }
    }

    /// Answers the held requests and holds no more. Call it when the frontend begins to shut down.
    pub fn close(&self) {
        self.waiting.close();
    }

    async fn update_gauges(&self) -> Result<(), DbError> {
        let jobs = "SELECT count(CASE WHEN status = 'queued' THEN 1 END), count(runner_id) \
                    FROM ci_jobs WHERE status IN ('queued', 'in_progress')";
        let (queued, running): (i64, i64) = self.engine.db.fetch_one(sql!(jobs)).await?;
        let (online, busy) = self.runners.count_online().await?;
        for (gauge, value) in self.gauges.iter().zip([queued, running, online, busy]) {
            gauge.set(value);
        }
        Ok(())
    }
}

#[async_trait]
impl Module for Dispatch {
    fn schema(&self) -> Option<Schema> {
        Some(runners::SCHEMA)
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        let area = (Arc::clone(&self.engine.state), Area("runner"));
        routes::routes()
            .with_state(Arc::new(self.clone()))
            .layer(from_fn_with_state(area, observe))
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        runners::register_jobs(&self.runners, registry);
        registry.subscribe("runners", self.engine.db.clone(), runners::revoke_published);
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.runners.clone())]
    }

    fn automations(&self) -> Vec<Source> {
        runners::AUTOMATIONS.into()
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![runners::OWNED_DATA]
    }

    fn register_metrics(&self, registry: &mut Registry) {
        for ((name, help), gauge) in GAUGES.into_iter().zip(&self.gauges) {
            registry.register(name, help, gauge.clone());
        }
        let help = "Requests of runners that this frontend holds";
        registry.register("ci_runners_waiting", help, self.waiting.held.clone());
        let help = "Jobs that this frontend has offered to runners";
        registry.register("ci_job_offers", help, self.waiting.offers.clone());
    }

    async fn flush(&self) {
        if let Err(error) = self.runners.flush().await {
            tracing::warn!(%error, "cannot store the last contacts of runners");
        }
        if let Err(error) = self.update_gauges().await {
            tracing::debug!(%error, "cannot count CI jobs and runners");
        }
    }
}
