//! Reading and dismissing findings.

use domain::ObjectChanged;
use domain::audit::Event as AuditEvent;
use domain::{AccountId, DbError, Page, Repository, RepositoryKey, Slice, Viewer};
use frontend_core::api::ApiError;
use platform_db::{Batch, SqlBuilder, Statement, sql};
use platform_jobs::Event;
use scan_core::{Category, Severity, excerpt};
use serde_json::json;

use crate::limits::TEXT_CHARS;
use crate::{
    DismissReason, FindingId, Findings, FindingsChanged, Scope, State, StoredFinding,
    require_person,
};

/// Findings `f` with their dismissals `d`, for a `FROM` clause. That of a marker does not hold for a pull request's security
/// finding, in whichever branch the marker was seen first, so that no change passes a gate by its own comment.
pub const JOINED: &str = "security_findings f LEFT JOIN security_dismissals d \
    ON d.repository_id = f.repository_id AND d.fingerprint = f.fingerprint \
    AND (d.is_marker = 0 OR f.pull_number = 0 OR f.is_security = 0)";

/// The [`State`] of a row of [`JOINED`].
pub const STATE: &str = "CASE WHEN d.id IS NOT NULL THEN 'dismissed' \
    WHEN f.resolved_at IS NOT NULL THEN 'fixed' ELSE 'open' END";

/// The most pull requests that are notified of one dismissal.
const NOTIFIED_SCOPES: u32 = 50;

/// Conditions on findings. `None` accepts all.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// The state.
    pub state: Option<State>,
    /// Whether a source still reports them, dismissed or not.
    pub is_present: Option<bool>,
    /// The severity.
    pub severity: Option<Severity>,
    /// The category.
    pub category: Option<Category>,
    /// Whether the category is about security.
    pub is_security: Option<bool>,
    /// One of the sources.
    pub source: Option<String>,
}

impl Filter {
    /// Returns the conditions on [`JOINED`], each starting with `AND`.
    pub fn conditions(&self) -> Statement {
        let like = |source: &String| {
            let quoted = serde_json::Value::from(source.as_str()).to_string();
            let escaped = quoted
                .replace('!', "!!")
                .replace('%', "!%")
                .replace('_', "!_");
            sql!("AND f.sources LIKE $1 ESCAPE '!'", format!("%{escaped}%"))
        };
        let not = |is_present| if is_present { "" } else { "NOT" };
        let conditions = [
            self.state.map(|it| sql!(format!("AND {STATE} = $1"), it)),
            self.is_present
                .map(|it| sql!(format!("AND f.resolved_at IS {} NULL", not(it)))),
            self.severity
                .map(|it| sql!("AND f.severity = $1", it.as_str())),
            self.category
                .map(|it| sql!("AND f.category = $1", it.as_str())),
            self.is_security
                .map(|it| sql!("AND f.is_security = $1", it)),
            self.source.as_ref().map(like),
        ];
        let mut all = SqlBuilder::new(sql!(""));
        for condition in conditions.into_iter().flatten() {
            all.push(condition);
        }
        all.build()
    }
}

impl StoredFinding {
    /// Starts a query for findings. Append `WHERE` and conditions on [`JOINED`].
    pub fn select() -> SqlBuilder {
        SqlBuilder::new(sql!(format!(
            "SELECT f.id, f.repository_id, f.pull_number, f.fingerprint, f.sources, f.rule, f.category, \
             f.severity, f.title, f.description, f.remediation, f.file_path, f.line_number, f.end_line, f.cwe, \
             f.cve_id, f.url, f.fix, f.commit_sha, f.first_sha, f.fixed_sha, f.created_at, f.resolved_at, \
             f.is_unrated, f.severities, {STATE} AS state, d.reason AS dismissed_reason, d.comment AS dismissed_comment, \
             nullif(d.account_id, 0) AS dismissed_by, d.created_at AS dismissed_at FROM {JOINED}"
        )))
    }

    /// Returns the path of its page.
    pub fn page(&self, repository: &Repository) -> String {
        format!("/{}/security/findings/{}", repository.full_name(), self.id)
    }
}

/// Adds a finding to the audit event of its dismissal or reopening.
pub(crate) fn describe(audit: AuditEvent, finding: &StoredFinding) -> AuditEvent {
    audit
        .detail("finding", finding.id)
        .detail("rule", &finding.rule)
        .detail("severity", finding.severity)
}

