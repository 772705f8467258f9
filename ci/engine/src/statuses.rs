//! Reports jobs as commit statuses and in metrics.

use domain::Repository;
use domain::statuses::{NewStatus, SetStatusError, StatusState};
use platform_db::{DbError, sql};
use platform_jobs::Progress;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use crate::{Conclusion, Engine, Job, Run, Status, select_jobs};

/// The statuses that one run of the background job sets, so that a large matrix does not delay its run.
const STATUSES_PER_STEP: usize = 32;

#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    completed: Family<[(&'static str, &'static str); 1], Counter>,
    durations: Histogram,
    pub(crate) waits: Histogram,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            completed: Family::default(),
            durations: Histogram::new(exponential_buckets(1.0, 3.0, 10)),
            waits: Histogram::new(exponential_buckets(0.05, 4.0, 10)),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let (registry, all) = (registry.sub_registry_with_prefix("ci"), self.clone());
        registry.register("jobs_completed", "CI jobs by their conclusion", all.completed);
        registry.register("job_seconds", "Duration of CI jobs", all.durations);
        registry.register("job_wait_seconds", "Time that CI jobs waited for a runner", all.waits);
    }

    fn record(&self, job: &Job) {
        if let Some(conclusion) = job.conclusion.filter(|_| job.is_completed()) {
            self.completed.get_or_create(&[("conclusion", conclusion.as_str())]).inc();
        }
        if let Some((started, completed)) = job.started.zip(job.completed) {
            self.durations.observe(completed.since(started).as_secs_f64());
        }
    }
}

/// Returns the event in a status's context. A merge group stands for its pull request, so that one
/// required check serves both.
fn status_event(event: &str) -> Option<&str> {
    match event {
        "merge_group" => Some("pull_request"),
        "push" | "release" | "pull_request" | "pull_request_target" => Some(event),
        _ => None,
    }
}

impl Engine {
    /// Sets the statuses that are missing or outdated. Pending ones come first, so that a commit never
    /// looks complete between two jobs.
    pub(crate) async fn report_statuses(&self, repository: &Repository, run: &Run) -> Result<Progress, DbError> {
        let unreported = "WHERE run_id = $1 AND superseded IS NULL AND status <> 'blocked' \
            AND (reported IS NULL OR (status = 'completed' AND reported <> 'completed')) \
            ORDER BY CASE status WHEN 'completed' THEN 1 ELSE 0 END, scope, ordinal, combination LIMIT $2";
        let newer = "SELECT id FROM ci_runs WHERE repository_id = $1 AND head_sha = $2 \
                     AND workflow_id = $3 AND event = $4 AND git_ref = $5 AND started > $6 LIMIT 1";
        let newer = sql!(newer, run.repository_id, run.head_sha, run.workflow_id, run.event, run.git_ref, run.started);
        let (jobs, newer): (Vec<Job>, Option<i64>) = tokio::try_join!(
            self.db.fetch_all(select_jobs(sql!(unreported, run.id, STATUSES_PER_STEP))),
            self.db.fetch_optional(newer)
        )?;
        if run.conclusion == Some(Conclusion::Failure) && !run.message.is_empty() {
            let fault = run.message.lines().next().unwrap_or_default();
            self.set_status(repository, run, None, (StatusState::Failure, fault)).await?;
        }
        for job in &jobs {
            let status = match (job.status, job.result()) {
                (Status::Waiting, _) => (StatusState::Pending, "Waiting for its environment"),
                (_, None) => (StatusState::Pending, "Queued or running"),
                (_, Some(Conclusion::Skipped)) => (StatusState::Skipped, "Skipped"),
                (_, Some(Conclusion::Cancelled)) => (StatusState::Error, "Cancelled"),
                (_, Some(Conclusion::Failure)) => (StatusState::Failure, "Failed"),
                _ if job.conclusion == Some(Conclusion::Failure) => (StatusState::Warning, "Failed, which is allowed"),
                _ => (StatusState::Success, "Succeeded"),
            };
            // The statuses of a newer run of the same commit must stay.
            if newer.is_none() {
                self.set_status(repository, run, Some(job), status).await?;
            }
            self.db.execute(sql!("UPDATE ci_jobs SET reported = $2 WHERE id = $1", job.id, job.status)).await?;
            if !job.is_call {
                self.metrics.record(job);
            }
        }
        Ok(Progress::more_if(jobs.len() == STATUSES_PER_STEP))
    }

    async fn set_status(
        &self,
        repository: &Repository,
        run: &Run,
        job: Option<&Job>,
        (state, description): (StatusState, &str),
    ) -> Result<(), DbError> {
        let (Some(event), Ok(commit)) = (status_event(&run.event), run.head_sha.parse()) else {
            return Ok(());
        };
        let name = job.map_or_else(|| run.name.clone(), |job| format!("{} / {}", run.name, job.name));
        let name = String::from_iter(name.chars().take(230));
        let page = job.map_or_else(|| run.page_path(), Job::page_path);
        let status = NewStatus {
            context: &format!("{name} ({event})"),
            state,
            description: &String::from_iter(description.chars().take(500)),
            target_url: &format!("{}/{}/{page}", self.state.base_url().as_str(), repository.full_name()),
            creator: None,
        };
        match self.state.forge.statuses.set(repository.key, &commit, status).await {
            Err(SetStatusError::Db(error)) => return Err(error),
            Err(error) => tracing::warn!(%error, run = %run.id, "cannot set the status of a CI job"),
            Ok(_) => {}
        }
        Ok(())
    }
}
