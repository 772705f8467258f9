//! Check suites: CI runs, and one per commit for its reported check runs.

use domain::{DbError, Page, Repository, Slice, Viewer};
use git_id::ObjectId;
use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::limits::IDS_PER_QUERY;
use crate::run::{IS_SHOWN_JOB, IS_UNBLOCKED_JOB, of_commit, union};
use crate::{CheckConclusion, CheckError, CheckStatus, Checks, Scope};

/// A group of check runs.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct CheckSuite {
    /// Its id, which for a CI run is the run's.
    pub id: i64,
    /// Its commit's id in hexadecimal.
    pub head_sha: String,
    /// The branch or tag of a CI run.
    pub head_branch: Option<String>,
    /// Whether it is a CI run.
    pub is_workflow_run: bool,
    /// The workflow of a CI run.
    pub workflow_id: Option<i64>,
    /// The name of that workflow.
    pub workflow_name: Option<String>,
    /// The event that started a CI run.
    pub event: Option<String>,
    /// The number of a CI run.
    pub run_number: Option<u64>,
    /// Its progress.
    pub status: CheckStatus,
    /// The worst result of its check runs, once all are completed.
    pub conclusion: Option<CheckConclusion>,
    /// The number of its check runs, without replaced ones.
    pub run_count: u64,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
}

/// Selects suites. The default is all.
#[derive(Clone, Debug, Default)]
pub struct SuiteFilter {
    /// Only those with a check run of this name.
    pub check_name: Option<String>,
    /// Only CI runs.
    pub is_workflow_run: bool,
}

/// The current check runs of the suite `s`, and the current jobs of the run `s`.
const RUNS: &str = "FROM check_runs c \
    WHERE c.repository_id = s.repository_id AND c.head_sha = s.head_sha AND c.is_latest = 1";
const JOBS: &str = "FROM ci_jobs j WHERE j.run_id = s.id AND j.superseded IS NULL";

/// Selects the suites of reported check runs, and CI runs, both as `s`.
fn select(scope: Scope, condition: &Statement) -> [SqlBuilder; 2] {
    let reported = format!(
        "SELECT s.id AS id, s.head_sha, CAST(NULL AS TEXT) AS head_branch, 0 AS is_workflow_run, \
         CAST(NULL AS BIGINT) AS workflow_id, CAST(NULL AS TEXT) AS workflow_name, \
         CAST(NULL AS TEXT) AS event, CAST(NULL AS BIGINT) AS run_number, \
         (SELECT CASE count(DISTINCT c.status) WHEN 0 THEN 'queued' WHEN 1 THEN min(c.status) \
          ELSE 'in_progress' END {RUNS}) AS status, \
         (SELECT c.conclusion {RUNS} ORDER BY CASE c.conclusion WHEN 'action_required' THEN 1 \
          WHEN 'failure' THEN 2 WHEN 'timed_out' THEN 3 WHEN 'cancelled' THEN 4 WHEN 'success' THEN 5 \
          WHEN 'neutral' THEN 6 WHEN 'skipped' THEN 7 ELSE 0 END LIMIT 1) AS conclusion, \
         (SELECT count(*) {RUNS}) AS run_count, s.created AS created, s.updated FROM check_suites s"
    );
    let ci = format!(
        "SELECT s.id, s.head_sha, s.head_branch, 1 AS is_workflow_run, s.workflow_id, \
         s.name AS workflow_name, s.event, s.number AS run_number, s.status, s.conclusion, \
         (SELECT count(*) {JOBS} AND {IS_SHOWN_JOB} AND {IS_UNBLOCKED_JOB}) AS run_count, \
         s.created + 0 AS created, coalesce(s.completed, s.started) AS updated FROM ci_runs s"
    );
    [reported, ci].map(|select| {
        let mut query = SqlBuilder::new(sql!(
            format!("{select} WHERE s.repository_id + 0 = $1"),
            scope.repository
        ));
        query.push(condition.clone());
        query
    })
}

impl Checks {
    /// Finds a suite.
    #[boxed::future]
    pub async fn suite(&self, scope: Scope, id: i64) -> Result<Option<CheckSuite>, DbError> {
        Ok(self.suites_by_id(scope, &[id]).await?.pop())
    }

    /// Finds suites, in no particular order.
    #[boxed::future]
    pub async fn suites_by_id(
        &self,
        scope: Scope,
        ids: &[i64],
    ) -> Result<Vec<CheckSuite>, DbError> {
        let mut suites = Vec::new();
        for ids in ids.chunks(IDS_PER_QUERY) {
            let condition = SqlBuilder::new(sql!("AND")).push_in("s.id", ids).build();
            let [reported, ci] = select(scope, &condition);
            suites.extend(
                self.db
                    .fetch_all::<CheckSuite>(union(scope, &reported, &ci, ""))
                    .await?,
            );
        }
        Ok(suites)
    }

    /// Lists a commit's suites, the oldest first.
    #[boxed::future]
    pub async fn suites(
        &self,
        scope: Scope,
        commit: &ObjectId,
        filter: &SuiteFilter,
        slice: Slice,
    ) -> Result<Page<CheckSuite>, DbError> {
        self.suites_of_commits(scope, &[*commit], filter, slice)
            .await
    }

    /// Like [`Self::suites`], as one list for a page of commits.
    #[boxed::future]
    pub async fn suites_of_commits(
        &self,
        scope: Scope,
        commits: &[ObjectId],
        filter: &SuiteFilter,
        slice: Slice,
    ) -> Result<Page<CheckSuite>, DbError> {
        let commits: Vec<String> = commits.iter().map(ObjectId::to_string).collect();
        let condition = SqlBuilder::new(sql!("AND s.repository_id = $1", scope.repository))
            .push_in("AND s.head_sha", &commits)
            .build();
        let [mut reported, mut ci] = select(scope, &condition);
        if let Some(name) = &filter.check_name {
            for (query, rows) in [(&mut reported, RUNS), (&mut ci, JOBS)] {
                let has_name = format!("AND EXISTS (SELECT 1 {rows} AND name = $1)");
                query.push(sql!(has_name, name.replace('\0', "\n")));
            }
        }
        if filter.is_workflow_run {
            reported.push(sql!("AND 1 = 0"));
        }
        self.db
            .fetch_page(union(scope, &reported, &ci, "ORDER BY created, id"), slice)
            .await
    }

    /// Returns the suite for a commit's reported check runs, and whether this call created it.
    #[boxed::future]
    pub async fn ensure_suite(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        commit: &ObjectId,
    ) -> Result<(CheckSuite, bool), CheckError> {
        let scope = Scope::for_writing(viewer, repository)?;
        let (id, commit) = (self.db.new_id(), commit.to_string());
        self.db
            .execute(self.upsert_suite(scope, &commit, id))
            .await?;
        let [reported, _] = select(scope, &of_commit(scope, "s", &commit));
        let suite: CheckSuite = self.db.fetch_one(reported.build()).await?;
        let is_new = suite.id == id;
        Ok((suite, is_new))
    }

    /// Returns the statement that creates a commit's suite with an id, or marks it as changed.
    pub(crate) fn upsert_suite(&self, scope: Scope, commit: &str, id: i64) -> Statement {
        let upsert = "INSERT INTO check_suites (id, repository_id, head_sha, created, updated) \
            VALUES ($1, $2, $3, $4, $4) ON CONFLICT (repository_id, head_sha) DO UPDATE SET updated = $4";
        sql!(upsert, id, scope.repository, commit, self.db.now())
    }
}
