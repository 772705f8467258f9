//! Code-scanning alerts: the weaknesses in code, and all findings of uploaded tools.

use domain::{DbError, Page, RepositoryKey, Slice};
use platform_db::{SqlBuilder, Statement, sql};
use scan_core::Severity;

use crate::{FindingId, Findings, STATE, Scope, State, StoredFinding};

/// The start of the name of an uploaded source, which continues with `TOOL` or `TOOL/CATEGORY`.
pub const UPLOAD_PREFIX: &str = "sarif:";

/// The alerts to list. An empty list or `None` accepts all.
#[derive(Clone, Debug)]
pub struct AlertFilter<'a> {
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
    let is_alert = "WHERE f.repository_id = $1 AND (f.category = 'code' OR f.sources LIKE $2)";
    let mut query = StoredFinding::select();
    query
        .push(sql!(is_alert, repository, format!("%\"{UPLOAD_PREFIX}%")))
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
    /// Finds an alert of any scope.
    #[boxed::future]
    pub async fn alert(
        &self,
        repository: RepositoryKey,
        id: FindingId,
    ) -> Result<Option<StoredFinding>, DbError> {
        let query = select(repository, sql!("AND f.id = $1", id)).build();
        self.db.fetch_optional(query).await
    }

    /// Lists alerts.
    #[boxed::future]
    pub async fn alerts(
        &self,
        repository: RepositoryKey,
        filter: &AlertFilter<'_>,
        slice: Slice,
    ) -> Result<Page<StoredFinding>, DbError> {
        let mut query = select(repository, sql!("AND f.pull_number = $1", filter.scope));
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
