//! Keeps a deployment for each job that has an environment.

use ci_engine::{Conclusion, DeployingRunAdvanced, Job, Json, Run, Status, select_jobs};
use domain::{DbError, Repository};
use platform_db::{Batch, Guard, sql};
use platform_jobs::{JobError, Progress};

use crate::limits::PER_STEP;
use crate::query::select;
use crate::{Deployment, Deployments, NewStatus, State};

impl Deployment {
    /// Returns the deployment of a job as it is before its first status.
    pub fn of_job(run: &Run, job: &Job) -> Self {
        let ref_name = if run.head_branch.is_empty() {
            &run.head_sha
        } else {
            &run.head_branch
        };
        Self {
            id: job.id.0,
            repository_id: run.repository_id,
            run_id: Some(run.id),
            sha: run.head_sha.clone(),
            ref_name: ref_name.clone(),
            git_ref: None,
            task: "deploy".to_owned(),
            payload: Json(serde_json::Map::new().into()),
            original_environment: job.environment.clone(),
            environment: job.environment.clone(),
            description: String::new(),
            creator_id: run.triggering_actor_id.or(run.actor_id),
            is_transient: false,
            is_production: false,
            state: None,
            status_count: 0,
            created: job.started.unwrap_or(job.since),
            updated: job.since,
        }
    }
}

fn state_of(job: &Job) -> State {
    match (job.status, job.conclusion) {
        (Status::Blocked | Status::Waiting | Status::Pending, _) => State::Pending,
        (Status::Queued, _) => State::Queued,
        (Status::InProgress, _) => State::InProgress,
        (Status::Completed, Some(Conclusion::Success)) => State::Success,
        (Status::Completed, Some(Conclusion::Failure)) => State::Failure,
        (Status::Completed, _) => State::Error,
    }
}

/// Gives each deployment of a run the present state of its job.
pub(crate) async fn follow(
    store: Deployments,
    DeployingRunAdvanced { run }: DeployingRunAdvanced,
) -> Result<Progress, JobError> {
    // Deployments are read before their jobs, so the guard on them refuses an outdated state.
    let open = select(sql!("run_id = $1 AND has_job_ended = 0", run)).build();
    let open: Vec<Deployment> = store.db.fetch_all(open).await?;
    let stored = |job: &Job| open.iter().find(|it| it.id == job.id.0);
    let jobs = "WHERE run_id = $1 AND environment <> '' AND NOT EXISTS (SELECT 1 FROM ci_deployments d \
        WHERE d.id = ci_jobs.id AND (d.has_job_ended = 1 OR d.is_deleted = 1)) ORDER BY since, id";
    let mut jobs: Vec<Job> = store.db.fetch_all(select_jobs(sql!(jobs, run))).await?;
    jobs.retain(|job| {
        let has_changed = stored(job).is_none_or(|it| it.state != Some(state_of(job)));
        job.is_deployment() && (has_changed || job.is_completed())
    });
    let (engine, mut has_more) = (&store.engine, jobs.len() > PER_STEP);
    if !jobs.is_empty()
        && let Some(run) = engine.find_run(run).await?
        && let Some(repository) = engine
            .state
            .forge
            .repositories
            .by_key(run.repository_id)
            .await?
    {
        for job in jobs.iter().take(PER_STEP) {
            has_more |= !store.record(&repository, &run, job, stored(job)).await?;
        }
        return Ok(Progress::more_if(has_more));
    }
    Ok(Progress::Done)
}

impl Deployments {
    /// Stores a job's state. Returns `false` if something has changed since it was read.
    async fn record(
        &self,
        repository: &Repository,
        run: &Run,
        job: &Job,
        stored: Option<&Deployment>,
    ) -> Result<bool, DbError> {
        let mut deployment = stored
            .cloned()
            .unwrap_or_else(|| Deployment::of_job(run, job));
        let exists = sql!("SELECT id FROM ci_jobs WHERE id = $1", job.id).guarded(Guard::Rows(1));
        let mut batch = Batch::from(vec![exists, deployment.insert()]);
        let (base, creator) = (self.engine.state.base_url(), deployment.creator_id);
        let status = NewStatus {
            environment_url: job.environment_url.clone(),
            log_url: format!(
                "{}/{}/{}",
                base.as_str(),
                repository.full_name(),
                job.page_path()
            ),
            ..NewStatus::of(state_of(job))
        };
        let status = self.append(&mut deployment, &status, creator, &mut batch);
        // Only webhooks hear of these. As on GitHub, a job's deployment starts no workflow.
        for status in stored
            .is_none()
            .then_some(None)
            .into_iter()
            .chain([Some(status.id)])
        {
            let change = crate::DeploymentChanged {
                repository: repository.key,
                deployment: deployment.id,
                status,
                actor: creator,
            };
            domain::ObjectChanged::new("job_deployment", "created", serde_json::json!(change))
                .of(repository)
                .add_to(&self.db, &mut batch)?;
        }
        self.replace_earlier(&deployment, creator, &mut batch)
            .await?;
        if job.is_completed() {
            batch.push(sql!(
                "UPDATE ci_deployments SET has_job_ended = 1 WHERE id = $1",
                job.id
            ));
        }
        self.try_execute(batch).await
    }
}
