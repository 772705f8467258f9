//! Uploads that go on where they broke off: tus 1.0 (tus.io, "Resumable upload protocol"), as
//! git-lfs speaks it if `lfs.tustransfers` is set.
//!
//! What came before a connection broke is kept for its sender alone. Going on reads it again, so
//! that the whole object is checked; nothing of it is stored or sent twice.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use domain::lfs::LfsObject;
use futures_util::StreamExt;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};

use super::LfsError;
use super::sent::{Route, Sent, to_the_end};
use super::store::Receiving;
use crate::GitState;
use crate::smart_http::announced_length;
use frontend_core::admission::Cost;
use frontend_core::request::{BodyStream, drain_body};

/// The version of the protocol.
const VERSION: HeaderValue = HeaderValue::from_static("1.0.0");
const TUS_RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
const TUS_VERSION: HeaderName = HeaderName::from_static("tus-version");
const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
const CONTENT_TYPE: &str = "application/offset+octet-stream";

/// An object that someone sends in pieces.
struct Asked {
    sent: Sent,
    /// What came before.
    begun: Option<LfsObject>,
}

impl Asked {
    async fn read(state: &GitState, parts: &Parts, route: &Route) -> Result<Self, LfsError> {
        if parts.headers.get(TUS_RESUMABLE) != Some(&VERSION) {
            let message = "the version of the resumable upload protocol here is 1.0.0";
            return Err(LfsError::new(StatusCode::PRECONDITION_FAILED, message));
        }
        let sent = Sent::read(state, parts, route).await?;
        state.uploads.take_over(&sent.sending, &state.runtime).await;
        let begun = sent.begun(state).await?.remove(&(sent.object.id, 0));
        Ok(Self { sent, begun })
    }

    fn offset(&self) -> u64 {
        self.begun.map_or(0, |begun| begun.size)
    }
}

/// `HEAD …/info/lfs/objects/{oid}/{size}`: how much has come.
pub(super) async fn offset(
    State(state): State<Arc<GitState>>,
    route: Route,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, _) = request.into_parts();
    let asked = Asked::read(&state, &parts, &route).await?;
    let tenant = asked.sent.entered.tenant;
    let _permit = state.requests.enter(tenant, Cost::ONE).await?;
    let LfsObject { id, size } = asked.sent.object;
    let key = asked.sent.sending.repository;
    let is_whole = !state.forge.lfs.find(key, &[id]).await?.is_empty();
    let offset = if is_whole { size } else { asked.offset() };
    let mut response = answer(StatusCode::OK, offset);
    response.headers_mut().insert(UPLOAD_LENGTH, size.into());
    Ok(response)
}

/// `PATCH …/info/lfs/objects/{oid}/{size}`: the next bytes.
pub(super) async fn go_on(
    State(state): State<Arc<GitState>>,
    route: Route,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, body) = request.into_parts();
    let begun = async {
        let asked = Asked::read(&state, &parts, &route).await?;
        check(&parts.headers, &asked)?;
        let cost = Cost::of_push(Some(asked.sent.object.size));
        let permit = state.pushes.enter(asked.sent.entered.tenant, cost).await?;
        Ok((asked, permit))
    };
    let (asked, permit) = match begun.await {
        Ok(begun) => begun,
        Err(error) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let serving = Arc::clone(&state);
    let stream = BodyStream::new(body, state.runtime.clone());
    let awaited = stream.fault();
    // What came is kept, though who leaves ends the request.
    let offset = to_the_end(&state, async move {
        let receiving = receive(&serving, &asked, stream);
        permit.during(receiving, move || awaited.is_awaited()).await
    });
    Ok(answer(StatusCode::NO_CONTENT, offset.await?))
}

fn check(headers: &HeaderMap, asked: &Asked) -> Result<(), LfsError> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    if text(header::CONTENT_TYPE) != Some(CONTENT_TYPE) {
        let message = format!("send the bytes with Content-Type {CONTENT_TYPE}");
        return Err(LfsError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    }
    let (offset, size) = (asked.offset(), asked.sent.object.size);
    if text(UPLOAD_OFFSET).and_then(|text| text.parse().ok()) != Some(offset) {
        let message = format!("{offset} bytes have come: go on there, with that Upload-Offset");
        return Err(LfsError::new(StatusCode::CONFLICT, message));
    }
    match announced_length(headers) {
        Some(length) if length > size.saturating_sub(offset) => Err(LfsError::invalid(format!(
            "{length} bytes are announced after {offset}, for an object of {size}"
        ))),
        _ => Ok(()),
    }
}

/// Takes what comes, and keeps it if it is not all. Returns how much there is then.
async fn receive(state: &GitState, asked: &Asked, mut stream: BodyStream) -> Result<u64, LfsError> {
    let Asked { sent, begun } = asked;
    let Sent {
        entered,
        object,
        sending,
    } = sent;
    let under_way = state.uploads.begin(*sending);
    let (viewer, repository) = (&entered.viewer, &*entered.repository);
    let mut receiving = Receiving::begin(state, repository, *object).await?;
    if let Some(begun) = begun {
        receiving.push_kept(state, repository, *begun).await?;
    }
    loop {
        tokio::select! {
            piece = stream.next() => match piece {
                Some(Ok(piece)) => receiving.push(piece).await?,
                _ => break,
            },
            () = under_way.taken_over() => break,
        }
    }
    let received = receiving.received();
    if received < object.size {
        if received > asked.offset() {
            let content = receiving.stop(state, viewer, repository).await?;
            let lfs = &state.forge.lfs;
            lfs.keep_part(repository, sending, 0, content).await?;
            tracing::debug!(received, size = object.size, "a large file broke off");
        }
        return Ok(received);
    }
    match begun {
        Some(_) => sent.finish(state, receiving).await?,
        None => receiving.finish(state, viewer, repository).await?,
    }
    Ok(received)
}

fn answer(status: StatusCode, offset: u64) -> Response {
    let mut response = status.into_response();
    let headers = response.headers_mut();
    headers.insert(TUS_RESUMABLE, VERSION);
    headers.insert(TUS_VERSION, VERSION);
    headers.insert(UPLOAD_OFFSET, offset.into());
    let control = HeaderValue::from_static("no-store");
    headers.insert(header::CACHE_CONTROL, control);
    response
}
