//! The job that scans one commit for the gate.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ci_engine::Json;
use domain::{DbError, Repository, RepositoryKey};
use frontend_core::error::{error_chain, public_message};
use git_store::{View, ViewError};
use platform_db::sql;
use platform_jobs::{Job, JobError, Lane, Progress};
use review_findings::{
    Policy, Report, Scanner, Scope, Selection, Target, UncheckedFiles, walk_changes,
};
use scan_core::{Finding, SkipReason, excerpt};
use serde::{Deserialize, Serialize};

use super::{CommitFinding, GateModule, KEPT_FINDINGS};
use crate::history::SCAN_TIMEOUT;

/// The time for all scanners together.
const SCAN_TIME: Duration = Duration::from_secs(15 * 60);

/// The age at which the next scan in a repository removes an earlier one.
const SCAN_LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// The largest file that is searched for secrets.
const SECRET_FILE_BYTES: u64 = 2 << 20;

/// The characters that are kept of a title, a path or a failure.
const TEXT_CHARS: usize = 150;

#[derive(Serialize, Deserialize)]
pub(super) struct ScanCommit {
    pub(super) repository: RepositoryKey,
    pub(super) commit: String,
}

impl Job for ScanCommit {
    const NAME: &'static str = "security.scan_commit";
    const IS_SCAN: bool = true;
    const TIMEOUT: Duration = Duration::from_secs(20 * 60);
    const LANE: Lane = Lane::Own(2);

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.repository, self.commit))
    }
}

/// Searches the files of a commit for secrets, without its history.
#[derive(Debug)]
pub(super) struct TreeSecrets;

#[async_trait]
impl Scanner for TreeSecrets {
    fn source(&self) -> &str {
        "secrets"
    }

    async fn version(&self, policy: &Policy) -> Result<String, JobError> {
        Ok(crate::rules::version(policy))
    }

    async fn scan(&self, target: &Target, policy: &Policy) -> Result<Report, JobError> {
        let (range, rules) = ((None, target.commit), crate::rules::compile(policy)?);
        let selection = Selection {
            wanted: |_| true,
            max_bytes: SECRET_FILE_BYTES,
        };
        let scan = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            let mut report = Report::default();
            let mut walk = walk_changes(services, range, selection, |change| {
                if let Some(file) = change.new.filter(|it| !rules.allows(&it.path)) {
                    match rules.find(&file, services.cancel) {
                        Some(secrets) => report.findings.extend(secrets.into_findings()),
                        None => report.is_partial = true,
                    }
                }
            })?;
            walk.skipped.retain(|it| !rules.allows(&it.path));
            Ok((report, walk))
        });
        let (mut report, walk) = scan.await?;
        walk.finish(target, &mut report);
        Ok(report)
    }
}

fn describe(error: &JobError) -> String {
    match (
        error.downcast_ref::<ViewError>(),
        error.downcast_ref::<DbError>(),
    ) {
        (Some(error), _) => public_message(error),
        (_, Some(error)) => public_message(error),
        _ => error.to_string(),
    }
}

impl GateModule {
    /// Keeps the most severe findings, each once, with the fingerprints that dismissals refer to.
    async fn condense(
        &self,
        target: &Target,
        mut findings: Vec<Finding>,
    ) -> Result<Vec<CommitFinding>, JobError> {
        findings.retain(|it| it.category.is_security());
        let mut report = Report {
            findings,
            causes: Some(scan_sast::causes),
            ..Report::default()
        };
        report.deduplicate();
        report.findings.truncate(KEPT_FINDINGS);
        let fingerprints = self.findings.fingerprints(target, &report).await?;
        let all = report.findings.into_iter().zip(fingerprints);
        let all = all.map(|(it, fingerprint)| CommitFinding {
            fingerprint,
            severity: it.severity,
            title: excerpt(&it.title, TEXT_CHARS),
            path: excerpt(&it.path, TEXT_CHARS),
            line: it.line,
            is_marked: it.is_marked,
        });
        Ok(all.collect())
    }

    /// Returns the findings, and a failure if advisories are missing or stale.
    async fn run_scanners(
        &self,
        repository: &Repository,
        commit: &str,
        policy: &Policy,
    ) -> Result<(Vec<CommitFinding>, String), JobError> {
        let view = Box::pin(View::open(&self.findings.state.git, repository)).await?;
        let target = Target {
            repository: repository.clone(),
            view: Arc::new(view),
            scope: Scope::DefaultBranch,
            commit: commit.parse()?,
            base: None,
        };
        let (mut findings, mut failure) = (Vec::new(), String::new());
        for scanner in self.scanners.iter() {
            let report = scanner.scan(&target, policy).await?;
            if report.is_partial {
                return Err(format!("the scanner {} reached a limit", scanner.source()).into());
            }
            let reasons = [SkipReason::NoAdvisories, SkipReason::StaleAdvisories];
            if policy.unchecked_files != UncheckedFiles::Allow
                && let Some(file) = report
                    .skipped
                    .iter()
                    .find(|it| reasons.contains(&it.reason))
            {
                failure = excerpt(&format!("Not checked: {file}"), TEXT_CHARS);
            }
            findings.extend(report.findings);
        }
        Ok((self.condense(&target, findings).await?, failure))
    }

    pub(super) async fn scan_commit(self, job: ScanCommit) -> Result<Progress, JobError> {
        let (db, key) = (&self.findings.db, job.repository);
        let Some(repository) = self.findings.state.forge.repositories.by_key(key).await? else {
            return Ok(Progress::Done);
        };
        let policy = self.findings.policy(&repository).await?;
        let version = self.version(key, &policy).await?;
        let stored = self.stored(key, &job.commit).await?;
        if stored.is_some_and(|scan| self.is_current(&scan, &version)) {
            return Ok(Progress::Done);
        }
        let result = tokio::select! {
            result = Box::pin(self.run_scanners(&repository, &job.commit, &policy)) => result,
            () = db.runtime().clock.sleep(SCAN_TIME) => Err(ViewError::TimedOut.into()),
        };
        let (findings, failure) = match result {
            Ok(scan) => scan,
            Err(error) => {
                tracing::warn!(repo.key = %key, error = %error_chain(&*error), "the scan before a deployment failed");
                (
                    Vec::new(),
                    excerpt(
                        &format!("The scan failed: {}", describe(&error)),
                        TEXT_CHARS,
                    ),
                )
            }
        };
        let oldest = db
            .now()
            .millis()
            .saturating_sub(SCAN_LIFETIME.as_secs() * 1000);
        let delete = "DELETE FROM security_commit_scans WHERE repository_id = $1 AND (commit_sha = $2 OR completed < $3)";
        let insert = "INSERT INTO security_commit_scans (id, repository_id, commit_sha, version, failure, findings, completed) \
                      SELECT $1, id, $3, $4, $5, $6, $7 FROM repositories WHERE id = $2";
        let insert = sql!(
            insert,
            db.new_id(),
            key,
            job.commit,
            version,
            failure,
            Json(findings),
            db.now()
        );
        db.execute(vec![sql!(delete, key, job.commit, oldest), insert])
            .await?;
        Ok(Progress::Done)
    }
}
