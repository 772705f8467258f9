//! Findings as alerts about code, dependencies or secrets.

use domain::{DbError, Page, RepositoryKey, Slice};
use platform_db::{SqlBuilder, Statement, sql};
use scan_core::Category;
use scan_core::Severity;

use crate::{Findings, STATE, Scope, State, StoredFinding};

/// The start of the name of an uploaded source, which continues with `TOOL` or `TOOL/CATEGORY`.
pub const UPLOAD_PREFIX: &str = "sarif:";

/// A kind of alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlertKind {
    /// A weakness in code, or any finding of an uploaded tool.
    Code,
    /// An advisory for a dependency.
    Dependency,
    /// A committed secret.
    Secret,
}

impl AlertKind {
    /// Returns whether a finding is an alert of this kind.
    pub fn includes(self, finding: &StoredFinding) -> bool {
        let is_upload = |source: &String| source.starts_with(UPLOAD_PREFIX);
        match self {
            Self::Code => {
                finding.category == Category::Code || finding.sources.iter().any(is_upload)
            }
            Self::Dependency => {
                finding.category == Category::Dependency
                    && finding.advisory.is_some()
                    && !finding.sources.first().is_some_and(is_upload)
            }
            Self::Secret => finding.category == Category::Secret,
        }
    }

    fn condition(self) -> Statement {
        match self {
            Self::Code => sql!(
                "(f.category = 'code' OR f.sources LIKE $1)",
                format!("%\"{UPLOAD_PREFIX}%")
            ),
            Self::Dependency => sql!(
                "f.category = 'dependency' AND f.cve_id IS NOT NULL AND f.sources NOT LIKE $1",
                format!("[\"{UPLOAD_PREFIX}%")
            ),
            Self::Secret => sql!("f.category = 'secret'"),
        }
    }
}

/// The alerts to list. An empty list or `None` accepts all.
#[derive(Clone, Debug)]
pub struct AlertFilter<'a> {
    /// Their kind.
    pub kind: AlertKind,
    /// Further conditions on the finding `f` and its dismissal `d`, each beginning with `AND`.
    pub conditions: Statement,
    /// Their scope.
    pub scope: Scope,
    /// Their states.
    pub states: &'a [State],
    /// Their severities.
    pub severities: &'a [Severity],
    /// A tool that reports them.
    pub tool: Option<&'a str>,
    /// The time that orders them.
    pub order: AlertOrder,
    /// Whether the earliest goes first.
    pub is_ascending: bool,
}

/// The time that orders alerts.
#[derive(Clone, Copy, Debug, Default, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AlertOrder {
    /// That of their first report.
    #[default]
    Created,
    /// That of their fix, or else of their dismissal or their first report.
    Updated,
}

/// Returns the tool and the category of a source. The category may be empty.
pub fn tool_of(source: &str) -> (&str, &str) {
    let name = source.strip_prefix(UPLOAD_PREFIX).unwrap_or(source);
    name.split_once('/').unwrap_or((name, ""))
}

fn select(repository: RepositoryKey, condition: Statement) -> SqlBuilder {
    let mut query = StoredFinding::select();
    query
        .push(sql!("WHERE f.repository_id = $1 AND", repository))
        .push(AlertKind::Code.condition())
        .push(condition);
    query
}

/// Returns the condition that the JSON list of sources has a tool, in any category.
fn has_tool(tool: &str) -> Statement {
    let quoted = serde_json::Value::from(tool).to_string();
    let name = quoted[1..quoted.len() - 1]
        .replace('!', "!!")
        .replace('%', "!%")
        .replace('_', "!_");
    sql!(
        "AND (lower(f.sources) LIKE lower($1) ESCAPE '!' OR lower(f.sources) LIKE lower($2) ESCAPE '!' \
         OR lower(f.sources) LIKE lower($3) ESCAPE '!')",
        format!("%\"{name}\"%"),
        format!("%\"{UPLOAD_PREFIX}{name}\"%"),
        format!("%\"{UPLOAD_PREFIX}{name}/%")
    )
}

impl Findings {
    /// Lists the alerts of the repositories whose ids a query selects.
    #[boxed::future]
    pub async fn alerts(
        &self,
        repositories: Statement,
        filter: &AlertFilter<'_>,
        slice: Slice,
    ) -> Result<Page<StoredFinding>, DbError> {
        let mut query = StoredFinding::select();
        query
            .push(sql!("WHERE f.repository_id IN"))
            .push_subquery(repositories)
            .push(sql!("AND f.pull_number = $1 AND", filter.scope))
            .push(filter.kind.condition())
            .push(filter.conditions.clone());
        if !filter.states.is_empty() {
            query.push_in(&format!("AND {STATE}"), filter.states);
        }
        if !filter.severities.is_empty() {
            query.push_in(
                "AND f.severity",
                filter.severities.iter().map(|it| it.as_str()),
            );
        }
        if let Some(tool) = filter.tool {
            query.push(has_tool(tool));
        }
        let time = match filter.order {
            AlertOrder::Created => "f.created_at",
            AlertOrder::Updated => "coalesce(f.resolved_at, d.created_at, f.created_at)",
        };
        let direction = if filter.is_ascending { "ASC" } else { "DESC" };
        query.push(sql!(format!(
            "ORDER BY {time} {direction}, f.id {direction}"
        )));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Lists the reports of an alert's problem in one scope or in all, that of the default branch first.
    #[boxed::future]
    pub async fn instances(
        &self,
        alert: &StoredFinding,
        scope: Option<Scope>,
        slice: Slice,
    ) -> Result<Page<StoredFinding>, DbError> {
        let mut query = select(
            alert.repository_id,
            sql!("AND f.fingerprint = $1", alert.fingerprint),
        );
        if let Some(scope) = scope {
            query.push(sql!("AND f.pull_number = $1", scope));
        }
        query.push(sql!("ORDER BY f.pull_number"));
        self.db.fetch_page(query.build(), slice).await
    }
}
