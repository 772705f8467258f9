//! The state of each finding's update, and requests for one.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{Action, DbError, Repository, RepositoryKey, Unit, Viewer, audit, authorize};
use frontend_core::api::ApiError;
use platform_db::{Batch, Schema, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::limits::{FINDINGS_PER_REPORT, TITLE_CHARS};
use review_findings::{JOINED, STATE, Scope, State, StoredFinding, purge_rows, require_person};
use runtime::Timestamp;
use scan_core::{Category, excerpt};
use serde::{Deserialize, Serialize};
use tracker_core::{Kind, authorize_participant};
use utoipa::ToSchema;

use super::Updates;
use super::job::UpdateDependencies;

/// `commit_sha` and `attempted_at` describe the last attempt, and `message` is the reason for its failure.
pub(super) const SCHEMA: Schema = Schema {
    module: "dependency_updates",
    migrations: &[(
        "the updates of findings",
        "
CREATE TABLE dependency_updates (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    fingerprint TEXT NOT NULL,
    is_requested BIGINT NOT NULL DEFAULT 0,
    pull_number BIGINT,
    message TEXT,
    commit_sha TEXT,
    attempted_at BIGINT,
    CONSTRAINT dependency_updates_finding UNIQUE (repository_id, fingerprint)
)
",
    )],
};

/// The state of a finding's update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = DependencyUpdateState)]
pub enum UpdateState {
    /// None was attempted.
    None,
    /// It was requested.
    Queued,
    /// No pull request could be made.
    Unavailable,
    /// Its pull request is open.
    Open,
    /// Its pull request was closed without a merge.
    Closed,
    /// Its pull request was merged.
    Merged,
}

/// The update of a vulnerable dependency.
#[derive(Debug, Serialize, ToSchema)]
pub struct DependencyUpdate {
    /// Its state.
    pub state: UpdateState,
    /// The number of its pull request.
    pub pull: Option<u64>,
    /// The reason why the last attempt failed.
    pub reason: Option<String>,
}

/// An open vulnerability, with its update if it has one.
#[derive(Debug, Deserialize)]
pub(super) struct Row {
    pub(super) fingerprint: String,
    content_key: String,
    pub(super) is_requested: bool,
    pub(super) pull_number: Option<u64>,
    pub(super) commit_sha: Option<String>,
    pub(super) attempted_at: Option<Timestamp>,
}

/// The result of an attempt for one finding.
#[derive(Clone, Debug)]
pub(super) enum Outcome {
    Pull(u64),
    Refused(String),
    /// A limit was reached, so the next job tries again.
    Postponed(String),
}

fn is_vulnerability(finding: &StoredFinding) -> bool {
    finding.scope == Scope::DefaultBranch
        && finding.category == Category::Dependency
        && finding.advisory.is_some()
}

/// Returns whether a repository can get a branch and a pull request.
pub(super) fn accepts_updates(repository: &Repository) -> bool {
    repository.has_unit(Unit::Pulls)
        && repository.archived.is_none()
        && repository.mirror.is_none()
        && !repository.owner.is_disabled()
}

impl Updates {
    /// Returns the update of a finding that the viewer may read, if that is a vulnerable dependency of the
    /// default branch and the viewer may read pull requests.
    #[boxed::future]
    pub async fn get(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        finding: &StoredFinding,
    ) -> Result<Option<DependencyUpdate>, DbError> {
        if !is_vulnerability(finding) || !repository.allows(viewer, Action::Read, Unit::Pulls) {
            return Ok(None);
        }
        let query = "SELECT is_requested, pull_number, message FROM dependency_updates \
                     WHERE repository_id = $1 AND fingerprint = $2";
        let row = self
            .db
            .fetch_optional(sql!(query, repository.key, finding.fingerprint))
            .await?;
        let (is_requested, number, reason): (bool, Option<u64>, Option<String>) =
            row.unwrap_or_default();
        let pull = match number {
            Some(number) => self.pulls.find(repository, number).await?,
            None => None,
        };
        let state = match &pull {
            _ if is_requested && finding.state == State::Open => UpdateState::Queued,
            Some(pull) if pull.is_open() => UpdateState::Open,
            Some(pull) if pull.merge.is_some() => UpdateState::Merged,
            Some(_) => UpdateState::Closed,
            None if reason.is_some() => UpdateState::Unavailable,
            None => UpdateState::None,
        };
        Ok(Some(DependencyUpdate {
            state,
            pull: pull.map(|it| it.number()),
            reason,
        }))
    }

    /// Queues the update of a finding, for a person who may write the code and open pull requests.
    #[boxed::future]
    pub async fn request(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        finding: &StoredFinding,
    ) -> Result<(), ApiError> {
        require_person(viewer)?;
        ApiError::require(authorize(viewer, Action::Write, Some(repository)))?;
        if !is_vulnerability(finding) || finding.state != State::Open {
            return Err(ApiError::invalid(
                "only an open vulnerability of the default branch's dependencies can be updated",
            ));
        } else if !accepts_updates(repository) {
            return Err(ApiError::invalid(
                "this repository does not accept pull requests",
            ));
        }
        authorize_participant(viewer, repository, Kind::Pull)?;
        let upsert = "INSERT INTO dependency_updates (id, repository_id, fingerprint, is_requested) VALUES ($1, $2, $3, 1) \
                      ON CONFLICT (repository_id, fingerprint) DO UPDATE SET is_requested = 1, message = NULL";
        let mut batch = Batch::from(sql!(
            upsert,
            self.db.new_id(),
            repository.key,
            finding.fingerprint
        ));
        let event = audit::Event::for_repository("dependency_update.request", repository);
        batch.push(event.detail("finding", finding.id).statement(&self.db));
        UpdateDependencies(repository.key).enqueue(&self.db, &mut batch)?;
        Ok(self.db.execute(batch).await.map(drop)?)
    }

    /// Returns the open vulnerabilities of the default branch, by the content key at their current path.
    pub(super) async fn rows(&self, key: RepositoryKey) -> Result<HashMap<String, Row>, DbError> {
        let query = format!(
            "SELECT f.fingerprint, coalesce(u.is_requested, 0) AS is_requested, u.pull_number, u.commit_sha, \
             coalesce(f.content_key, f.fingerprint) AS content_key, \
             u.attempted_at FROM {JOINED} LEFT JOIN dependency_updates u ON u.repository_id = f.repository_id \
             AND u.fingerprint = f.fingerprint WHERE f.repository_id = $1 AND f.pull_number = 0 \
             AND f.category = 'dependency' AND f.cve_id IS NOT NULL AND {STATE} = 'open' \
             ORDER BY coalesce(u.is_requested, 0) DESC, f.severity_rank DESC, f.id LIMIT $2"
        );
        let rows: Vec<Row> = self
            .db
            .fetch_all(sql!(query, key, FINDINGS_PER_REPORT as u64))
            .await?;
        Ok(rows
            .into_iter()
            .map(|it| (it.content_key.clone(), it))
            .collect())
    }

    /// Returns the statement that records an attempt. A failure keeps an earlier pull request, and a request
    /// that arrived after `row` was read stays queued.
    pub(super) fn record(
        &self,
        key: RepositoryKey,
        commit: &str,
        row: &Row,
        outcome: &Outcome,
    ) -> Statement {
        let (pull, reason, time) = match outcome {
            Outcome::Pull(number) => (Some(*number), None, Some(self.db.now())),
            Outcome::Refused(reason) => (row.pull_number, Some(reason), Some(self.db.now())),
            Outcome::Postponed(reason) => (row.pull_number, Some(reason), None),
        };
        let served = if row.is_requested {
            ", is_requested = 0"
        } else {
            ""
        };
        let upsert = format!(
            "INSERT INTO dependency_updates (id, repository_id, fingerprint, pull_number, message, commit_sha, \
             attempted_at) VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (repository_id, fingerprint) DO UPDATE SET \
             pull_number = excluded.pull_number, message = excluded.message, commit_sha = excluded.commit_sha, \
             attempted_at = excluded.attempted_at{served}"
        );
        let reason = reason.map(|it| excerpt(it, TITLE_CHARS));
        sql!(
            upsert,
            self.db.new_id(),
            key,
            row.fingerprint,
            pull,
            reason,
            commit,
            time
        )
    }

    /// Returns whether a pull request is the update of a finding that is not fixed.
    pub(super) async fn is_needed(&self, key: RepositoryKey, number: u64) -> Result<bool, DbError> {
        let query = "SELECT count(*) FROM dependency_updates u JOIN security_findings f \
                     ON f.repository_id = u.repository_id AND f.pull_number = 0 AND f.fingerprint = u.fingerprint \
                     WHERE u.repository_id = $1 AND u.pull_number = $2 AND f.resolved_at IS NULL";
        Ok(self.db.fetch_one::<u64>(sql!(query, key, number)).await? > 0)
    }
}

#[async_trait]
impl PurgeStep for Updates {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        purge_rows(
            &self.findings.state.forge,
            &["dependency_updates"],
            repository,
        )
        .await
    }
}
