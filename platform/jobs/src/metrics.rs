use std::time::Duration;

use platform_db::{Db, DbError, ReadPoint, sql};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

type Labels<const N: usize> = [(&'static str, String); N];

#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    runs: Family<Labels<2>, Counter>,
    durations: Family<Labels<1>, Histogram, fn() -> Histogram>,
    depth: Family<Labels<2>, Gauge>,
    backlog: Gauge,
    backlog_limit: Gauge,
    pub(crate) routed: Counter,
    pub(crate) relayed: Counter,
    pub(crate) missed: Counter,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            runs: Family::default(),
            durations: Family::new_with_constructor(|| {
                Histogram::new(exponential_buckets(0.005, 4.0, 10))
            }),
            depth: Family::default(),
            backlog: Gauge::default(),
            backlog_limit: Gauge::default(),
            routed: Counter::default(),
            relayed: Counter::default(),
            missed: Counter::default(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("jobs");
        let all = self.clone();
        registry.register("runs", "Job attempts by outcome", all.runs);
        registry.register("run_seconds", "Duration of job attempts", all.durations);
        registry.register("depth", "Jobs in the whole cluster by state", all.depth);
        registry.register(
            "backlog",
            "Due jobs and undelivered events that count towards the limit",
            all.backlog,
        );
        registry.register(
            "backlog_limit",
            "The backlog at which changes are held back; 0 for no limit",
            all.backlog_limit,
        );
        registry.register("events_routed", "Events routed", all.routed);
        registry.register("feed_relayed", "Push feed entries relayed", all.relayed);
        registry.register(
            "feed_missed",
            "Push feed entries dropped before they were relayed",
            all.missed,
        );
    }

    pub(crate) fn set_backlog(&self, count: u64) {
        self.backlog.set(count.try_into().unwrap_or(i64::MAX));
    }

    pub(crate) fn set_backlog_limit(&self, limit: u64) {
        self.backlog_limit.set(limit.try_into().unwrap_or(i64::MAX));
    }

    pub(crate) fn record_run(&self, job: &str, outcome: &str, duration: Duration) {
        let job = ("job", job.to_owned());
        let labels = [job.clone(), ("outcome", outcome.to_owned())];
        self.runs.get_or_create(&labels).inc();
        let histogram = self.durations.get_or_create(&[job]);
        histogram.observe(duration.as_secs_f64());
    }

    /// Counts the queue. A queued job whose time has not come is reported as `scheduled`.
    pub(crate) async fn refresh_depth(&self, db: &Db) -> Result<(), DbError> {
        let count = sql!(
            "SELECT name, CASE WHEN state = 'queued' AND run_at > $1 THEN 'scheduled' ELSE state END, \
             count(*) FROM jobs GROUP BY 1, 2",
            db.now()
        );
        let counts: Vec<(String, String, i64)> = db.at(ReadPoint::Stale).fetch_all(count).await?;
        self.depth.clear();
        for (job, state, count) in counts {
            let labels = [("job", job), ("state", state)];
            self.depth.get_or_create(&labels).set(count);
        }
        Ok(())
    }
}
