use std::sync::Arc;

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use serde::de::DeserializeOwned;

use crate::AppState;
use crate::api::ApiError;
use crate::limits::JSON_BYTES;
use crate::request::read_body;

/// A request's body in JSON, of so many bytes at most. An empty one is taken as `{}`.
#[derive(Debug)]
pub struct Body<T, const MOST: usize = JSON_BYTES>(pub T);

impl<T: DeserializeOwned, const MOST: usize> FromRequest<Arc<AppState>> for Body<T, MOST> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, ApiError> {
        parse(&read(request, state, MOST).await?).map(Self)
    }
}

/// The bytes of a request's body; of an empty one `{}`.
pub async fn read(request: Request, state: &AppState, most: usize) -> Result<Bytes, ApiError> {
    let body = read_body(request.into_body(), &state.runtime, most).await;
    let bytes = body?;
    Ok(match bytes.is_empty() {
        true => Bytes::from_static(b"{}"),
        false => bytes,
    })
}

/// What is known of a body; the rest is passed over.
pub fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ApiError> {
    let parsed = serde_json::from_slice(bytes);
    parsed.map_err(|error| ApiError::invalid(format!("the body is no such JSON: {error}")))
}
