//! Successful responses.

use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use serde::Serialize;

pub(crate) const JSON: &str = "application/json; charset=utf-8";

/// Returns a JSON response.
pub fn json<T: Serialize + ?Sized>(status: StatusCode, body: &T) -> Response {
    serialized(status, serde_json::to_vec(body))
}

fn serialized(status: StatusCode, body: serde_json::Result<Vec<u8>>) -> Response {
    match body {
        Ok(body) => (status, [(header::CONTENT_TYPE, JSON)], body).into_response(),
        Err(error) => {
            tracing::error!(%error, "cannot serialize a response");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

/// Returns 200 with a JSON body.
pub fn ok<T: Serialize + ?Sized>(body: &T) -> Response {
    json(StatusCode::OK, body)
}

/// Returns 201 with a JSON body.
pub fn created<T: Serialize + ?Sized>(body: &T) -> Response {
    json(StatusCode::CREATED, body)
}

/// Returns 204.
pub fn no_content() -> Response {
    StatusCode::NO_CONTENT.into_response()
}

/// Returns a redirect with status 302.
pub fn found(url: &str) -> Response {
    (StatusCode::FOUND, [(header::LOCATION, url)]).into_response()
}
