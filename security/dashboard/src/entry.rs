//! Findings with the names that they refer to: listing, dismissal and their form in the REST API.

use std::collections::{HashMap, HashSet};

use domain::{DbError, Page, Slice};
use frontend_core::api::ApiError;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use platform_db::{Db, SqlBuilder, sql};
use review_findings::{DismissReason, FindingId, StoredFinding};
use serde::Serialize;
use utoipa::ToSchema;

use crate::context::{Context, Result, Selection};

/// A finding with the full name of its repository and the name of the account that dismissed it.
pub(crate) struct Entry {
    pub(crate) finding: StoredFinding,
    pub(crate) repository: String,
    pub(crate) dismissed_by: Option<String>,
}

/// A problem that a scanner or a review reported.
#[derive(Serialize, ToSchema)]
pub(crate) struct SecurityFinding {
    id: i64,
    repository: String,
    /// The number of its pull request; null on the default branch.
    pull: Option<u64>,
    state: &'static str,
    severity: &'static str,
    /// Whether nothing rates its advisory, so that `severity` is only what it counts as.
    unrated: bool,
    category: &'static str,
    sources: Vec<String>,
    rule: String,
    title: String,
    description: String,
    remediation: String,
    file_path: String,
    /// Its first line in `commit_sha`; null for a whole file.
    line_number: Option<u32>,
    cwe_id: Option<String>,
    /// The advisory's CVE id, or its own id if it has none.
    cve_id: Option<String>,
    help_url: Option<String>,
    commit_sha: String,
    first_commit_sha: String,
    fixed_commit_sha: Option<String>,
    created_at: String,
    resolved_at: Option<String>,
    false_positive: bool,
    dismissed_at: Option<String>,
    dismissed_by: Option<String>,
    dismissed_reason: Option<&'static str>,
    dismissed_comment: Option<String>,
    html_url: String,
}

/// Runs a query for ids and names that ends before its `IN`.
async fn names(db: &Db, select: &str, ids: HashSet<i64>) -> Result<HashMap<i64, String>, DbError> {
    if ids.is_empty() {
        return Ok(HashMap::new());
    }
    let query = SqlBuilder::new(sql!(select)).push_in("", ids).build();
    let rows: Vec<(i64, String)> = db.fetch_all(query).await?;
    Ok(rows.into_iter().collect())
}

impl Entry {
    /// Looks up the names for a page of findings.
    pub(crate) async fn load(db: &Db, findings: Vec<StoredFinding>) -> Result<Vec<Self>, DbError> {
        let select = "SELECT r.id, u.name || '/' || r.name AS name FROM repositories r \
                      JOIN users u ON u.id = r.owner_id WHERE r.id";
        let keys = findings.iter().map(|it| it.repository_id.0).collect();
        let repositories = names(db, select, keys).await?;
        let ids = HashSet::from_iter(findings.iter().filter_map(|it| Some(it.dismissed_by?.0)));
        let accounts = names(db, "SELECT id, name FROM users WHERE id", ids).await?;
        let entries = findings.into_iter().filter_map(|finding| {
            let account = finding.dismissed_by.and_then(|id| accounts.get(&id.0));
            Some(Self {
                repository: repositories.get(&finding.repository_id.0)?.clone(),
                dismissed_by: account.cloned(),
                finding,
            })
        });
        Ok(entries.collect())
    }

    /// Returns the path of its page.
    pub(crate) fn path(&self) -> String {
        format!("/{}/security/findings/{}", self.repository, self.finding.id)
    }

    pub(crate) fn into_model(self, base: &BaseUrl) -> SecurityFinding {
        let (html_url, it) = ([base.as_str(), &self.path()].concat(), self.finding);
        SecurityFinding {
            id: it.id.0,
            repository: self.repository,
            pull: Some(u64::from(it.scope)).filter(|number| *number > 0),
            state: it.state.as_str(),
            severity: it.severity.as_str(),
            unrated: it.is_unrated,
            category: it.category.as_str(),
            sources: it.sources,
            rule: it.rule,
            title: it.title,
            description: it.description,
            remediation: it.remediation,
            file_path: it.path,
            line_number: Some(it.line).filter(|line| *line > 0),
            cwe_id: it.cwe.map(|number| format!("CWE-{number}")),
            cve_id: it.advisory,
            help_url: it.url,
            commit_sha: it.commit_sha,
            first_commit_sha: it.first_sha,
            fixed_commit_sha: it.fixed_sha,
            created_at: rfc3339(it.created_at),
            resolved_at: it.resolved_at.map(rfc3339),
            false_positive: it.dismissed_reason == Some(DismissReason::FalsePositive),
            dismissed_at: it.dismissed_at.map(rfc3339),
            dismissed_by: self.dismissed_by,
            dismissed_reason: it.dismissed_reason.map(DismissReason::as_str),
            dismissed_comment: it.dismissed_comment,
            html_url,
        }
    }
}

impl Selection {
    /// Starts a query for the findings that match the filter.
    pub(crate) fn query(&self) -> SqlBuilder {
        let mut query = self.restrict(StoredFinding::select().build());
        query.push(self.filter.conditions());
        query
    }

    /// Lists the findings that match the filter, the most severe first.
    pub(crate) async fn list(&self, slice: Slice) -> Result<Page<Entry>> {
        let order =
            "ORDER BY f.severity_rank DESC, f.repository_id, f.file_path, f.line_number, f.id";
        let (db, mut query) = (&self.context.findings.db, self.query());
        let query = query.push(sql!(order)).build();
        let Page { items, total } = db.fetch_page(query, slice).await?;
        let items = Entry::load(db, items).await?;
        Ok(Page { items, total })
    }
}

impl Context {
    /// Returns a finding of the repository. One that the viewer may not read does not exist.
    pub(crate) async fn entry(&self, id: &str) -> Result<Entry> {
        let id = FindingId(id.parse().map_err(|_| ApiError::not_found())?);
        let finding = self.findings.get(self.repository()?.key, id).await?;
        let finding = finding.ok_or_else(ApiError::not_found)?;
        match self.authorize(finding.scope).await.map(drop) {
            Err(error) if error.status().is_client_error() => return Err(ApiError::not_found()),
            result => result?,
        }
        let entry = Entry::load(&self.findings.db, vec![finding]).await?.pop();
        entry.ok_or_else(ApiError::not_found)
    }

    /// Dismisses findings, or with `None` reopens them. Bad input changes none of them.
    pub(crate) async fn set_dismissal(
        &self,
        entries: &[Entry],
        dismissal: Option<(DismissReason, &str)>,
    ) -> Result<()> {
        let findings = Vec::from_iter(entries.iter().map(|it| it.finding.clone()));
        self.findings
            .triage(&self.viewer, self.repository()?, &findings, dismissal)
            .await
    }
}
