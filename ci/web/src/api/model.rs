//! The JSON models of runs and jobs.

use ci_engine::{Job, Run, select_runs};
use ci_runs::{State, actors};
use domain::{Action, Repository, RepositoryKey, Unit};
use frontend_core::api::ApiError;
use frontend_core::api::repository::{self, describe_all};
use frontend_core::api::user::User;
use frontend_core::time::rfc3339;
use platform_db::{SqlBuilder, sql};
use serde::Serialize;
use utoipa::ToSchema;

use crate::context::Caller;
use crate::query::file_name;

/// A run of a workflow.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ActionWorkflowRun {
    id: i64,
    /// The workflow's name.
    name: String,
    workflow_id: i64,
    /// The workflow's file name and the ref, such as `ci.yml@refs/heads/main`.
    path: String,
    display_title: String,
    event: String,
    run_number: u64,
    run_attempt: u32,
    head_branch: String,
    head_sha: String,
    /// `waiting`, `pending`, `queued`, `in_progress` or `completed`.
    status: &'static str,
    /// `success`, `failure`, `cancelled` or `skipped`.
    conclusion: Option<&'static str>,
    url: String,
    html_url: String,
    jobs_url: String,
    previous_attempt_url: Option<String>,
    actor: Option<User>,
    /// The account that started this attempt.
    trigger_actor: Option<User>,
    repository_id: i64,
    repository: repository::Repository,
    /// The pull request that caused the run.
    pull_requests: Vec<PullRequestMinimal>,
    created_at: String,
    started_at: String,
    completed_at: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
struct PullRequestMinimal {
    id: i64,
    number: u64,
    url: String,
    head: PullRequestMinimalHead,
    base: PullRequestMinimalHead,
}

#[derive(Debug, Serialize, ToSchema)]
struct PullRequestMinimalHead {
    #[serde(rename = "ref")]
    branch: String,
    sha: String,
    /// Null if the repository is deleted or hidden.
    repo: Option<PullRequestMinimalHeadRepo>,
}

#[derive(Debug, Serialize, ToSchema)]
struct PullRequestMinimalHeadRepo {
    id: i64,
    name: String,
    url: String,
}

/// A job of a run.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ActionWorkflowJob {
    id: i64,
    run_id: i64,
    run_attempt: u32,
    name: String,
    workflow_name: String,
    head_branch: String,
    head_sha: String,
    /// `pending`, `waiting`, `queued`, `in_progress` or `completed`.
    status: &'static str,
    /// `success`, `failure`, `cancelled` or `skipped`.
    conclusion: Option<&'static str>,
    /// The reason why the server ended the job; may be empty.
    message: String,
    labels: Vec<String>,
    runner_id: Option<i64>,
    runner_name: String,
    steps: Vec<ActionWorkflowStep>,
    url: String,
    html_url: String,
    run_url: String,
    created_at: String,
    started_at: Option<String>,
    completed_at: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
struct ActionWorkflowStep {
    name: String,
    /// The step's position, from 0.
    number: usize,
    status: &'static str,
    conclusion: Option<&'static str>,
    started_at: Option<String>,
    completed_at: Option<String>,
}

/// A job that a runner has taken.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ActionTask {
    id: i64,
    name: String,
    head_branch: String,
    head_sha: String,
    run_number: u64,
    event: String,
    display_title: String,
    /// `running`, or the conclusion.
    status: &'static str,
    /// The workflow's file name.
    workflow_id: String,
    /// The address of the run's page.
    url: String,
    created_at: String,
    updated_at: String,
    run_started_at: String,
}

impl Caller {
    fn api_url(&self, repo: &Repository) -> String {
        format!("{}/api/v1/repos/{}", self.base.as_str(), repo.full_name())
    }

    fn html_url(&self, repo: &Repository, path: &str) -> String {
        format!("{}/{}/{path}", self.base.as_str(), repo.full_name())
    }

    async fn repositories(&self, runs: &[Run]) -> Result<Vec<Repository>, ApiError> {
        let keys = Vec::from_iter(runs.iter().map(|run| run.repository_id));
        let repositories = &self.engine.state.forge.repositories;
        Ok(repositories.visible(&self.viewer, &keys).await?)
    }

    /// Builds the models of runs, except those whose repository was deleted meanwhile.
    pub(super) async fn run_models(
        &self,
        runs: Vec<Run>,
        with_pulls: bool,
    ) -> Result<Vec<ActionWorkflowRun>, ApiError> {
        let (repos, accounts) = (
            self.repositories(&runs).await?,
            self.accounts(actors(&runs)).await?,
        );
        let described = describe_all(&self.engine.state, &repos, &self.viewer, &self.base).await?;
        let user = |id: Option<_>| Some(User::owner(accounts.get(&id?)?, &self.base));
        let mut models = Vec::new();
        for run in runs {
            let repo = repos.iter().find(|repo| repo.key == run.repository_id);
            let model = described
                .iter()
                .find(|model| model.id() == run.repository_id.0);
            let Some((repo, model)) = repo.zip(model) else {
                continue;
            };
            let (state, url) = (
                State::of_run(&run),
                format!("{}/{}", self.api_url(repo), run.page_path()),
            );
            let pull = match run.pull_number.filter(|_| with_pulls) {
                Some(number) => self.pull_model(repo, &run, number).await?,
                None => None,
            };
            models.push(ActionWorkflowRun {
                id: run.id.0,
                workflow_id: run.workflow_id.0,
                path: format!("{}@{}", file_name(&run.path), run.git_ref),
                run_number: run.number,
                run_attempt: run.attempt,
                status: state.status(),
                conclusion: state.conclusion(),
                html_url: self.html_url(repo, &run.page_path()),
                jobs_url: format!("{url}/attempts/{}/jobs", run.attempt),
                previous_attempt_url: (run.attempt > 1)
                    .then(|| format!("{url}/attempts/{}", run.attempt - 1)),
                url,
                actor: user(run.actor_id),
                trigger_actor: user(run.triggering_actor_id),
                repository_id: repo.key.0,
                repository: model.clone(),
                pull_requests: Vec::from_iter(pull),
                created_at: rfc3339(run.created),
                started_at: rfc3339(run.started),
                completed_at: run.completed.map(rfc3339),
                name: run.name,
                display_title: run.title,
                event: run.event,
                head_branch: run.head_branch,
                head_sha: run.head_sha,
            });
        }
        Ok(models)
    }

