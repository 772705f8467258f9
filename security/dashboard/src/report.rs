//! The compliance report as CSV.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use domain::{DbError, RepositoryKey};
use frontend_ui::format::escape_formula;
use futures_util::{StreamExt, stream};
use http::header;
use platform_db::scope;
use platform_db::sql;
use review_findings::StoredFinding;
use serde_json::Value;

use crate::context::{FilterQuery, PullQuery, Selection};
use crate::entry::Entry;

/// The findings that one query reads.
const BATCH_ROWS: usize = 200;

/// The fields of the REST model that the report has.
const COLUMNS: &str = "repository id state severity category title rule cwe_id cve_id file_path line_number \
    sources created_at first_commit_sha resolved_at fixed_commit_sha false_positive dismissed_at dismissed_by \
    dismissed_reason dismissed_comment description remediation html_url";

/// The repository and id of the last finding that was written.
type Cursor = (i64, i64);

/// Exports findings in all states as CSV.
///
/// Without a filter, rows in the state `not checked` follow.
/// A failure aborts the response, so that a part of the report cannot pass for the whole.
#[utoipa::path(get, path = "/report.csv", operation_id = "ExportSecurityReport", params(PullQuery, FilterQuery),
    responses((status = 200, body = String, content_type = "text/csv")))]
pub(crate) async fn export(selection: Selection) -> Response {
    // The body is read after the scope has ended, so it can be newer than a stale permission.
    scope::require_exact().await;
    let selection = Arc::new(selection);
    let shared = Arc::clone(&selection);
    let gaps = stream::try_unfold(RepositoryKey(0), move |after| {
        unchecked(Arc::clone(&shared), after)
    });
    let rows = stream::try_unfold((0, 0), move |cursor| batch(Arc::clone(&selection), cursor));
    let body = stream::iter([encode([COLUMNS.split(' ').map(Value::from).collect()])]).chain(rows);
    let disposition = "attachment; filename=\"security-report.csv\"";
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8"),
        (header::CONTENT_DISPOSITION, disposition),
        (header::CACHE_CONTROL, "private, no-store"),
    ];
    (headers, Body::from_stream(body.chain(gaps))).into_response()
}

fn failed(error: DbError) -> io::Error {
    tracing::warn!(%error, "an export of security findings failed midway");
    io::Error::other(error)
}

async fn unchecked(
    selection: Arc<Selection>,
    after: RepositoryKey,
) -> io::Result<Option<(Vec<u8>, RepositoryKey)>> {
    let it = &selection.filter;
    if it.state.is_some() || it.severity.is_some() || it.category.is_some() || it.source.is_some() {
        return Ok(None);
    }
    let Some((key, rows)) = selection.next_unchecked(after).await.map_err(failed)? else {
        return Ok(None);
    };
    let cells = |row: &Value| Vec::from_iter(COLUMNS.split(' ').map(|name| row[name].clone()));
    Ok(Some((encode(rows.iter().map(cells))?, key)))
}

async fn batch(selection: Arc<Selection>, after: Cursor) -> io::Result<Option<(Vec<u8>, Cursor)>> {
    let rest = "AND f.repository_id >= $1 AND (f.repository_id > $1 OR f.id > $2) \
                ORDER BY f.repository_id, f.id LIMIT $3";
    let (db, rest) = (
        &selection.context.findings.db,
        sql!(rest, after.0, after.1, BATCH_ROWS),
    );
    let query = selection.query().push(rest).build();
    let findings: Vec<StoredFinding> = db.fetch_all(query).await.map_err(failed)?;
    let Some(next) = findings.last().map(|it| (it.repository_id.0, it.id.0)) else {
        return Ok(None);
    };
    let mut rows = Vec::new();
    for entry in Entry::load(db, findings).await.map_err(failed)? {
        let mut fields = serde_json::to_value(entry.into_model(&selection.context.base))?;
        rows.push(COLUMNS.split(' ').map(|name| fields[name].take()).collect());
    }
    Ok(Some((encode(rows)?, next)))
}

fn encode(rows: impl IntoIterator<Item = Vec<Value>>) -> io::Result<Vec<u8>> {
    // Quoting every field also keeps a spreadsheet that splits at semicolons from starting a new cell.
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(Vec::new());
    for row in rows {
        writer.write_record(row.iter().map(cell))?;
    }
    writer.into_inner().map_err(|error| error.into_error())
}

/// Returns a value as text, with an apostrophe before what a spreadsheet would evaluate.
fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => escape_formula(text.clone()),
        Value::Array(items) => Vec::from_iter(items.iter().map(cell)).join(", "),
        other => other.to_string(),
    }
}
