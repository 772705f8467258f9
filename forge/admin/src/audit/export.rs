//! Streaming the results of a search as a file.

use std::io;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use domain::Viewer;
use domain::audit::{AuditLog, EntryPage, Event, Scope};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_ui::format::escape_formula;
use futures_util::stream;
use http::header;
use serde::Deserialize;
use utoipa::IntoParams;

use super::model::AuditEvent;
use super::query::AuditQuery;
use crate::limits::EXPORT_BATCH;

const CSV_COLUMNS: [&str; 11] = [
    "id",
    "created_at",
    "action",
    "actor",
    "actor_id",
    "sudo_by",
    "address",
    "owner_id",
    "repository_id",
    "target",
    "details",
];

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct FormatQuery {
    /// `csv` (the default), or `jsonl` for one JSON object per line.
    format: Option<String>,
}

type Encode = fn(Vec<AuditEvent>, bool) -> io::Result<Vec<u8>>;

/// Records the export and streams every match, newest first. A failure aborts the response, so that
/// a partial file cannot pass for a whole one.
pub(super) async fn respond(
    state: &AppState,
    viewer: &Viewer,
    (scope, subject): (Scope, &str),
    query: &AuditQuery,
    format: FormatQuery,
) -> Result<Response, ApiError> {
    let format = format
        .format
        .unwrap_or_else(|| "csv".to_owned())
        .to_lowercase();
    let (media_type, encode): (_, Encode) = match format.as_str() {
        "csv" => ("text/csv; charset=utf-8", encode_csv),
        "jsonl" => ("application/x-ndjson", encode_json_lines),
        _ => {
            return Err(ApiError::invalid(
                "invalid query parameter `format`: expected csv or jsonl",
            ));
        }
    };
    let filter = query.resolve(state, viewer).await?;
    let db = state.forge.db.clone();
    let mut event = Event::new("audit.export", subject).detail("format", &format);
    if let Scope::Organization(owner) | Scope::User(owner) = scope {
        event = event.owner(owner);
    }
    event.detail("query", query.encode()).record(&db).await?;
    // The state is `None` after the last batch, and `Some(None)` before the first.
    let chunks = stream::try_unfold(Some(None), move |position| {
        let (db, filter) = (db.clone(), filter.clone());
        async move {
            let Some(cursor) = position else {
                return Ok(None);
            };
            let found = AuditLog(&db)
                .search(scope, &filter, cursor, EXPORT_BATCH)
                .await;
            let EntryPage { entries, next } = found.map_err(|error| {
                tracing::warn!(%error, "an export of the audit log failed midway");
                io::Error::other(error)
            })?;
            let bytes = encode(
                entries.into_iter().map(Into::into).collect(),
                cursor.is_none(),
            )?;
            Ok::<_, io::Error>(Some((bytes, next.map(Some))))
        }
    });
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"audit-log.{format}\""),
        ),
        (header::CACHE_CONTROL, "private, no-store".to_owned()),
    ];
    Ok((headers, Body::from_stream(chunks)).into_response())
}

fn encode_json_lines(events: Vec<AuditEvent>, _is_first: bool) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for event in events {
        serde_json::to_writer(&mut bytes, &event)?;
        bytes.push(b'\n');
    }
    Ok(bytes)
}

fn encode_csv(events: Vec<AuditEvent>, is_first: bool) -> io::Result<Vec<u8>> {
    // Quoting every field also keeps a spreadsheet that splits at semicolons from starting a new cell.
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(Vec::new());
    if is_first {
        writer.write_record(CSV_COLUMNS)?;
    }
    let number = |id: Option<i64>| id.map(|id| id.to_string()).unwrap_or_default();
    for event in events {
        let fields = [
            event.id.to_string(),
            event.created_at,
            event.action,
            event.actor,
            number(event.actor_id),
            event.sudo_by,
            event.address,
            number(event.owner_id),
            number(event.repository_id),
            event.target,
            serde_json::to_string(&event.details)?,
        ];
        writer.write_record(fields.map(escape_formula))?;
    }
    writer.into_inner().map_err(|error| error.into_error())
}
