//! JSON request bodies.

use axum::body::Body;
use git_wire::lfs::RequestError;
use http::request::Parts;

use super::LfsError;
use crate::GitState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::limits::JSON_BYTES;
use frontend_core::request::{Peer, drain_body, read_body};

/// Reads and parses a body. Authorization depends on the body, so reading it is admitted as an
/// unidentified request from the client's address.
pub(super) async fn read_json<T>(
    state: &GitState,
    parts: &Parts,
    body: Body,
    parse: impl FnOnce(&[u8]) -> Result<T, RequestError>,
) -> Result<T, LfsError> {
    let unidentified = Tenant::unidentified(Peer::of(&parts.extensions));
    let permit = match state.requests.enter(unidentified, Cost::ONE).await {
        Ok(permit) => permit,
        Err(refused) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(refused.into());
        }
    };
    // A slow sender must not hold up other requests.
    let reading = read_body(body, &state.runtime, JSON_BYTES);
    let bytes = permit.during(reading, || true).await;
    parse(&bytes?).map_err(LfsError::from_request)
}
