//! Explains failed CI jobs. An explanation can quote the log, so it is no comment, and is shown only beside that log.

use ci_engine::{Conclusion, JobId, RunChanged};
use domain::{DbError, Repository, RepositoryKey, Unit};
use platform_db::sql;
use platform_jobs::{Job, JobError, Progress};
use review_model::{Question, Subject};
use review_pulls::{By, Pull};
use serde::{Deserialize, Serialize};

use crate::Analyzer;
use crate::analyze::read_settings;
use crate::limits::{EXPLAINED_JOBS, EXPLAINED_LINES, EXPLANATIONS_PER_DAY};

/// The job that explains one CI job of a pull request.
#[derive(Serialize, Deserialize)]
pub(crate) struct ExplainFailure {
    repository: RepositoryKey,
    number: u64,
    job: JobId,
}

impl Job for ExplainFailure {
    const NAME: &'static str = "review.explain_failure";
    const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(20 * 60);

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.job.to_string())
    }
}

impl Analyzer {
    /// Returns the model's explanation of a job, as plain text. The caller checks the right to read its log.
    #[boxed::future]
    pub async fn explanation(&self, job: i64) -> Result<Option<String>, DbError> {
        self.db
            .fetch_optional(sql!("SELECT body FROM job_explanations WHERE id = $1", job))
            .await
    }

    /// Returns the explanations of a head's jobs for an answer, if all its readers may read the logs.
    pub(super) async fn shared_failures(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<String, DbError> {
        let select = "SELECT body FROM job_explanations WHERE issue_id = $1 AND commit_sha = $2 ORDER BY created DESC LIMIT $3";
        let texts: Vec<String> = self
            .db
            .fetch_all(sql!(
                select,
                pull.issue.id,
                pull.head().to_string(),
                EXPLAINED_JOBS
            ))
            .await?;
        if texts.is_empty()
            || !self
                .is_shared(repository, Unit::Actions, repository)
                .await?
        {
            return Ok(String::new());
        }
        Ok(format!(
            "The conversation. Your notes on CI jobs that failed on this commit:\n{}",
            texts.join("\n")
        ))
    }

    pub(crate) async fn run_changed(self, event: RunChanged) -> Result<Progress, JobError> {
        if event.conclusion == Some(Conclusion::Failure)
            && self.model.get().is_some()
            && let Some((engine, _)) = &self.ci
            && let Some(run) = engine.find_run(event.run).await?
            && ["push", "pull_request", "pull_request_target"].contains(&&*run.event)
            && let Ok(head) = run.head_sha.parse()
            && let Some(pull) = self
                .reviews
                .pulls
                .open_pulls(event.repository, By::Commit(head), 0, 1)
                .await?
                .pop()
        {
            let mut jobs = engine.jobs(run.id, event.attempt).await?;
            jobs.retain(|it| it.conclusion == Some(Conclusion::Failure) && !it.is_call);
            for job in jobs.iter().take(EXPLAINED_JOBS) {
                self.enqueue(ExplainFailure {
                    repository: event.repository,
                    number: pull.number(),
                    job: job.id,
                })
                .await?;
            }
        }
        Ok(Progress::Done)
    }

    pub(crate) async fn explain_failure(self, task: ExplainFailure) -> Result<Progress, JobError> {
        let loaded = Box::pin(self.target(task.repository, task.number)).await?;
        let Some(((target, pull), (engine, logs))) = loaded.zip(self.ci.as_ref()) else {
            return Ok(Progress::Done);
        };
        let (settings, error) = read_settings(&target.view, &pull).await?;
        let today = runtime::Timestamp(self.db.now().0 - self.db.now().0 % 86_400_000);
        let count = sql!(
            "SELECT count(*) FROM job_explanations WHERE issue_id = $1 AND created >= $2",
            pull.issue.id,
            today
        );
        if settings.enabled
            && settings.explain_failures
            && error.is_none()
            && let Ok(model) = self.model_for(&self.row(&pull).await?, &pull)
            && self.skip_reason(&pull, &settings.skip).await?.is_none()
            && self.explanation(task.job.0).await?.is_none()
            && self.db.fetch_one::<u64>(count).await? < EXPLANATIONS_PER_DAY
            && let Some(job) = engine.find_job(task.job).await?
            && let Some(text) = ci_runs::failing_lines(logs, &job, EXPLAINED_LINES).await
        {
            let input = self.read_input(&target, &pull, &settings, true).await?;
            let question = Question {
                subject: Subject::FailedJob,
                place: format!("The job {:?}.", job.name),
                history: Vec::new(),
                text,
            };
            let body = match model.answer(input.request, question).await {
                Ok(answer) if !answer.text.is_empty() => answer.text,
                other => {
                    tracing::warn!(job = %job.id, cause = other.err(), "the model did not explain a failed job");
                    return Ok(Progress::Done);
                }
            };
            let insert = "INSERT INTO job_explanations (id, repository_id, issue_id, commit_sha, created, body) \
                VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING";
            let mut batch = sql!(
                insert,
                job.id,
                task.repository,
                pull.issue.id,
                pull.head().to_string(),
                self.db.now(),
                body
            )
            .into();
            tracker_core::Topic::Issue(pull.issue.id).touch(&self.db, &mut batch);
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }
}
