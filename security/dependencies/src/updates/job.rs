//! The job that opens, rebuilds and closes the update pull requests of a repository.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use domain::{DbError, Repository, RepositoryKey};
use frontend_core::api::ApiError;
use git_id::{ObjectId, RefName};
use git_store::View;
use platform_db::{Batch, Statement};
use platform_jobs::{Job, JobError, Lane, Progress};
use review_findings::{FindingsChanged, Scope};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tracker_core::{Change, IssueChanged};

use super::Updates;
use super::candidates::Candidate;
use super::store::{Outcome, Row, accepts_updates};
use crate::scanner::Inventory;

/// The number of open pull requests at which automatic updates wait.
const OPEN_AUTOMATIC: usize = 5;
/// The number at which requests are refused too.
pub(super) const OPEN_REQUESTED: usize = 20;
/// The time after which a scan tries a failed update again.
const RETRY_AFTER: Duration = Duration::from_secs(20 * 3600);
/// The time after which the job yields to others.
const ROUND_TIME: Duration = Duration::from_secs(60);
/// The most rows that one batch writes.
const ROWS_PER_BATCH: usize = 100;

#[derive(Serialize, Deserialize)]
pub(super) struct UpdateDependencies(pub(super) RepositoryKey);

impl Job for UpdateDependencies {
    const NAME: &'static str = "dependencies.update";
    const LANE: Lane = Lane::Own(super::CONCURRENT_JOBS);

    fn owner(&self) -> Option<Statement> {
        Some(self.0.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.0.to_string())
    }
}

/// The state in which a job found its repository.
pub(super) struct Run {
    pub(super) repository: Repository,
    pub(super) view: View,
    /// The default branch.
    pub(super) branch: String,
    pub(super) commit: ObjectId,
    started: Timestamp,
    is_automatic: bool,
    /// The open updates that conflict with the default branch.
    conflicting: HashSet<u64>,
}

impl Run {
    fn is_due(&self, row: &Row) -> bool {
        row.is_requested
            || match row.pull_number {
                Some(number) => {
                    self.conflicting.contains(&number)
                        && row.commit_sha != Some(self.commit.to_string())
                }
                None => {
                    self.is_automatic
                        && row
                            .attempted_at
                            .is_none_or(|it| self.started.since(it) > RETRY_AFTER)
                }
            }
    }
}

impl Updates {
    pub(super) async fn findings_changed(
        self,
        event: FindingsChanged,
    ) -> Result<Progress, JobError> {
        if event.scope == Scope::DefaultBranch {
            self.wake(event.repository).await?;
        }
        Ok(Progress::Done)
    }

    /// A pull request that ends may make room for the next update.
    pub(super) async fn issue_changed(self, event: IssueChanged) -> Result<Progress, JobError> {
        if event.is_pull && matches!(event.change, Change::Closed { .. } | Change::Merged { .. }) {
            self.wake(event.repository).await?;
        }
        Ok(Progress::Done)
    }

