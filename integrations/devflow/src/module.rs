//! The tables, routes and jobs of the module.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::repositories::PurgeStep;
use domain::secrets::Secrets;
use domain::{Forge, Repository};
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_db::{Batch, Schema, sql};
use platform_jobs::{Job, Registry, Schedule};
use review_findings::purge_rows;
use serde::{Deserialize, Serialize};

use crate::client::Service;
use crate::deploy::{self, values};
use crate::error::{DONE, JobResult};
use crate::limits::{REJECTED_RETENTION, TICK_INTERVAL};
use crate::outbox::{self, Deliver};
use crate::{Platform, analytics, api, hub};

/// Times are milliseconds since the Unix epoch. A queue's `due` is NULL while it is empty. A delivery's
/// `rejected` is 0 or the time of its rejection. The ids of `devflow_repositories`, `devflow_tasks` and
/// `devflow_findings` are those of the repository, the issue and the finding.
const SCHEMA: Schema = Schema {
    module: "devflow",
    migrations: &[("platform", include_str!("schema.sql")), ("guards", GUARDS)],
};

/// `digest` stands for the title, body and state of a task's revision. An environment's values hold only
/// while the repository belongs to `owner_id`.
const GUARDS: &str = "
ALTER TABLE devflow_tasks ADD COLUMN digest BIGINT;
ALTER TABLE devflow_environments ADD COLUMN owner_id BIGINT NOT NULL DEFAULT 0
";

const TABLES: [&str; 8] = [
    "deployments",
    "devflow_deliveries",
    "devflow_environments",
    "devflow_findings",
    "devflow_queues",
    "devflow_repositories",
    "devflow_task_claims",
    "devflow_tasks",
];

/// Deletes what is outdated, wakes the queues of services that were off, and starts the metrics.
#[derive(Default, Serialize, Deserialize)]
struct Tick;

impl Job for Tick {
    const NAME: &'static str = "devflow.tick";
}

async fn tick(platform: Platform, _: Tick) -> JobResult {
    let (db, retention) = (&platform.db, REJECTED_RETENTION.as_secs() * 1000);
    let mut batch = Batch::from(sql!(
        "DELETE FROM devflow_deliveries WHERE id IN \
         (SELECT id FROM devflow_deliveries WHERE rejected > 0 AND rejected < $1 LIMIT 1000)",
        db.now().millis().saturating_sub(retention)
    ));
    batch.extend(values::delete_transferred());
    for service in platform.services.enabled() {
        Deliver { service }.enqueue(db, &mut batch)?;
    }
    if platform.services.is_on(Service::Analytics) {
        analytics::SendDays.enqueue(db, &mut batch)?;
    }
    db.execute(batch).await?;
    DONE
}

impl Module for Platform {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        api::actions::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), outbox::deliver);
        registry.register(self.clone(), deploy::report::report);
        if self.services.is_on(Service::Hub) {
            hub::register(self, registry);
        }
        if self.services.is_on(Service::Runtime) {
            deploy::events::register(self, registry);
        }
        if self.services.is_on(Service::Analytics) {
            registry.register(self.clone(), analytics::send_days);
            registry.register(self.clone(), analytics::send_day);
        }
        if !self.services.enabled().is_empty() {
            registry.schedule(Schedule::every(TICK_INTERVAL), self.clone(), tick);
        }
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.state.forge, crate::content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(Purge(self.state.forge.clone()))]
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        let help = "Attempts to deliver to Hub, Runtime and Analytics, by result";
        registry.register("platform_deliveries", help, self.attempts.clone());
    }
}

#[derive(Debug)]
struct Purge(Forge);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> JobResult {
        let ids = "SELECT id FROM devflow_environments WHERE repository_id = $1";
        let secrets = Secrets::delete_selected(values::SECRET_KIND, sql!(ids, repository.key));
        self.0.db.execute(secrets).await?;
        purge_rows(&self.0, &TABLES, repository).await
    }
}
