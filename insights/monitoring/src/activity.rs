//! Gauges that indexed queries refresh every minute.

use std::time::Duration;

use platform_db::{Db, DbError, ReadPoint, SqlBuilder, sql};
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use runtime::Timestamp;

use crate::Gauges;

const INTERVAL: Duration = Duration::from_secs(60);

/// The time after which a database that has not responded counts as down.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// The age up to which an audit event counts as recent.
const AUDIT_WINDOW: Duration = Duration::from_secs(15 * 60);

/// The audit events that are exported.
const AUDIT_ACTIONS: [&str; 9] = [
    "audit.export",
    "package.delete",
    "password.reset",
    "push_protection.bypass",
    "repository.change_visibility",
    "repository.delete",
    "token.create",
    "two_factor.disable",
    "user.create",
];

/// The reachability of the database, the age of the CI queue, and recent audit events.
#[derive(Debug)]
pub struct Activity {
    db: Db,
    database_up: Gauge,
    queue_age: Gauge,
    audit_events: Gauges,
}

impl Activity {
    /// Registers the gauges.
    pub fn new(db: &Db, registry: &mut Registry) -> Self {
        let (database_up, queue_age, audit_events) = <(Gauge, Gauge, Gauges)>::default();
        // The frontend has just opened the database.
        database_up.set(1);
        let help = "1 if the database responded to the last probe";
        registry.register("devflow_database_up", help, database_up.clone());
        let help = "Time that the oldest queued CI job has waited for a runner";
        registry.register("ci_queue_oldest_seconds", help, queue_age.clone());
        let help = "Audit events of the last 15 minutes, by action";
        registry.register("devflow_audit_recent_events", help, audit_events.clone());
        Self {
            db: db.clone(),
            database_up,
            queue_age,
            audit_events,
        }
    }

    /// Refreshes the gauges until the future is dropped.
    #[boxed::future]
    pub async fn run(self) {
        loop {
            if let Err(error) = self.refresh().await {
                tracing::debug!(%error, "cannot refresh the activity gauges");
            }
            self.db.runtime().clock.sleep(INTERVAL).await;
        }
    }

    /// Refreshes the gauges once. While the database is down, the others keep their values.
    #[boxed::future]
    pub async fn refresh(&self) -> Result<(), DbError> {
        let is_up = tokio::select! {
            result = self.db.query_at(ReadPoint::Linearizable, "SELECT 1", []) => result.is_ok(),
            () = self.db.runtime().clock.sleep(PROBE_TIMEOUT) => false,
        };
        self.database_up.set(is_up.into());
        if is_up {
            let db = self.db.at(ReadPoint::Stale);
            self.count_audit_events(&db).await?;
            self.measure_queue(&db).await?;
        }
        Ok(())
    }

    async fn count_audit_events(&self, db: &Db) -> Result<(), DbError> {
        let since = db.now().seconds().saturating_sub(AUDIT_WINDOW.as_secs());
        let query = SqlBuilder::new(sql!("SELECT action, count(*) FROM audit_events"))
            .push_in("WHERE action", AUDIT_ACTIONS)
            .push(sql!(
                "AND created >= $1 GROUP BY action",
                Timestamp(since * 1000)
            ))
            .build();
        let counts: Vec<(String, i64)> = db.fetch_all(query).await?;
        for action in AUDIT_ACTIONS {
            let count = counts.iter().find(|(name, _)| name == action);
            let gauge = self.audit_events.get_or_create(&[("action", action)]);
            gauge.set(count.map_or(0, |(_, count)| *count));
        }
        Ok(())
    }

    async fn measure_queue(&self, db: &Db) -> Result<(), DbError> {
        let now = db.now();
        let oldest = "SELECT coalesce(min(since), $1) FROM ci_jobs WHERE status = 'queued'";
        let oldest: Timestamp = db.fetch_one(sql!(oldest, now)).await?;
        self.queue_age
            .set(now.since(oldest).as_secs().cast_signed());
        Ok(())
    }
}