impl Findings {
    /// Returns a finding of a repository, in any scope.
    #[boxed::future]
    pub async fn get(
        &self,
        repository: RepositoryKey,
        id: FindingId,
    ) -> Result<Option<StoredFinding>, DbError> {
        let condition = sql!("WHERE f.repository_id = $1 AND f.id = $2", repository, id);
        self.db
            .fetch_optional(StoredFinding::select().push(condition).build())
            .await
    }

    /// Lists the findings of a scope, the most severe first.
    #[boxed::future]
    pub async fn list(
        &self,
        repository: RepositoryKey,
        scope: Scope,
        filter: &Filter,
        slice: Slice,
    ) -> Result<Page<StoredFinding>, DbError> {
        let query = StoredFinding::select()
            .push(sql!(
                "WHERE f.repository_id = $1 AND f.pull_number = $2",
                repository,
                scope
            ))
            .push(filter.conditions())
            .push(sql!(
                "ORDER BY f.severity_rank DESC, f.file_path, f.line_number, f.id"
            ))
            .build();
        self.db.fetch_page(query, slice).await
    }

    /// Dismisses findings, or with `None` reopens them, for a viewer who may write the code. Bad input
    /// changes none of them.
    #[boxed::future]
    pub async fn triage(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        findings: &[StoredFinding],
        dismissal: Option<(DismissReason, &str)>,
    ) -> Result<(), ApiError> {
        let comment = dismissal.map_or("", |(_, comment)| comment);
        if comment.contains('\0') || comment.chars().count() > TEXT_CHARS {
            let message = format!("a comment has at most {TEXT_CHARS} characters, and no NUL");
            return Err(ApiError::invalid(message));
        } else if findings.iter().any(|it| it.state == State::Fixed) {
            return Err(ApiError::invalid("the finding has been fixed"));
        }
        let user = require_person(viewer)?;
        for finding in findings {
            if dismissal.is_some() || finding.state == State::Dismissed {
                self.set_dismissal(repository, finding, user.id, dismissal)
                    .await?;
            }
        }
        Ok(())
    }

    /// Returns the statement that dismisses a finding, unless it is dismissed. The account 0 stands for a marker without
    /// a known author.
    pub(crate) fn insert_dismissal(
        &self,
        finding: &StoredFinding,
        account: AccountId,
        (reason, comment): (DismissReason, &str),
        is_marker: bool,
    ) -> Statement {
        let insert = "INSERT INTO security_dismissals (id, repository_id, fingerprint, reason, comment, account_id, \
                      created_at, is_marker) VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (repository_id, fingerprint) DO NOTHING";
        sql!(
            insert,
            self.db.new_id(),
            finding.repository_id,
            finding.fingerprint,
            reason,
            excerpt(comment, TEXT_CHARS),
            account,
            self.db.now(),
            is_marker
        )
    }

    /// Dismisses a finding in all scopes of its repository, or with `None` reopens it.
    #[boxed::future]
    pub async fn set_dismissal(
        &self,
        repository: &Repository,
        finding: &StoredFinding,
        account: AccountId,
        dismissal: Option<(DismissReason, &str)>,
    ) -> Result<(), DbError> {
        let (key, fingerprint, mut batch) = (repository.key, &finding.fingerprint, Batch::new());
        let same = "WHERE repository_id = $1 AND fingerprint = $2";
        batch.push(sql!(
            format!("DELETE FROM security_dismissals {same}"),
            key,
            fingerprint
        ));
        let audit = match dismissal {
            None => {
                // A marker that still awaits its merge must not undo this.
                let judge = format!("UPDATE security_findings SET is_marked = 1 {same}");
                batch.push(sql!(judge, key, fingerprint));
                AuditEvent::for_repository("finding.reopen", repository)
            }
            Some((reason, comment)) => {
                batch.push(self.insert_dismissal(finding, account, (reason, comment), false));
                AuditEvent::for_repository("finding.dismiss", repository)
                    .detail("reason", reason.as_str())
            }
        };
        batch.push(describe(audit, finding).statement(&self.db));
        ObjectChanged::new(
            "finding",
            dismissal.map_or("reopened", |_| "dismissed"),
            json!({ "ids": [finding.id] }),
        )
        .of(repository)
        .add_to(&self.db, &mut batch)?;
        let scopes = format!(
            "SELECT pull_number FROM security_findings {same} ORDER BY pull_number DESC LIMIT $3"
        );
        for scope in self
            .db
            .fetch_all::<u64>(sql!(scopes, key, fingerprint, NOTIFIED_SCOPES))
            .await?
        {
            FindingsChanged {
                repository: key,
                scope: scope.into(),
            }
            .publish(&self.db, &mut batch)?;
        }
        self.db.execute(batch).await.map(drop)
    }
}
