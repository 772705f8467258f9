//! The rows of scans.

use domain::{DbError, RepositoryKey};
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::JobError;
use scan_core::excerpt;

use crate::limits::{PATH_CHARS, ROWS_PER_QUERY};
use crate::model::to_json;
use crate::record::PreparedReport;
use crate::recorder::Recorder;
use crate::skipped::SkippedFiles;
use crate::{Extent, Findings, Scan, ScanStatus, Scope, Target};

/// The most warnings that a scan keeps.
const LISTED_WARNINGS: usize = 20;

/// The start of a query for [`Scan`]s.
pub(crate) const SELECT: &str = "SELECT pull_number, scan_type, commit_sha, base_sha, status, is_required, \
    is_partial, skipped, skipped AS old_gaps, skipped_count, unchecked_count, unsupported_count, unchecked_hash, \
    accepted_hash, warnings, started_at, completed_at, scanned_sha, version FROM security_scans";

const SAME: &str = "WHERE repository_id = $1 AND pull_number = $2 AND scan_type = $3";

impl Target {
    /// Returns the value of `base_sha`.
    pub(crate) fn merge_base(&self) -> String {
        let base = self.base.filter(|_| self.scope != Scope::DefaultBranch);
        base.map(|base| base.to_string()).unwrap_or_default()
    }
}

impl Findings {
    /// Deletes the record of a source's scan. Its findings are kept.
    #[boxed::future]
    pub async fn delete_scan(
        &self,
        repository: RepositoryKey,
        scope: Scope,
        source: &str,
    ) -> Result<(), DbError> {
        let delete = "DELETE FROM security_scans \
                      WHERE repository_id = $1 AND pull_number = $2 AND scan_type = $3";
        let delete = sql!(delete, repository, scope, source);
        self.db.execute(delete).await.map(drop)
    }

    /// Lists the latest scan of each source in a scope.
    #[boxed::future]
    pub async fn scans(
        &self,
        repository: RepositoryKey,
        scope: Scope,
    ) -> Result<Vec<Scan>, DbError> {
        let query = format!(
            "{SELECT} WHERE repository_id = $1 AND pull_number = $2 ORDER BY is_required DESC, scan_type LIMIT $3"
        );
        self.db
            .fetch_all(sql!(query, repository, scope, ROWS_PER_QUERY))
            .await
    }

    /// Executes a batch. It fails if the repository was deleted, so that no row outlives its purge.
    pub(crate) async fn write(&self, target: &Target, mut batch: Batch) -> Result<(), DbError> {
        let exists = "SELECT id FROM repositories WHERE id = $1 AND state = 'active'";
        batch.push(sql!(exists, target.repository.key).guarded(Guard::Rows(1)));
        self.db.execute(batch).await.map(drop)
    }
}

impl Recorder<'_> {
    /// Returns a statement that sets the commit and status of a source's scan.
    pub(crate) fn status(&self, source: &str, status: ScanStatus) -> Statement {
        let (db, target) = (&self.findings.db, self.target);
        let has_ended = matches!(status, ScanStatus::Completed | ScanStatus::Failed);
        sql!(
            "INSERT INTO security_scans (id, repository_id, pull_number, scan_type, commit_sha, base_sha, status, \
             is_required, started_at, completed_at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) \
             ON CONFLICT (repository_id, pull_number, scan_type) DO UPDATE SET commit_sha = excluded.commit_sha, \
             base_sha = excluded.base_sha, status = excluded.status, completed_at = excluded.completed_at, \
             started_at = CASE WHEN excluded.completed_at IS NOT NULL AND security_scans.completed_at IS NULL \
             THEN security_scans.started_at ELSE excluded.started_at END",
            db.new_id(),
            target.repository.key,
            target.scope,
            source,
            target.commit.to_string(),
            target.merge_base(),
            status,
            self.is_required,
            self.started,
            has_ended.then(|| db.now())
        )
    }

    /// Returns the statements that complete the scan of a report.
    #[boxed::future]
    pub(crate) async fn completion(
        &self,
        prepared: &PreparedReport,
    ) -> Result<Vec<Statement>, JobError> {
        let (target, key) = (self.target, self.target.repository.key);
        let (source, report) = (prepared.source.as_str(), &prepared.report);
        let mut skipped = SkippedFiles::new(source, report.skipped.clone());
        if let Extent::Paths(paths) = &report.extent {
            let mut scans = self.findings.scans(key, target.scope).await?.into_iter();
            if let Some(earlier) = scans.find(|scan| scan.source == source) {
                skipped.carry_over(earlier, paths);
            }
        }
        if target.scope != Scope::DefaultBranch {
            skipped.old_gaps = report.old_gaps.clone();
        }
        let hash = skipped.hash(target).await?;
        let warnings = report.warnings.iter().take(LISTED_WARNINGS);
        let warnings = Vec::from_iter(warnings.map(|text| excerpt(text, PATH_CHARS)));
        // The next scan cannot continue from one that ended early.
        let scanned = (!report.is_partial).then(|| target.commit.to_string());
        let update = format!(
            "UPDATE security_scans SET scanned_sha = $4, version = $5, is_partial = $6, skipped = $7, \
             skipped_count = $8, warnings = $9, unchecked_count = $10, unsupported_count = $11, \
             unchecked_hash = $12 {SAME}"
        );
        let update = sql!(
            update,
            key,
            target.scope,
            source,
            scanned.unwrap_or_default(),
            prepared.version,
            report.is_partial,
            skipped.encode()?,
            skipped.total,
            to_json(&warnings)?,
            skipped.unchecked,
            skipped.unsupported,
            hash
        );
        Ok(vec![self.status(source, ScanStatus::Completed), update])
    }

    /// Returns the statements that end a scan as failed.
    pub(crate) fn failure(&self, source: &str, message: &str) -> Result<[Statement; 2], DbError> {
        let target = self.target;
        // Some of its findings may be stored, so the next scan starts over.
        let update = format!("UPDATE security_scans SET warnings = $4, scanned_sha = '' {SAME}");
        let warnings = to_json(&[excerpt(message, PATH_CHARS)])?;
        let update = sql!(
            update,
            target.repository.key,
            target.scope,
            source,
            warnings
        );
        Ok([self.status(source, ScanStatus::Failed), update])
    }
}
