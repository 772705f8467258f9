//! What the scans did not check: its counts, its rows in the report, and accepting it.

use domain::{DbError, RepositoryKey};
use frontend_core::api::ApiError;
use frontend_ui::format::plural;
use platform_db::{SqlBuilder, sql};
use review_findings::{Scan, ScanStatus};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::context::{Context, Result, Selection};

/// The condition that the scan `s` has no complete result.
pub(crate) const IS_INCOMPLETE: &str = "(s.is_partial = 1 OR s.status <> 'completed')";

/// The gaps that the counts of findings leave out.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[schema(as = SecurityNotChecked)]
pub(crate) struct NotChecked {
    /// The files that were not checked, once for each scanner.
    files: u64,
    /// The scans that failed, ended early or have not finished.
    incomplete_scans: u64,
    unscanned_repositories: u64,
}

impl NotChecked {
    /// Returns the counts that are not zero, as a list in words.
    pub(crate) fn describe(&self) -> Option<String> {
        let counts = [
            (self.files, "file", "files"),
            (self.incomplete_scans, "incomplete scan", "incomplete scans"),
            (
                self.unscanned_repositories,
                "repository without a scan",
                "repositories without a scan",
            ),
        ];
        let parts = counts.into_iter().filter(|it| it.0 > 0);
        let parts = Vec::from_iter(parts.map(|(count, one, many)| plural(count, one, many)));
        (!parts.is_empty()).then(|| parts.join(", "))
    }
}

/// The acceptance of a pull request's unchecked files.
#[derive(Deserialize, ToSchema)]
pub(crate) struct AcceptUncheckedOption {
    /// The number of the pull request.
    pub(crate) pull: u64,
    /// Its head.
    commit: String,
    /// The reason, for the audit log.
    comment: String,
}

impl Context {
    pub(crate) async fn accept_unchecked(&self, option: &AcceptUncheckedOption) -> Result<()> {
        let pull = self
            .authorize(option.pull.into())
            .await?
            .ok_or_else(ApiError::not_found)?;
        self.findings
            .accept_unchecked(
                &self.pulls.tracker,
                self.repository()?,
                &pull,
                &option.commit,
                &option.comment,
            )
            .await
    }
}

/// Returns the report's rows about one scan.
fn rows_of(scan: &Scan) -> Vec<Value> {
    let row = |title: &str, path: &str, detail: &str| {
        json!({
            "title": title, "file_path": path, "description": detail, "sources": scan.source,
        })
    };
    let mut rows = Vec::from_iter(
        scan.unchecked()
            .map(|it| row(&it.reason.to_string(), &it.path, &it.detail)),
    );
    if let more @ 1.. = scan.unchecked_count.saturating_sub(rows.len() as u64) {
        rows.push(row(&plural(more, "more file", "more files"), "", ""));
    }
    if scan.is_partial || scan.status != ScanStatus::Completed {
        rows.push(row("incomplete scan", "", &scan.warnings.join(" ")));
    }
    rows
}

impl Selection {
    /// Starts a query of the selected repositories `r` with their scans `s`, if they have any.
    fn with_scans(&self, columns: &str) -> SqlBuilder {
        let select = format!(
            "SELECT {columns} FROM repositories r JOIN users u ON u.id = r.owner_id \
             LEFT JOIN security_scans s ON s.repository_id = r.id AND s.pull_number = $1"
        );
        let mut query = SqlBuilder::new(sql!(select, self.scope));
        query.push(match &self.context.repository {
            Some(repository) => sql!("WHERE r.id = $1", repository.key),
            None => self.context.writable(),
        });
        query
    }

    pub(crate) async fn not_checked(&self) -> Result<NotChecked, DbError> {
        let columns = format!(
            "CAST(coalesce(sum(s.unchecked_count), 0) AS BIGINT) AS files, \
             count(CASE WHEN {IS_INCOMPLETE} THEN 1 END) AS incomplete_scans, \
             count(CASE WHEN s.id IS NULL THEN 1 END) AS unscanned_repositories"
        );
        self.context
            .findings
            .db
            .fetch_one(self.with_scans(&columns).build())
            .await
    }

    /// Returns the next repository that was not wholly checked, with its rows of the report.
    pub(crate) async fn next_unchecked(
        &self,
        after: RepositoryKey,
    ) -> Result<Option<(RepositoryKey, Vec<Value>)>, DbError> {
        let (context, findings) = (&self.context, &self.context.findings);
        let rest = format!(
            "AND r.id > $1 AND (s.id IS NULL OR s.unchecked_count > 0 OR {IS_INCOMPLETE}) ORDER BY r.id LIMIT 1"
        );
        let query = self
            .with_scans("r.id, r.name")
            .push(sql!(rest, after))
            .build();
        let next: Option<(RepositoryKey, String)> = findings.db.fetch_optional(query).await?;
        let Some((key, name)) = next else {
            return Ok(None);
        };
        let scans = findings.scans(key, self.scope).await?;
        let mut rows = Vec::from_iter(scans.iter().flat_map(rows_of));
        rows.extend(scans.is_empty().then(|| json!({"title": "never scanned"})));
        for row in &mut rows {
            row["repository"] = format!("{}/{name}", context.namespace.owner.name).into();
            row["state"] = "not checked".into();
        }
        Ok(Some((key, rows)))
    }
}