    async fn pull_model(
        &self,
        repo: &Repository,
        run: &Run,
        number: u64,
    ) -> Result<Option<PullRequestMinimal>, ApiError> {
        let query = "SELECT issue_id, head_repository_id, base_commit FROM pulls WHERE repository_id = $1 AND number = $2";
        let row: Option<(i64, RepositoryKey, String)> = self
            .engine
            .db
            .fetch_optional(sql!(query, repo.key, number))
            .await?;
        let Some((id, head, base_commit)) =
            row.filter(|_| repo.allows(&self.viewer, Action::Read, Unit::Pulls))
        else {
            return Ok(None);
        };
        let head = match head == repo.key {
            true => Some(repo.clone()),
            false => self
                .engine
                .state
                .forge
                .repositories
                .visible(&self.viewer, &[head])
                .await?
                .pop(),
        };
        let side = |branch: &str, sha: &str, repo: Option<&Repository>| PullRequestMinimalHead {
            branch: branch.to_owned(),
            sha: sha.to_owned(),
            repo: repo.map(|repo| PullRequestMinimalHeadRepo {
                id: repo.key.0,
                name: repo.name.clone(),
                url: self.api_url(repo),
            }),
        };
        Ok(Some(PullRequestMinimal {
            id,
            number,
            url: format!("{}/pulls/{number}", self.api_url(repo)),
            head: side(&run.head_branch, &run.head_sha, head.as_ref()),
            base: side(&run.base_branch, &base_commit, Some(repo)),
        }))
    }

    /// Builds a model of each job from it, its run and its repository.
    pub(super) async fn job_models<T>(
        &self,
        jobs: &[Job],
        model: fn(&Self, &Job, &Run, &Repository) -> T,
    ) -> Result<Vec<T>, ApiError> {
        let query = SqlBuilder::new(sql!("WHERE"))
            .push_in("id", jobs.iter().map(|job| job.run_id))
            .build();
        let runs: Vec<Run> = self.engine.db.fetch_all(select_runs(query)).await?;
        let repos = self.repositories(&runs).await?;
        let models = jobs.iter().filter_map(|job| {
            let run = runs.iter().find(|run| run.id == job.run_id)?;
            let repo = repos.iter().find(|repo| repo.key == job.repository_id)?;
            Some(model(self, job, run, repo))
        });
        Ok(models.collect())
    }

    pub(super) fn job_model(&self, job: &Job, run: &Run, repo: &Repository) -> ActionWorkflowJob {
        let (state, api) = (State::of_job(job), self.api_url(repo));
        let steps = job.steps.iter().enumerate().map(|(number, step)| {
            let state = State::of_step(job, step);
            ActionWorkflowStep {
                name: step.name.clone(),
                number,
                status: state.status(),
                conclusion: state.conclusion(),
                started_at: step.started.map(rfc3339),
                completed_at: step.completed.map(rfc3339),
            }
        });
        ActionWorkflowJob {
            id: job.id.0,
            run_id: run.id.0,
            run_attempt: job.attempt,
            name: job.name.clone(),
            workflow_name: run.name.clone(),
            head_branch: run.head_branch.clone(),
            head_sha: run.head_sha.clone(),
            status: state.status(),
            conclusion: state.conclusion(),
            message: job.message.clone(),
            labels: job.labels.to_vec(),
            runner_id: job.runner_id,
            runner_name: job.runner_name.clone(),
            steps: steps.collect(),
            url: format!("{api}/actions/jobs/{}", job.id),
            html_url: self.html_url(repo, &job.page_path()),
            run_url: format!("{api}/{}", run.page_path()),
            created_at: rfc3339(job.created),
            started_at: job.started.map(rfc3339),
            completed_at: job.completed.map(rfc3339),
        }
    }

    pub(super) fn task_model(&self, job: &Job, run: &Run, repo: &Repository) -> ActionTask {
        let started = rfc3339(job.started.unwrap_or(job.created));
        ActionTask {
            id: job.id.0,
            name: job.name.clone(),
            head_branch: run.head_branch.clone(),
            head_sha: run.head_sha.clone(),
            run_number: run.number,
            event: run.event.clone(),
            display_title: run.title.clone(),
            status: State::of_job(job).conclusion().unwrap_or("running"),
            workflow_id: file_name(&run.path).to_owned(),
            url: self.html_url(repo, &run.page_path()),
            created_at: started.clone(),
            updated_at: rfc3339(job.since),
            run_started_at: started,
        }
    }
}
