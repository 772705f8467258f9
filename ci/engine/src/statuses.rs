//! Reports jobs as commit statuses and in metrics.

use domain::Repository;
use domain::statuses::{NewStatus, SetStatusError, StatusSource, StatusState};
use platform_db::{DbError, sql};
use platform_jobs::Progress;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use crate::{Conclusion, Engine, Job, Run, RunId, Status};

/// The statuses that one run of the background job sets, so that a large matrix does not delay its run.
const STATUSES_PER_STEP: usize = 32;

/// The characters of a workflow's name and of a job's name in a context, which has at most 255.
const WORKFLOW_NAME_CHARS: usize = 80;
const JOB_NAME_CHARS: usize = 150;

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
        // Prometheus misses the first increment of a new series.
        for conclusion in [Conclusion::Success, Conclusion::Failure] {
            let labels = [("conclusion", conclusion.as_str())];
            drop(self.completed.get_or_create(&labels));
        }
        registry.register(
            "jobs_completed",
            "CI jobs by their conclusion",
            all.completed,
        );
        registry.register("job_seconds", "Duration of CI jobs", all.durations);
        registry.register(
            "job_wait_seconds",
            "Time that CI jobs waited for a runner",
            all.waits,
        );
    }

    fn record(&self, job: &Job) {
        if let Some(conclusion) = job.conclusion.filter(|_| job.is_completed()) {
            self.completed
                .get_or_create(&[("conclusion", conclusion.as_str())])
                .inc();
        }
        if let Some((started, completed)) = job.started.zip(job.completed) {
            self.durations
                .observe(completed.since(started).as_secs_f64());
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

/// Returns the context of the commit status of a run or of one of its jobs, if its event has statuses.
pub fn status_context(workflow: &str, job: Option<&str>, event: &str) -> Option<String> {
    let mut name = String::from_iter(workflow.chars().take(WORKFLOW_NAME_CHARS));
    if let Some(job) = job {
        name.extend(" / ".chars().chain(job.chars().take(JOB_NAME_CHARS)));
    }
    Some(format!("{name} ({})", status_event(event)?))
}

/// Returns the state and the description for a result, or for none yet.
fn describe(result: Option<Conclusion>) -> (StatusState, &'static str) {
    match result {
        None => (StatusState::Pending, "Queued or running"),
        Some(Conclusion::Skipped) => (StatusState::Skipped, "Skipped"),
        Some(Conclusion::Success) => (StatusState::Success, "Succeeded"),
        Some(Conclusion::Cancelled) => (StatusState::Error, "Cancelled"),
        Some(Conclusion::Failure) => (StatusState::Failure, "Failed"),
    }
}

/// Returns the combined result of the jobs that share a job's status: a failure at once, and success
/// only once all have it.
fn shared_result(jobs: &[Job], job: &Job) -> Option<Conclusion> {
    let key = |job: &Job| String::from_iter(job.name.chars().take(JOB_NAME_CHARS));
    let name = key(job);
    let results = Vec::from_iter(
        jobs.iter()
            .filter(|other| key(other).eq_ignore_ascii_case(&name))
            .map(Job::result),
    );
    let worst = results.iter().copied().max()?;
    worst.filter(|worst| *worst >= Conclusion::Cancelled || !results.contains(&None))
}

/// Returns the state and the description of a job's status, which says so if it has no runner.
fn describe_job<'a>(jobs: &[Job], job: &'a Job) -> (StatusState, &'a str) {
    let result = shared_result(jobs, job);
    let (state, description) = describe(result);
    match (job.lacks_runner() || job.plan.had_no_runner) && result == job.result() {
        true => (state, &job.message),
        false
            if job
                .steps
                .iter()
                .any(|it| it.name.starts_with(crate::managed::STAND_IN)) =>
        {
            (state, "The built-in scanners stand in for GitHub's")
        }
        false => (state, description),
    }
}

impl Engine {
    /// Sets the statuses that are missing or outdated. The run's own is pending from before the first
    /// until after the last, so that a commit never looks complete too early.
    pub(crate) async fn report_statuses(
        &self,
        repository: &Repository,
        id: RunId,
    ) -> Result<Progress, DbError> {
        let Some(run) = self.find_run(id).await? else {
            return Ok(Progress::Done);
        };
        let (jobs, is_outdated) =
            tokio::try_join!(self.jobs(id, run.attempt), self.has_newer_run(&run))?;
        let set = async |job: Option<&Job>, status| match is_outdated {
            true => Ok(()),
            false => self.set_status(repository, &run, job, status).await,
        };
        let mark_run = "UPDATE ci_runs SET reported = $3 WHERE id = $1 AND attempt = $2";
        let mark_run = sql!(mark_run, id, run.attempt, run.status);
        if run.reported.is_none() && run.conclusion.is_none() {
            set(None, describe(None)).await?;
            self.db.execute(mark_run.clone()).await?;
        }
        let is_unreported = |job: &&Job| match job.reported {
            None => job.status != Status::Blocked,
            Some(status) => job.is_completed() && status != Status::Completed,
        };
        for (index, job) in jobs.iter().filter(is_unreported).enumerate() {
            if index == STATUSES_PER_STEP {
                return Ok(Progress::More);
            }
            // A job that was never expanded may get other names in the next attempt, which would leave
            // its failure standing.
            if job.plan.total > 0
                || job.plan.had_no_runner
                || job.conclusion == Some(Conclusion::Skipped)
            {
                set(Some(job), describe_job(&jobs, job)).await?;
            }
            self.db
                .execute(sql!(
                    "UPDATE ci_jobs SET reported = $2 WHERE id = $1",
                    job.id,
                    job.status
                ))
                .await?;
            if !job.is_call {
                self.metrics.record(job);
            }
        }
        if run.conclusion.is_some() && run.reported != Some(Status::Completed) {
            let (state, mut description) = describe(run.conclusion);
            if state == StatusState::Success && jobs.iter().any(|job| job.plan.had_no_runner) {
                description = "Succeeded without the jobs that have no runner";
            }
            set(
                None,
                (state, run.message.lines().next().unwrap_or(description)),
            )
            .await?;
            self.db.execute(mark_run).await?;
        }
        Ok(Progress::Done)
    }

    /// Returns whether the commit's statuses belong to a later run, in the order of concurrency groups.
    async fn has_newer_run(&self, run: &Run) -> Result<bool, DbError> {
        let query = "SELECT id FROM (SELECT id, number, CASE attempt WHEN 1 THEN created ELSE started END AS joined \
            FROM ci_runs WHERE repository_id = $1 AND head_sha = $2 AND workflow_id = $3 AND event = $4 \
            AND git_ref = $5) AS runs WHERE joined > $6 OR (joined = $6 AND number > $7) LIMIT 1";
        let query = sql!(
            query,
            run.repository_id,
            run.head_sha,
            run.workflow_id,
            run.event,
            run.git_ref,
            run.order_time(),
            run.number
        );
        Ok(self.db.fetch_optional::<i64>(query).await?.is_some())
    }

    async fn set_status(
        &self,
        repository: &Repository,
        run: &Run,
        job: Option<&Job>,
        (state, description): (StatusState, &str),
    ) -> Result<(), DbError> {
        let context = status_context(&run.name, job.map(|job| job.name.as_str()), &run.event);
        let (Some(context), Ok(commit)) = (context, run.head_sha.parse()) else {
            return Ok(());
        };
        let page = job.map_or_else(|| run.page_path(), Job::page_path);
        let status = NewStatus {
            context: &context,
            state,
            description: &String::from_iter(description.chars().take(500)),
            target_url: &format!(
                "{}/{}/{page}",
                self.state.base_url().as_str(),
                repository.full_name()
            ),
            creator: None,
        };
        let source = job.map_or(StatusSource::Plain, |job| StatusSource::Job(&job.name));
        match self
            .state
            .forge
            .statuses
            .set_for(repository.key, &commit, status, source)
            .await
        {
            Err(SetStatusError::Db(error)) => return Err(error),
            Err(error) => {
                tracing::warn!(%error, run = %run.id, "cannot set the status of a CI job")
            }
            Ok(_) => {}
        }
        Ok(())
    }
}
