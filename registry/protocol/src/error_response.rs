//! The response to an error, in the form that the client prints.

use axum::response::{IntoResponse, Response};
use frontend_core::error::set_retry_after;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use hyper::ext::ReasonPhrase;
use serde_json::json;

use crate::{Error, Format};

/// The longest reason phrase.
const MAX_REASON_CHARS: usize = 300;

/// The media type of RFC 9457. Maven 3.10 asks for it first, and prints the cause of an error only in this form.
const PROBLEM: &str = "application/problem+json";

pub(crate) fn error_response(
    request: &HeaderMap,
    format: Option<&dyn Format>,
    error: &Error,
) -> Response {
    let accepted = request.get(header::ACCEPT);
    let mut response = match format {
        _ if accepted.is_some_and(|it| it.as_bytes().starts_with(PROBLEM.as_bytes())) => {
            let problem = json!({"status": error.status.as_u16(), "title": error.status.canonical_reason(), "detail": error.message});
            (
                error.status,
                [(header::CONTENT_TYPE, PROBLEM)],
                problem.to_string(),
            )
                .into_response()
        }
        Some(format) => format.error_response(error),
        None => (error.status, format!("{error}\n")).into_response(),
    };
    set_retry_after(&mut response);
    if let Some(backpressure) = error.backpressure {
        backpressure.apply(&mut response);
    }
    match response.status() {
        StatusCode::UNAUTHORIZED => {
            let challenge = HeaderValue::from_static("Basic realm=\"DevFlow Code\"");
            response
                .headers_mut()
                .entry(header::WWW_AUTHENTICATE)
                .or_insert(challenge);
        }
        StatusCode::NOT_FOUND => {}
        // Older Maven, NuGet and twine print the reason phrase and not the body.
        _ => {
            let printable = |c: char| {
                if c == ' ' || c.is_ascii_graphic() {
                    c
                } else {
                    '?'
                }
            };
            let text =
                String::from_iter(error.message.chars().take(MAX_REASON_CHARS).map(printable));
            if let Ok(phrase) = ReasonPhrase::try_from(text) {
                response.extensions_mut().insert(phrase);
            }
        }
    }
    response
}
