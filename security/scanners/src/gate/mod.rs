//! The security gate before deployments: it scans the deployed commit, on any branch or tag.

mod api;
mod content_purge;
mod scan;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ci_engine::{DeploymentGate, Engine, Json, Verdict};
use domain::repositories::PurgeStep;
use domain::{DbError, Repository, RepositoryKey};
use frontend_core::Module;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{ApiRouter, extension};
use platform_db::{Batch, Schema, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress, Registry};
use review_findings::{Findings, Policy, Scanner, Scope, purge_rows};
use runtime::Timestamp;
use scan_core::Severity;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use self::scan::{ScanCommit, TreeSecrets};
use crate::sast::SastScanner;

/// The most findings that are kept of one commit.
const KEPT_FINDINGS: usize = 500;

/// The time for which a failed scan refuses deployments before it is tried again.
const FAILURE_LIFETIME: Duration = Duration::from_secs(120);

/// The time for which a deployment waits for a marked finding to be dismissed.
const MARKER_WAIT: Duration = Duration::from_secs(120);

/// `version` stands for the scanners' rules, the advisories and the dismissals. `failure` is empty after a complete scan.
const SCHEMA: Schema = Schema {
    module: "deployment_gate",
    migrations: &[(
        "scans of commits",
        "
CREATE TABLE security_commit_scans (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    commit_sha TEXT NOT NULL,
    version TEXT NOT NULL,
    failure TEXT NOT NULL,
    findings TEXT NOT NULL,
    completed BIGINT NOT NULL,
    CONSTRAINT security_commit_scans_commit UNIQUE (repository_id, commit_sha)
)
",
    )],
};

/// A finding in a scanned commit.
#[derive(Clone, Serialize, Deserialize)]
struct CommitFinding {
    fingerprint: String,
    severity: Severity,
    title: String,
    path: String,
    line: u32,
    #[serde(default)]
    is_marked: bool,
}

/// The stored scan of a commit.
#[derive(Deserialize)]
struct CommitScan {
    version: String,
    failure: String,
    /// The most severe first, including dismissed ones.
    findings: Json<Vec<CommitFinding>>,
    completed: Timestamp,
}

/// The gate and its scans. It needs [`ScanModule`](review_findings::ScanModule). Cheap to clone.
#[derive(Clone, Debug)]
pub struct GateModule {
    findings: Findings,
    scanners: Arc<[Arc<dyn Scanner>]>,
}

impl GateModule {
    /// Creates the module as the engine's gate. It scans for secrets and weaknesses, then runs `others`.
    pub fn new(engine: &Engine, findings: &Findings, others: Vec<Arc<dyn Scanner>>) -> Self {
        let mut scanners: Vec<Arc<dyn Scanner>> =
            vec![Arc::new(TreeSecrets), Arc::new(SastScanner(None))];
        scanners.extend(others);
        let gate = Self {
            findings: findings.clone(),
            scanners: scanners.into(),
        };
        engine.set_deployment_gate(gate.clone());
        gate
    }

    /// Returns a text that changes whenever a commit could give other findings.
    async fn version(&self, repository: RepositoryKey, policy: &Policy) -> Result<String, DbError> {
        let mut hash = Sha256::new_with_prefix(policy.unchecked_files.as_str());
        // A scan stores fingerprints, and a finding that is dismissed later may have taken one of them since.
        let dismissals = "SELECT count(*) AS total, coalesce(max(created_at), 0) AS latest \
                          FROM security_dismissals WHERE repository_id = $1";
        let (total, latest): (i64, i64) = self
            .findings
            .db
            .fetch_one(sql!(dismissals, repository))
            .await?;
        hash.update(format!(" {total} {latest}\n"));
        for scanner in self.scanners.iter() {
            let version = scanner.version(policy).await;
            let version = version.map_err(|error| DbError::Encode(error.to_string()))?;
            hash.update(format!("{} {version}\n", scanner.source()));
        }
        Ok(hex::encode(hash.finalize()))
    }

