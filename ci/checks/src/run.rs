//! Check runs, and reading them together with CI jobs.

use std::collections::HashMap;

use domain::statuses::StatusState;
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, DbError, Page, Slice};
use git_id::ObjectId;
use platform_db::{SqlBuilder, Statement, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;

use crate::limits::IDS_PER_QUERY;
use crate::{Checks, Scope};

text_enum! {
    /// The progress of a check run or a suite.
    pub enum CheckStatus {
        /// It has not started.
        Queued = "queued",
        /// It runs.
        InProgress = "in_progress",
        /// It has a conclusion.
        Completed = "completed",
        /// The CI job waits for an approval or a timer.
        Waiting = "waiting",
        /// The CI job waits for its concurrency group.
        Pending = "pending",
    }
}

text_enum! {
    /// The result of a check run or a suite.
    pub enum CheckConclusion {
        /// It passed.
        Success = "success",
        /// It failed.
        Failure = "failure",
        /// It has no verdict, which passes.
        Neutral = "neutral",
        /// It was cancelled.
        Cancelled = "cancelled",
        /// It did not apply, which passes.
        Skipped = "skipped",
        /// It took too long.
        TimedOut = "timed_out",
        /// Someone must act before it can pass.
        ActionRequired = "action_required",
    }
}

/// A reported check run or a CI job, without its [`Output`].
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct CheckRun {
    /// Its id, which for a job is the job's.
    pub id: i64,
    /// The id of its suite, which for a job is the run's.
    pub suite_id: i64,
    /// Its commit's id in hexadecimal.
    pub head_sha: String,
    /// Its name.
    pub name: String,
    /// The title of its output; may be empty.
    pub title: String,
    /// Its id in the system that reports it; may be empty.
    pub external_id: String,
    /// Its `http` or `https` address in that system; may be empty.
    pub details_url: String,
    /// Its progress.
    pub status: CheckStatus,
    /// Its result, once it is completed.
    pub conclusion: Option<CheckConclusion>,
    /// When it started.
    pub started: Option<Timestamp>,
    /// When it was completed.
    pub completed: Option<Timestamp>,
    /// When it was created.
    pub created: Timestamp,
    /// The number of its annotations.
    pub annotation_count: u64,
    /// Whether it has a page of its own. A job has one only if output was added to it.
    pub has_report: bool,
    /// The account that reported it.
    pub creator_id: Option<AccountId>,
    /// The id of a job's workflow.
    pub workflow_id: Option<i64>,
    /// The name of that workflow.
    pub workflow_name: Option<String>,
    /// The event that started the job's run.
    pub event: Option<String>,
    /// The number of that run.
    pub run_number: Option<u64>,
    pub(crate) is_latest: bool,
    pub(crate) version: i64,
}

impl CheckRun {
    /// Returns whether it is a CI job.
    pub fn is_job(&self) -> bool {
        self.workflow_id.is_some()
    }

    /// Returns whether it is a CI job or was reported by one.
    pub fn is_from_ci(&self) -> bool {
        self.is_job() || self.creator_id == Some(ACTIONS_ACCOUNT)
    }

    /// Returns the path of its page below the repository's: for a job that of its log.
    pub fn page_path(&self) -> String {
        match self.is_job() {
            true => format!("actions/runs/{}/jobs/{}", self.suite_id, self.id),
            false => self.report_path(),
        }
    }

    /// Returns the path of the page with its output and annotations.
    pub fn report_path(&self) -> String {
        format!("runs/{}", self.id)
    }

    /// Returns the context of the commit status that mirrors it.
    pub fn context(&self) -> String {
        let job = self.workflow_name.as_deref().zip(self.event.as_deref());
        job.and_then(|(workflow, event)| {
            ci_engine::status_context(workflow, Some(&self.name), event)
        })
        .unwrap_or_else(|| self.name.clone())
    }

    /// Returns how it counts among commit statuses.
    pub fn state(&self) -> StatusState {
        self.outcome().0
    }

    /// Returns its state, and words for it.
    pub(crate) fn outcome(&self) -> (StatusState, &'static str) {
        match self.conclusion {
            None if self.status == CheckStatus::InProgress => (StatusState::Pending, "Running"),
            None => (StatusState::Pending, "Queued"),
            Some(CheckConclusion::Success) => (StatusState::Success, "Succeeded"),
            Some(CheckConclusion::Neutral) => (StatusState::Skipped, "Neutral"),
            Some(CheckConclusion::Skipped) => (StatusState::Skipped, "Skipped"),
            Some(CheckConclusion::Cancelled) => (StatusState::Error, "Cancelled"),
            Some(CheckConclusion::Failure) => (StatusState::Failure, "Failed"),
            Some(CheckConclusion::TimedOut) => (StatusState::Failure, "Timed out"),
            Some(CheckConclusion::ActionRequired) => (StatusState::Failure, "Action required"),
        }
    }
}

/// The Markdown texts of a check run. Each may be empty.
#[derive(Clone, Debug, Default)]
pub struct Output {
    /// The summary.
    pub summary: String,
    /// The details.
    pub text: String,
    /// The images with their captions.
    pub images: String,
}

/// The parent of a list of check runs.
#[derive(Clone, Copy, Debug)]
pub enum Parent {
    /// A commit.
    Commit(ObjectId),
    /// The suite with this id.
    Suite(i64),
}

/// Selects check runs. The default is all that were not replaced.
#[derive(Clone, Debug, Default)]
pub struct RunFilter {
    /// Only those with this name.
    pub name: Option<String>,
    /// Only those with this status.
    pub status: Option<CheckStatus>,
    /// Only those [from CI](CheckRun::is_from_ci).
    pub is_from_ci: bool,
    /// Also those that a later check run or attempt has replaced.
    pub with_replaced: bool,
}

/// A call of a workflow is listed only if it ended without jobs that could stand for it.
pub(crate) const IS_SHOWN_JOB: &str =
    "(j.is_call = 0 OR j.conclusion = 'skipped' OR j.message <> '')";

/// A job is listed once those that it needs have ended. Otherwise one of them that waits for all other
/// checks would wait forever.
pub(crate) const IS_UNBLOCKED_JOB: &str = "j.status <> 'blocked'";

/// Returns the condition that finds the rows of a commit by an index. The queries below check the
/// repository with `+ 0`, because SQLite would otherwise prefer all its rows to a list of ids.
pub(crate) fn of_commit(scope: Scope, table: &str, commit: &str) -> Statement {
    let condition = format!("AND {table}.repository_id = $1 AND {table}.head_sha = $2");
    sql!(condition, scope.repository, commit)
}

/// Selects reported check runs as `c`, with their suites as `s`.
pub(crate) fn select_reported(scope: Scope) -> SqlBuilder {
    SqlBuilder::new(sql!(
        "SELECT c.id AS id, s.id AS suite_id, c.head_sha, c.name AS name, c.title, c.external_id, \
         c.details_url, c.status, c.conclusion, c.started, c.completed, c.created AS created, \
         c.annotation_count, CAST(1 AS BIGINT) AS has_report, c.creator_id, \
         CAST(NULL AS BIGINT) AS workflow_id, CAST(NULL AS TEXT) AS workflow_name, \
         CAST(NULL AS TEXT) AS event, CAST(NULL AS BIGINT) AS run_number, c.is_latest, c.version \
         FROM check_runs c JOIN check_suites s \
         ON s.repository_id = c.repository_id AND s.head_sha = c.head_sha \
         WHERE c.repository_id + 0 = $1 AND coalesce(c.run_id, 0) = 0",
        scope.repository
    ))
}

/// Selects the same columns for jobs as `j`, with their runs as `r`.
pub(crate) fn select_jobs(scope: Scope) -> SqlBuilder {
    SqlBuilder::new(sql!(
        "SELECT j.id, r.id AS suite_id, r.head_sha, j.name, coalesce(c.title, j.message) AS title, \
         '' AS external_id, '' AS details_url, \
         CASE j.status WHEN 'blocked' THEN 'queued' ELSE j.status END AS status, \
         CASE j.status WHEN 'completed' THEN j.conclusion END AS conclusion, \
         coalesce(j.started, j.completed) AS started, j.completed, j.created, \
         coalesce(c.annotation_count, 0) \
         + (SELECT count(*) FROM ci_annotations a WHERE a.job_id = j.id) AS annotation_count, \
         CASE WHEN c.id IS NULL THEN 0 ELSE 1 END AS has_report, CAST(NULL AS BIGINT) AS creator_id, \
         r.workflow_id, r.name AS workflow_name, r.event, r.number AS run_number, \
         CASE WHEN j.superseded IS NULL THEN 1 ELSE 0 END AS is_latest, j.version \
         FROM ci_runs r JOIN ci_jobs j ON j.run_id = r.id LEFT JOIN check_runs c ON c.id = j.id \
         WHERE r.repository_id + 0 = $1",
        scope.repository
    ))
}

/// Joins a query of reported checks with one of CI, if the scope includes that.
pub(crate) fn union(
    scope: Scope,
    reported: &SqlBuilder,
    ci: &SqlBuilder,
    order: &str,
) -> Statement {
    let mut query = reported.clone();
    if scope.with_jobs {
        query.push(sql!("UNION ALL")).push(ci.build());
    }
    query.push(sql!(order)).build()
}

impl Checks {
    /// Finds a check run.
    #[boxed::future]
    pub async fn run(&self, scope: Scope, id: i64) -> Result<Option<CheckRun>, DbError> {
        let (mut reported, mut jobs) = (select_reported(scope), select_jobs(scope));
        reported.push(sql!("AND c.id = $1", id));
        jobs.push(sql!("AND j.id = $1", id));
        self.db
            .fetch_optional(union(scope, &reported, &jobs, ""))
            .await
    }

    /// Lists check runs, the newest first.
    #[boxed::future]
    pub async fn runs(
        &self,
        scope: Scope,
        parent: Parent,
        filter: &RunFilter,
        slice: Slice,
    ) -> Result<Page<CheckRun>, DbError> {
        let conditions = ["s", "r"].map(|suite| match parent {
            Parent::Commit(id) => of_commit(scope, suite, &id.to_string()),
            Parent::Suite(id) => sql!(format!("AND {suite}.id = $1"), id),
        });
        self.runs_where(scope, conditions, filter, slice).await
    }

    /// Like [`Self::runs`], as one list for a page of suites.
    #[boxed::future]
    pub async fn runs_of_suites(
        &self,
        scope: Scope,
        suites: &[i64],
        filter: &RunFilter,
        slice: Slice,
    ) -> Result<Page<CheckRun>, DbError> {
        let conditions =
            ["s.id", "r.id"].map(|id| SqlBuilder::new(sql!("AND")).push_in(id, suites).build());
        self.runs_where(scope, conditions, filter, slice).await
    }

    /// Lists the check runs of the suites `s`, and of the CI runs `r`, that meet a condition.
    async fn runs_where(
        &self,
        scope: Scope,
        [of_suites, of_runs]: [Statement; 2],
        filter: &RunFilter,
        slice: Slice,
    ) -> Result<Page<CheckRun>, DbError> {
        let (mut reported, mut jobs) = (select_reported(scope), select_jobs(scope));
        for (query, run) in [(reported.push(of_suites), "c"), (jobs.push(of_runs), "j")] {
            if let Some(name) = &filter.name {
                query.push(sql!(
                    format!("AND {run}.name = $1"),
                    name.replace('\0', "\n")
                ));
            }
            if let Some(status) = filter.status {
                // The concatenation keeps SQLite from scanning the jobs of all repositories by status.
                query.push(sql!(format!("AND {run}.status || '' = $1"), status));
            }
        }
        jobs.push(sql!(format!("AND {IS_SHOWN_JOB} AND {IS_UNBLOCKED_JOB}")));
        if filter.is_from_ci {
            reported.push(sql!("AND c.creator_id = $1", ACTIONS_ACCOUNT));
        }
        if !filter.with_replaced {
            reported.push(sql!("AND c.is_latest = 1"));
            jobs.push(sql!("AND j.superseded IS NULL"));
        }
        let query = union(scope, &reported, &jobs, "ORDER BY created DESC, name, id");
        self.db.fetch_page(query, slice).await
    }

    /// Loads the texts of check runs by their ids.
    #[boxed::future]
    pub async fn outputs(
        &self,
        scope: Scope,
        ids: &[i64],
    ) -> Result<HashMap<i64, Output>, DbError> {
        let mut outputs = HashMap::new();
        for ids in ids.chunks(IDS_PER_QUERY) {
            let select = "SELECT id, run_id, summary, body, images FROM check_runs WHERE repository_id + 0 = $1";
            let query = SqlBuilder::new(sql!(select, scope.repository))
                .push_in("AND id", ids)
                .build();
            let rows: Vec<(i64, Option<i64>, String, String, String)> =
                self.db.fetch_all(query).await?;
            for (id, run, summary, text, images) in rows {
                if run.is_none() || scope.with_jobs {
                    outputs.insert(
                        id,
                        Output {
                            summary,
                            text,
                            images,
                        },
                    );
                }
            }
        }
        Ok(outputs)
    }
}
