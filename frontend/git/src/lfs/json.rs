use axum::body::Body;
use domain::Viewer;
use git_wire::lfs::RequestError;
use http::request::Parts;

use super::LfsError;
use crate::GitState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::limits::JSON_BYTES;
use frontend_core::request::{Peer, drain_body, read_body};

/// A request's body, as `parse` understands it. Who asks and what for is judged by it, so until it is here
/// it counts as that of somebody at an address.
pub(super) async fn read_json<T>(
    state: &GitState,
    parts: &Parts,
    body: Body,
    parse: impl FnOnce(&[u8]) -> Result<T, RequestError>,
) -> Result<T, LfsError> {
    let stranger = Tenant::of(&Viewer::Anonymous, Peer::of(&parts.extensions));
    let permit = match state.requests.enter(stranger, Cost::ONE).await {
        Ok(permit) => permit,
        Err(refused) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(refused.into());
        }
    };
    // Who sends it slowly keeps nobody waiting.
    let reading = read_body(body, &state.runtime, JSON_BYTES);
    let bytes = permit.during(reading, || true).await;
    parse(&bytes?).map_err(LfsError::from_request)
}