    /// Enqueues the job, if a repository uses updates.
    async fn wake(&self, key: RepositoryKey) -> Result<(), DbError> {
        let Some(repository) = self.findings.state.forge.repositories.by_key(key).await? else {
            return Ok(());
        };
        if self.findings.policy(&repository).await?.dependency_updates
            || !self.open_numbers(key).await?.is_empty()
        {
            let mut batch = Batch::new();
            UpdateDependencies(key).enqueue(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    pub(super) async fn run(self, job: UpdateDependencies) -> Result<Progress, JobError> {
        let Some(run) = Box::pin(self.start(job.0)).await? else {
            return Ok(Progress::Done);
        };
        let (key, commit) = (job.0, run.commit.to_string());
        let rows = self.rows(key).await?;
        if rows.values().any(|it| run.is_due(it)) {
            let items = Box::pin(Inventory::read(&run.view, (None, run.commit)))
                .await?
                .new;
            let (mut candidates, mut others) = self.candidates(&items, rows).await?;
            others.retain(|it| run.is_due(&it.0));
            candidates.retain(|it| it.members.iter().any(|it| run.is_due(&it.row)));
            let refusals =
                Vec::from_iter(others.iter().map(|it| {
                    self.record(key, &commit, &it.0, &Outcome::Refused(it.1.to_owned()))
                }));
            self.save(refusals).await?;
            for candidate in candidates {
                let is_postponed = Box::pin(self.update(&run, &candidate)).await?;
                if !is_postponed && self.db.now().since(run.started) > ROUND_TIME {
                    return Ok(Progress::More);
                }
            }
        }
        Box::pin(self.close_obsolete(&run)).await?;
        Ok(Progress::Done)
    }

    async fn start(&self, key: RepositoryKey) -> Result<Option<Run>, JobError> {
        let state = &self.findings.state;
        let Some(repository) = state
            .forge
            .repositories
            .by_key(key)
            .await?
            .filter(accepts_updates)
        else {
            return Ok(None);
        };
        let (view, policy) = (
            View::open(&state.git, &repository).await?,
            self.findings.policy(&repository).await?,
        );
        let branch = view
            .refs()
            .head_target()
            .and_then(RefName::as_branch)
            .map(str::to_owned);
        let Some((branch, commit)) = branch.zip(view.refs().head_id()) else {
            return Ok(None);
        };
        let conflicting = self.conflicting(&repository).await?;
        let (started, is_automatic) = (self.db.now(), policy.scanning && policy.dependency_updates);
        Ok(Some(Run {
            repository,
            view,
            branch,
            commit,
            started,
            is_automatic,
            conflicting,
        }))
    }

    async fn save(&self, statements: Vec<Statement>) -> Result<(), DbError> {
        for chunk in statements.chunks(ROWS_PER_BATCH) {
            let mut batch = Batch::new();
            batch.extend(chunk.to_vec());
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Attempts one update and records the outcome. Returns whether it was postponed.
    async fn update(&self, run: &Run, candidate: &Candidate) -> Result<bool, JobError> {
        let (outcome, refusals) = match Box::pin(self.attempt(run, candidate)).await {
            Ok(result) => result,
            // A conflict means that a push changed the files meanwhile.
            Err(error) if matches!(error.status().as_u16(), 409 | 429 | 500..) => {
                return Err(error.message().into());
            }
            Err(error) => (
                Outcome::Refused(error.message().to_owned()),
                BTreeMap::new(),
            ),
        };
        let (is_postponed, mut statements) = (matches!(outcome, Outcome::Postponed(_)), Vec::new());
        for member in &candidate.members {
            let (row, own) = (
                &member.row,
                refusals.get(&member.path).cloned().map(Outcome::Refused),
            );
            let was_postponed =
                !row.is_requested && row.commit_sha.is_some() && row.attempted_at.is_none();
            if !(is_postponed && was_postponed) {
                statements.push(self.record(
                    run.repository.key,
                    &run.commit.to_string(),
                    row,
                    own.as_ref().unwrap_or(&outcome),
                ));
            }
        }
        self.save(statements).await?;
        Ok(is_postponed)
    }

    /// Returns the outcome of an update, and the reason for each file that it leaves out.
    async fn attempt(
        &self,
        run: &Run,
        candidate: &Candidate,
    ) -> Result<(Outcome, BTreeMap<String, String>), ApiError> {
        let to = self.fixed_version(candidate).await?;
        let to = to.ok_or_else(|| {
            ApiError::invalid("each fixed version has other known vulnerabilities")
        })?;
        let earlier = self
            .latest_pull(&run.repository, &candidate.branch(&to))
            .await?;
        let earlier = earlier.filter(|it| it.is_open() || !candidate.is_requested());
        let mut others = self.open_numbers(run.repository.key).await?;
        others.retain(|number| {
            candidate
                .members
                .iter()
                .all(|it| it.row.pull_number != Some(*number))
        });
        let limit = if candidate.is_requested() {
            OPEN_REQUESTED
        } else {
            OPEN_AUTOMATIC
        };
        if earlier.is_none() && others.len() >= limit {
            let reason = format!("the limit of {limit} open update pull requests is reached");
            return Ok((Outcome::Postponed(reason), BTreeMap::new()));
        }
        let plan = Box::pin(self.plan(run, candidate, &to)).await?;
        let outcome = match earlier {
            _ if plan.files.is_empty() => {
                Outcome::Refused("its edits contradict each other".to_owned())
            }
            None => {
                Box::pin(self.push(run, candidate, &to, plan.files)).await?;
                Outcome::Pull(Box::pin(self.open(run, candidate, &to)).await?)
            }
            Some(pull) => {
                let has_grown = candidate.members.iter().any(|it| {
                    it.row.pull_number.is_none() && !plan.refusals.contains_key(&it.path)
                });
                if pull.is_open() && (has_grown || run.conflicting.contains(&pull.number())) {
                    Box::pin(self.push(run, candidate, &to, plan.files)).await?;
                }
                Outcome::Pull(pull.number())
            }
        };
        Ok((outcome, plan.refusals))
    }
}
