//! Removes the findings and scans of purged commits and of deleted pull requests.

use async_trait::async_trait;
use domain::RepositoryKey;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::Copies;
use platform_db::{Batch, Db, RowScan, sql};
use platform_jobs::{JobError, Progress};
use tracker_core::{IssueChanged, delete_some, run_round};

use crate::{Findings, Scope};

/// A finding describes `commit_sha`. One of a secret also leads to the commit that first had it.
const FINDINGS: RowScan = RowScan {
    candidates: "SELECT id FROM security_findings WHERE repository_id = $1",
    texts: "SELECT id, commit_sha || ' ' || CASE WHEN category = 'secret' THEN first_sha ELSE '' END AS content \
        FROM security_findings WHERE id IN ({ids})",
    removal: &["DELETE FROM security_findings WHERE id IN ({ids})"],
    rows_per_query: 50,
};

/// The paths of skipped files, and warnings about files.
pub(crate) const SCANS: &[Copies] = &[Copies::new(
    "security_scan",
    "Security scans",
    RowScan {
        candidates: "SELECT id FROM security_scans WHERE repository_id = $1 AND (skipped <> '[]' OR warnings <> '[]')",
        texts: "SELECT id, commit_sha || ' ' || coalesce(scanned_sha, '') AS content FROM security_scans WHERE id IN ({ids})",
        removal: &["UPDATE security_scans SET skipped = '[]', warnings = '[]' WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)];

/// The default branch and the open pull requests that have some findings.
const ACTIVE_SCOPES: &str = "SELECT DISTINCT f.pull_number FROM security_findings f WHERE f.id IN ({ids}) \
    AND (f.pull_number = 0 OR EXISTS (SELECT 1 FROM issues i WHERE i.repository_id = f.repository_id \
    AND i.number = f.pull_number AND i.is_closed = 0))";

impl Findings {
    /// Deletes findings, and scans their scopes again: no gate may pass because a finding is missing.
    async fn delete_and_rescan(&self, key: RepositoryKey, ids: &[i64]) -> Result<(), JobError> {
        let select = RowScan::with_ids(ACTIVE_SCOPES, ids);
        let scopes: Vec<u64> = self.db.fetch_all(select).await?;
        let mut batch = FINDINGS.remove(ids);
        for scope in scopes {
            self.request_rescan(&mut batch, key, Scope::from(scope))?;
        }
        self.db.execute(batch).await?;
        Ok(())
    }
}

#[async_trait]
impl ContentPurgeStep for Findings {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let copies = Copies::new("security_finding", "Findings", FINDINGS);
        let is_purged = |text: &str| content.is_mentioned_in(text);
        let found = copies.holder(&self.db, &content.repository, &is_purged);
        Ok(Vec::from_iter(found.await?))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let key = content.repository.key;
        let mut cursor = FINDINGS.start(&key);
        while let Some(rows) = cursor.next(&self.db).await? {
            let purged = rows.iter().filter(|it| content.is_mentioned_in(&it.1));
            let ids = Vec::from_iter(purged.map(|it| it.0));
            if !ids.is_empty() {
                self.delete_and_rescan(key, &ids).await?;
            }
        }
        Ok(Progress::Done)
    }
}

/// Deletes the findings and scans of a deleted pull request.
pub(crate) async fn delete_of_pull(db: Db, event: IssueChanged) -> Result<Progress, JobError> {
    let Some(number) = event.deleted_pull() else {
        return Ok(Progress::Done);
    };
    let of_pull = sql!(
        "repository_id = $1 AND pull_number = $2",
        event.repository,
        number
    );
    let mut batch = Batch::new();
    for table in ["security_findings", "security_scans"] {
        batch.push(delete_some(table, "id", of_pull.clone()));
    }
    Ok(run_round(&db, batch).await?)
}
