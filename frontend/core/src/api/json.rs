//! Request bodies in JSON.

use std::sync::Arc;

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use serde::de::DeserializeOwned;

use crate::AppState;
use crate::api::ApiError;
use crate::limits::JSON_BYTES;
use crate::request::read_body;

/// A JSON request body of at most `LIMIT` bytes. An empty body counts as `{}`.
#[derive(Debug)]
pub struct Body<T, const LIMIT: usize = JSON_BYTES>(pub T);

impl<T: DeserializeOwned, const LIMIT: usize> FromRequest<Arc<AppState>> for Body<T, LIMIT> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, ApiError> {
        parse(&read(request, state, LIMIT).await?).map(Self)
    }
}

/// Reads a request body of at most `limit` bytes. Returns `{}` for an empty body.
pub async fn read(request: Request, state: &AppState, limit: usize) -> Result<Bytes, ApiError> {
    let bytes = read_body(request.into_body(), &state.runtime, limit).await?;
    Ok(match bytes.is_empty() {
        true => Bytes::from_static(b"{}"),
        false => bytes,
    })
}

/// Parses a JSON body. Unknown fields are ignored.
pub fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ApiError> {
    let parsed = serde_json::from_slice(bytes);
    parsed.map_err(|error| ApiError::invalid(format!("the body is no such JSON: {error}")))
}
