//! The routes from which the script reads a log, and its download.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use ci_logs::LogError;
use ci_runs::sections;
use frontend_core::api::ApiError;
use frontend_ui::visitor::Visitor;
use futures_util::stream;
use serde::Serialize;

use super::line::Line;
use super::{NO_STORE, Reply, fingerprint};
use crate::context::Context;
use crate::limits::{LOG_WAIT, SCRIPT_LOG_ROWS};
use crate::state::State;

#[derive(Serialize)]
struct Rows {
    lines: Vec<Line>,
    total: u64,
    /// Text that changes when the job or its sections do.
    state: String,
    is_completed: bool,
}

/// Returns the parameter `from`, which is the index of a row.
pub(super) fn first_row(visitor: &Visitor) -> Option<u64> {
    visitor.query("from")?.parse::<u32>().ok().map(u64::from)
}

/// `GET /{owner}/{repo}/actions/runs/{run}/jobs/{job}/logs`
pub(super) async fn download(context: Context) -> Result<Response, ApiError> {
    Box::pin(context.download_log()).await
}

/// `GET …/logs/rows?from=ROW`
pub(super) async fn rows(visitor: Visitor, context: Context) -> Reply {
    let (job, from) = (context.job().await?, first_row(&visitor).unwrap_or(0));
    let excerpt = Box::pin(context.logs.read(&job, from, SCRIPT_LOG_ROWS)).await?;
    let rows = Rows {
        lines: excerpt
            .rows
            .iter()
            .map(|row| Line::parse(&row.text))
            .collect(),
        total: excerpt.total,
        state: fingerprint((State::of_job(&job), sections(&job))),
        is_completed: job.is_completed(),
    };
    Ok((NO_STORE, Json(rows)).into_response())
}

/// `GET …/logs/wait?from=ROW`: the body ends when that row exists, or after a while.
///
/// A request's admission permit is released when its handler returns, so the body does the waiting.
pub(super) async fn wait(visitor: Visitor, context: Context) -> Reply {
    let (job, logs) = (context.job().await?, context.logs.clone());
    let permit = Arc::clone(&context.waiters).try_acquire_owned();
    let total = first_row(&visitor).unwrap_or(0);
    let waiting = async move {
        if let Ok(_permit) = permit {
            logs.wait(&job, total, LOG_WAIT).await?;
        }
        Ok::<_, LogError>("\n")
    };
    Ok((NO_STORE, Body::from_stream(stream::once(waiting))).into_response())
}
