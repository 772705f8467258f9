//! Everything that counts for a commit, each once: as a check run or else as a status.

use std::collections::{HashMap, HashSet};

use domain::DbError;
use domain::statuses::{Status, StatusState};
use git_id::ObjectId;
use platform_db::sql;
use storage_node_api::limits::MAX_ROWS;

use crate::limits::{IDS_PER_QUERY, RUNS_PER_QUERY};
use crate::run::{IS_SHOWN_JOB, select_jobs, select_reported};
use crate::{CheckRun, Checks, Scope};

/// The checks that merge requirements see on a commit.
#[derive(Clone, Debug)]
pub struct Rollup {
    /// Their combined state: `Success`, `Pending` or `Failure`.
    pub state: StatusState,
    /// The statuses for which no check run stands. They include those of a CI run that has no jobs,
    /// was deleted, or is hidden from the viewer.
    pub statuses: Vec<Status>,
    /// The check runs, by name.
    pub runs: Vec<CheckRun>,
}

impl Checks {
    /// Returns the rollup of each commit that has statuses or check runs.
    #[boxed::future]
    pub async fn rollups(
        &self,
        scope: Scope,
        commits: &[ObjectId],
    ) -> Result<HashMap<ObjectId, Rollup>, DbError> {
        let commits = Vec::from_iter(commits.iter().copied().collect::<HashSet<_>>());
        let statuses = &self.engine.state.forge.statuses;
        let statuses = statuses.latest_of_all(scope.repository, &commits).await?;
        let runs = self.mirrored_by(scope, &statuses).await?;
        let found: HashSet<i64> = runs.iter().flat_map(|run| [run.id, run.suite_id]).collect();
        let mut rollups = HashMap::new();
        for status in statuses {
            let Ok(commit) = status.commit_id.parse::<ObjectId>() else {
                continue;
            };
            let rollup = rollups.entry(commit).or_insert(Rollup {
                state: StatusState::Success,
                statuses: Vec::new(),
                runs: Vec::new(),
            });
            rollup.state =
                StatusState::combine([rollup.state, status.state]).unwrap_or(status.state);
            let source = status.check_run_id.or_else(|| status.workflow_run_id());
            if source.is_none_or(|id| !found.contains(&id)) {
                rollup.statuses.push(status);
            }
        }
        for run in runs {
            let commit = run.head_sha.parse::<ObjectId>().ok();
            if let Some(rollup) = commit.and_then(|commit| rollups.get_mut(&commit)) {
                rollup.runs.push(run);
            }
        }
        Ok(rollups)
    }

    /// Loads the check runs, and the jobs of the CI runs, that some statuses mirror.
    #[boxed::future]
    pub async fn mirrored_by(
        &self,
        scope: Scope,
        statuses: &[Status],
    ) -> Result<Vec<CheckRun>, DbError> {
        let reported = Vec::from_iter(statuses.iter().filter_map(|it| it.check_run_id));
        let of_runs = statuses
            .iter()
            .filter(|it| scope.with_jobs && it.job_name().is_none());
        let workflow_runs = Vec::from_iter(of_runs.filter_map(Status::workflow_run_id));
        let mut runs: Vec<CheckRun> = Vec::new();
        for ids in reported.chunks(IDS_PER_QUERY) {
            let query = select_reported(scope).push_in("AND c.id", ids).build();
            runs.append(&mut self.db.fetch_all(query).await?);
        }
        for ids in workflow_runs.chunks(RUNS_PER_QUERY) {
            let rest = sql!(
                format!("AND j.superseded IS NULL AND {IS_SHOWN_JOB} ORDER BY j.id LIMIT $1"),
                MAX_ROWS
            );
            let query = select_jobs(scope)
                .push_in("AND r.id", ids)
                .push(rest)
                .build();
            runs.append(&mut self.db.fetch_all(query).await?);
        }
        runs.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        Ok(runs)
    }
}