    async fn stored(
        &self,
        repository: RepositoryKey,
        commit: &str,
    ) -> Result<Option<CommitScan>, DbError> {
        let query = "SELECT version, failure, findings, completed FROM security_commit_scans \
                     WHERE repository_id = $1 AND commit_sha = $2";
        self.findings
            .db
            .fetch_optional(sql!(query, repository, commit))
            .await
    }

    fn is_current(&self, scan: &CommitScan, version: &str) -> bool {
        let is_recent = self.findings.db.now().since(scan.completed) < FAILURE_LIFETIME;
        scan.version == version && (scan.failure.is_empty() || is_recent)
    }

    /// Returns the findings of a scan that are not dismissed.
    async fn open_findings(
        &self,
        repository: RepositoryKey,
        scan: &CommitScan,
    ) -> Result<Vec<CommitFinding>, DbError> {
        let query = "SELECT fingerprint FROM security_dismissals WHERE repository_id = $1";
        let query = SqlBuilder::new(sql!(query, repository))
            .push_in(
                "AND fingerprint",
                scan.findings.iter().map(|it| &it.fingerprint),
            )
            .build();
        let dismissed: Vec<String> = self.findings.db.fetch_all(query).await?;
        let dismissed: HashSet<String> = dismissed.into_iter().collect();
        let mut open = scan.findings.0.clone();
        open.retain(|it| !dismissed.contains(&it.fingerprint));
        Ok(open)
    }
}

#[async_trait]
impl DeploymentGate for GateModule {
    async fn check(
        &self,
        repository: &Repository,
        commit: &str,
        severity: &str,
    ) -> ci_engine::Result<Verdict> {
        let (db, policy) = (&self.findings.db, self.findings.policy(repository).await?);
        let refuse = |reason: String| Ok(Verdict::Refused(reason));
        let Some(least) = Severity::parse(severity) else {
            return refuse(format!("“{severity}” is not a severity"));
        };
        if !policy.scanning {
            return refuse("security scanning is off for this repository".to_owned());
        }
        let version = self.version(repository.key, &policy).await?;
        let scan = self.stored(repository.key, commit).await?;
        let Some(scan) = scan.filter(|scan| self.is_current(scan, &version)) else {
            let (repository, commit, mut batch) = (repository.key, commit.to_owned(), Batch::new());
            ScanCommit { repository, commit }.enqueue(db, &mut batch)?;
            db.execute(batch).await?;
            return Ok(Verdict::Pending);
        };
        // Readers of the run see the reason, but only writers may see the findings.
        let open = self.open_findings(repository.key, &scan).await?;
        // The scan of the default branch decides whether a marker is a dismissal, and may not have seen this commit yet.
        let is_awaited = |it: &CommitFinding| it.is_marked && it.severity >= least;
        if open.iter().any(is_awaited) && db.now().since(scan.completed) < MARKER_WAIT {
            let mut batch = Batch::new();
            self.findings
                .request_scan(&mut batch, repository.key, Scope::DefaultBranch)?;
            db.execute(batch).await?;
            return Ok(Verdict::Pending);
        }
        let last_kept = scan.findings.get(KEPT_FINDINGS - 1);
        match open.iter().filter(|it| it.severity >= least).count() {
            0 if !scan.failure.is_empty() => {
                refuse("the security scan of the commit is incomplete".to_owned())
            }
            0 if last_kept.is_some_and(|it| it.severity >= least) => refuse(format!(
                "the commit has over {KEPT_FINDINGS} security findings, too many to judge"
            )),
            0 => Ok(Verdict::Clear),
            1 => refuse(format!(
                "the commit has 1 open security finding of at least {least} severity"
            )),
            count => refuse(format!(
                "the commit has {count} open security findings of at least {least} severity"
            )),
        }
    }
}

#[async_trait]
impl PurgeStep for GateModule {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        purge_rows(
            &self.findings.state.forge,
            &["security_commit_scans"],
            repository,
        )
        .await
    }
}

impl Module for GateModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(frontend_core::routes!(api::get))
            .layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::scan_commit);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.findings.state.forge, content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }
}
