//! The module's tables, and their removal.

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use domain::{Forge, Repository};
use platform_db::{Batch, Schema, sql};
use platform_jobs::{JobError, Progress};

use crate::Findings;

/// The tables of findings. A module without tables of its own returns it to wait for them.
pub const SCHEMA: Schema = Schema {
    module: "findings",
    migrations: &[
        ("scans, findings, dismissals and settings", TABLES),
        ("unchecked files and announcements", UNCHECKED),
        ("content keys and unrated findings", CONTENT_KEYS),
        ("markers", MARKERS),
        (
            "dismissals by markers",
            "ALTER TABLE security_dismissals ADD COLUMN is_marker BIGINT NOT NULL DEFAULT 0",
        ),
    ],
};

/// `pull_number` is 0 for the default branch. `security_scans` has the latest scan of each source, whose
/// `scanned_sha` and `version` are those of its last success. `severity_rank` orders severities from 0.
/// `severities` has that of each of `sources`, the highest first. Both, `skipped`, `warnings` and `settings` are JSON.
const TABLES: &str = "
CREATE TABLE security_scans (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    pull_number BIGINT NOT NULL,
    scan_type TEXT NOT NULL,
    commit_sha TEXT NOT NULL,
    base_sha TEXT NOT NULL,
    status TEXT NOT NULL,
    is_required BIGINT NOT NULL DEFAULT 0,
    is_partial BIGINT NOT NULL DEFAULT 0,
    scanned_sha TEXT NOT NULL DEFAULT '',
    version TEXT NOT NULL DEFAULT '',
    skipped TEXT NOT NULL DEFAULT '[]',
    skipped_count BIGINT NOT NULL DEFAULT 0,
    warnings TEXT NOT NULL DEFAULT '[]',
    started_at BIGINT NOT NULL,
    completed_at BIGINT,
    CONSTRAINT security_scans_source UNIQUE (repository_id, pull_number, scan_type)
);
CREATE TABLE security_findings (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    pull_number BIGINT NOT NULL,
    fingerprint TEXT NOT NULL,
    sources TEXT NOT NULL,
    severities TEXT NOT NULL,
    rule TEXT NOT NULL,
    category TEXT NOT NULL,
    is_security BIGINT NOT NULL,
    severity TEXT NOT NULL,
    severity_rank BIGINT NOT NULL,
    title TEXT NOT NULL,
    description TEXT NOT NULL,
    remediation TEXT NOT NULL,
    file_path TEXT NOT NULL,
    line_number BIGINT NOT NULL,
    end_line BIGINT NOT NULL,
    cwe BIGINT,
    cve_id TEXT,
    url TEXT,
    fix TEXT,
    commit_sha TEXT NOT NULL,
    first_sha TEXT NOT NULL,
    fixed_sha TEXT,
    created_at BIGINT NOT NULL,
    resolved_at BIGINT,
    CONSTRAINT security_findings_identity UNIQUE (repository_id, fingerprint, pull_number)
);
CREATE INDEX security_findings_scope ON security_findings (repository_id, pull_number, id);
CREATE TABLE security_dismissals (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    fingerprint TEXT NOT NULL,
    reason TEXT NOT NULL,
    comment TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    created_at BIGINT NOT NULL,
    CONSTRAINT security_dismissals_identity UNIQUE (repository_id, fingerprint)
);
CREATE TABLE security_settings (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    settings TEXT NOT NULL,
    CONSTRAINT security_settings_holder UNIQUE (repository_id, owner_id)
)
";

/// `unsupported_count` is a part of `unchecked_count`, and that of `skipped_count`. `unchecked_hash` stands for
/// the content of a pull request's unchecked files. `announcement` is 0 while a finding waits for its own.
/// `is_legacy` is not used.
const UNCHECKED: &str = "
ALTER TABLE security_scans ADD COLUMN unchecked_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE security_scans ADD COLUMN unsupported_count BIGINT NOT NULL DEFAULT 0;
ALTER TABLE security_scans ADD COLUMN unchecked_hash TEXT;
ALTER TABLE security_scans ADD COLUMN accepted_hash TEXT;
ALTER TABLE security_findings ADD COLUMN announcement BIGINT;
ALTER TABLE security_scans ADD COLUMN is_legacy BIGINT;
UPDATE security_scans SET is_legacy = 1 WHERE pull_number = 0
";

/// `content_key` is the hash of a finding's kind, path and anchor in `commit_sha`. NULL stands for `fingerprint`.
const CONTENT_KEYS: &str = "
ALTER TABLE security_findings ADD COLUMN content_key TEXT;
ALTER TABLE security_findings ADD COLUMN is_unrated BIGINT NOT NULL DEFAULT 0;
CREATE INDEX security_findings_content ON security_findings (repository_id, content_key)
";

/// `is_marked` says that a marker of the finding has been judged. The scans of pull requests that left marked findings
/// out get the version [`OUTDATED`].
const MARKERS: &str = "
ALTER TABLE security_findings ADD COLUMN is_marked BIGINT NOT NULL DEFAULT 0;
UPDATE security_scans SET version = 'outdated' WHERE pull_number <> 0 AND is_required = 1
";

/// The version of a scan that passes no gate until it is repeated.
pub(crate) const OUTDATED: &str = "outdated";

pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "security settings",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &["DELETE FROM security_settings WHERE repository_id = 0 AND owner_id = $1"],
};

/// Deletes some of a repository's rows from tables that have the columns `id` and `repository_id`.
#[boxed::future]
pub async fn purge_rows(
    forge: &Forge,
    tables: &[&str],
    repository: &Repository,
) -> Result<Progress, JobError> {
    let mut batch = Batch::new();
    for table in tables {
        let delete = format!(
            "DELETE FROM {table} WHERE id IN (SELECT id FROM {table} WHERE repository_id = $1 LIMIT $2)"
        );
        batch.push(sql!(delete, repository.key, DELETE_BATCH));
    }
    let results = forge.db.execute(batch).await?;
    Ok(Progress::more_if(
        (0..tables.len()).any(|index| results.changed(index) == DELETE_BATCH),
    ))
}

#[async_trait]
impl PurgeStep for Findings {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let tables = [
            "security_scans",
            "security_findings",
            "security_dismissals",
            "security_settings",
        ];
        purge_rows(&self.state.forge, &tables, repository).await
    }
}
