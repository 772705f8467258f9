use axum::body::Body;
use axum::response::{IntoResponse, Response};
use frontend_core::content_purge::{ContentReaders, ReaderKind};
use frontend_core::error::error_chain;
use frontend_core::metrics::Metrics;
use frontend_core::request::{Fault, streaming_body};
use futures_util::future::BoxFuture;
use git_serve::{Output, RepositoryError, ServeError};
use http::{HeaderValue, StatusCode, header};
use storage_node_api::scope;
use tokio::sync::oneshot;
use tracing::Instrument;

use crate::GitState;
use crate::smart_http::GitError;

/// Runs a service in its own task and streams its output. The status depends on what comes first:
/// output, completion or an error.
pub(super) async fn run_service(
    state: &GitState,
    service: &'static str,
    content_type: &'static str,
    fault: Option<Fault>,
    run: impl FnOnce(Output) -> BoxFuture<'static, Result<(), ServeError>>,
) -> Response {
    let (output, mut pieces) = Output::channel();
    let (done, end) = oneshot::channel();
    let running = scope::enter(scope::current(), run(output));
    let metrics = state.metrics.clone();
    let task = async move {
        let result = running.await;
        note(&metrics, service, &result);
        // The receiver is gone if the client disconnected.
        let _ = done.send(result);
    };
    // It outlasts the handler, which returns at the first output.
    let task = ContentReaders::track(ReaderKind::Request, task);
    state
        .runtime
        .tasks
        .spawn(service, Box::pin(task.in_current_span()));
    let Some(first) = pieces.recv().await else {
        return match end.await {
            Ok(Ok(())) => stream_response(content_type, Body::empty()),
            Ok(Err(error)) => error_response(error, fault).into_response(),
            Err(_) => unavailable().into_response(),
        };
    };
    let is_complete = async move {
        let result = end.await;
        result.is_ok_and(|result| result.as_ref().err().is_none_or(is_reported))
    };
    stream_response(content_type, streaming_body(first, pieces, is_complete))
}

fn stream_response(content_type: &'static str, body: Body) -> Response {
    let mut response = body.into_response();
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    set_no_cache(headers);
    response
}

/// Sets the same no-cache headers as git's own server.
pub(super) fn set_no_cache(headers: &mut http::HeaderMap) {
    let expires = HeaderValue::from_static("Fri, 01 Jan 1980 00:00:00 GMT");
    headers.insert(header::EXPIRES, expires);
    headers.insert(header::PRAGMA, HeaderValue::from_static("no-cache"));
    let control = HeaderValue::from_static("no-cache, max-age=0, must-revalidate");
    headers.insert(header::CACHE_CONTROL, control);
}

/// Returns whether the service has already reported the error in its output.
fn is_reported(error: &ServeError) -> bool {
    error.damage_message().is_some()
        || matches!(
            error,
            ServeError::Refused(_)
            | ServeError::Repository(_)
            | ServeError::Receive(_)
            | ServeError::Commit(_)
            // The report says that the pack was truncated.
            | ServeError::Input(_)
        )
}

/// Returns the response for a service that failed before it wrote any output.
fn error_response(error: ServeError, fault: Option<Fault>) -> GitError {
    if let Some(fault) = fault.and_then(|fault| fault.get()) {
        return fault.into();
    }
    match error {
        ServeError::Refused(refusal) => GitError::new(StatusCode::BAD_REQUEST, refusal.to_string()),
        ServeError::Input(_) | ServeError::ClientGone => {
            GitError::new(StatusCode::BAD_REQUEST, "the request was interrupted")
        }
        ServeError::Repository(error @ RepositoryError::Full) => {
            GitError::new(StatusCode::INSUFFICIENT_STORAGE, error.to_string())
        }
        ServeError::Repository(error @ RepositoryError::Unavailable { .. }) => {
            GitError::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string())
        }
        ServeError::Repository(error @ RepositoryError::Lost) => {
            GitError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
        }
        _ => GitError::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "the server failed to respond",
        ),
    }
}

fn unavailable() -> GitError {
    GitError::new(
        StatusCode::SERVICE_UNAVAILABLE,
        "the server is shutting down; try again",
    )
}

/// Records a service's outcome in metrics and logs.
pub(crate) fn note(metrics: &Metrics, service: &'static str, result: &Result<(), ServeError>) {
    metrics.service(service, outcome(result));
    log(service, result);
}

fn outcome(result: &Result<(), ServeError>) -> &'static str {
    match result {
        Ok(()) => "served",
        Err(ServeError::Refused(_) | ServeError::Receive(_)) => "refused",
        Err(ServeError::Input(_) | ServeError::ClientGone) => "client_gone",
        Err(ServeError::Commit(_)) => "not_committed",
        Err(_) => "failed",
    }
}

fn log(service: &'static str, result: &Result<(), ServeError>) {
    let Err(error) = result else { return };
    match outcome(result) {
        "refused" | "client_gone" => {
            tracing::info!(service, error = %error_chain(error), "git request rejected or aborted")
        }
        _ => tracing::warn!(service, error = %error_chain(error), "git request failed"),
    }
}
