//! Reads workflows, runs and jobs.

use domain::RepositoryKey;
use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::job::{FIXED, STATE};
use crate::{Engine, Error, Job, JobId, Result, Run, RunId};

fn select(columns: &str, table: &str, rest: Statement) -> Statement {
    SqlBuilder::new(sql!(format!("SELECT {columns} FROM {table}")))
        .push(rest)
        .build()
}

/// Selects [`WorkflowRow`](crate::WorkflowRow)s from `ci_workflows`. `rest` starts with `WHERE`.
pub fn select_workflows(rest: Statement) -> Statement {
    let columns = "id, repository_id, path, name, is_disabled, is_on_default_branch, can_dispatch, \
                   created, updated";
    select(columns, "ci_workflows", rest)
}

/// Selects [`Run`]s from `ci_runs`. `rest` starts with `WHERE`.
pub fn select_runs(rest: Statement) -> Statement {
    let columns = "id, repository_id, workflow_id, path, name, number, attempt, version, event, \
        title, git_ref, sha, head_sha, head_branch, base_branch, pull_number, actor_id, \
        triggering_actor_id, is_fork, needs_approval, depth, status, conclusion, cancellations, \
        message, error_line, reported, created, started, completed";
    select(columns, "ci_runs", rest)
}

/// Selects [`Job`]s from `ci_jobs`. `rest` starts with `WHERE`.
pub fn select_jobs(rest: Statement) -> Statement {
    let columns =
        format!("{FIXED}, {STATE}, heartbeat, review, environment_url, outputs, steps, reported");
    select(&columns, "ci_jobs", rest)
}

impl Engine {
    /// Returns a run of a repository.
    #[boxed::future]
    pub async fn run(&self, repository: RepositoryKey, id: RunId) -> Result<Run> {
        let run = self.find_run(id).await?;
        run.filter(|run| run.repository_id == repository)
            .ok_or(Error::NotFound("run"))
    }

    /// Returns a job of a repository.
    #[boxed::future]
    pub async fn job(&self, repository: RepositoryKey, id: JobId) -> Result<Job> {
        let job = self.find_job(id).await?;
        job.filter(|job| job.repository_id == repository)
            .ok_or(Error::NotFound("job"))
    }

    /// Finds a run of any repository.
    #[boxed::future]
    pub async fn find_run(&self, id: RunId) -> Result<Option<Run>, DbError> {
        self.db
            .fetch_optional(select_runs(sql!("WHERE id = $1", id)))
            .await
    }

    /// Finds a job of any repository.
    #[boxed::future]
    pub async fn find_job(&self, id: JobId) -> Result<Option<Job>, DbError> {
        self.db
            .fetch_optional(select_jobs(sql!("WHERE id = $1", id)))
            .await
    }

    /// Returns all jobs of an attempt, by scope and then in the file's order.
    #[boxed::future]
    pub async fn jobs(&self, run: RunId, attempt: u32) -> Result<Vec<Job>, DbError> {
        let rest = "WHERE run_id = $1 AND attempt <= $2 AND (superseded IS NULL OR superseded > $2) \
                    ORDER BY scope, ordinal, combination";
        self.db
            .fetch_all(select_jobs(sql!(rest, run, attempt)))
            .await
    }
}
