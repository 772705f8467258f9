//! The `tus` transfer: uploads that resume where a connection broke (tus.io, version 1.0). git-lfs
//! uses it if `lfs.tustransfers` is set.
//!
//! The bytes of each `PATCH` become a part of an upload session, also if the request breaks off.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use domain::lfs::ResumableTransfer;
use frontend_core::admission::Cost;
use frontend_core::request::{BodyStream, run_detached};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use platform_blobs::{Expected, UploadSession};

use super::LfsError;
use super::upload::{ObjectPath, UploadRequest, accept_body};
use crate::GitState;
use crate::smart_http::announced_length;

const VERSION: HeaderValue = HeaderValue::from_static("1.0.0");
const TUS_RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
const TUS_VERSION: HeaderName = HeaderName::from_static("tus-version");
const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
const CONTENT_TYPE: &str = "application/offset+octet-stream";

/// Authorizes a request, stops an earlier one of the same upload, and reads the session.
async fn resume(
    state: &GitState,
    head: &Parts,
    path: &ObjectPath,
) -> Result<(UploadRequest, UploadSession), LfsError> {
    if head.headers.get(TUS_RESUMABLE) != Some(&VERSION) {
        let message = "this server supports version 1.0.0 of the tus protocol";
        return Err(LfsError::new(StatusCode::PRECONDITION_FAILED, message));
    }
    let upload = UploadRequest::read(state, head, path, ResumableTransfer::Tus).await?;
    state.uploads.take_over(&upload.key, &state.runtime).await;
    let session = upload.session(state).await?;
    Ok((upload, session))
}

/// `HEAD …/info/lfs/objects/{oid}/{size}`: reports how many bytes have arrived.
pub(super) async fn offset(
    State(state): State<Arc<GitState>>,
    path: ObjectPath,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, _) = request.into_parts();
    let (upload, session) = resume(&state, &head, &path).await?;
    let (tenant, key) = (upload.context.tenant, upload.key);
    let size = key.object.size;
    let permit = state.requests.enter(tenant, Cost::ONE).await?;
    let stored = state
        .forge
        .lfs
        .find(key.repository, &[key.object.id])
        .await?;
    drop(permit);
    let offset = match stored.is_empty() {
        true => session.size,
        false => size,
    };
    // A frontend failed after the last part. The client would take this offset for success.
    if stored.is_empty() && offset == size && size > 0 {
        let detached = Arc::clone(&state);
        let complete = async move {
            let state = &detached;
            let _permit = state
                .pushes
                .enter(tenant, Cost::of_push(Some(size)))
                .await?;
            let _active = state.uploads.register(key);
            upload.complete(state, &session).await
        };
        run_detached(&state.runtime, complete).await?;
    }
    let mut response = tus_response(StatusCode::OK, offset);
    response.headers_mut().insert(UPLOAD_LENGTH, size.into());
    Ok(response)
}

/// `PATCH …/info/lfs/objects/{oid}/{size}`: appends bytes.
pub(super) async fn append(
    State(state): State<Arc<GitState>>,
    path: ObjectPath,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, body) = request.into_parts();
    let prepare = async {
        let (upload, session) = resume(&state, &head, &path).await?;
        let size = upload.key.object.size;
        check_headers(&head.headers, session.size, size)?;
        let cost = Cost::of_push(Some(size));
        let permit = state.pushes.enter(upload.context.tenant, cost).await?;
        Ok((upload, session, permit))
    };
    let ((upload, session, permit), body) =
        accept_body(&state, &head.headers, body, prepare.await).await?;
    let (detached, fault) = (Arc::clone(&state), body.fault());
    let offset = run_detached(&state.runtime, async move {
        let receiving = receive(&detached, &upload, &session, body);
        permit.during(receiving, move || fault.is_awaited()).await
    });
    Ok(tus_response(StatusCode::NO_CONTENT, offset.await?))
}

fn check_headers(headers: &HeaderMap, offset: u64, size: u64) -> Result<(), LfsError> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    if text(header::CONTENT_TYPE) != Some(CONTENT_TYPE) {
        let message = format!("send the bytes with Content-Type {CONTENT_TYPE}");
        return Err(LfsError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    }
    if text(UPLOAD_OFFSET).and_then(|text| text.parse().ok()) != Some(offset) {
        let message = format!("{offset} bytes have arrived; resume with that Upload-Offset");
        return Err(LfsError::new(StatusCode::CONFLICT, message));
    }
    match announced_length(headers) {
        Some(length) if length > size.saturating_sub(offset) => Err(LfsError::invalid(format!(
            "{length} bytes at offset {offset} exceed the object's size of {size}"
        ))),
        _ => Ok(()),
    }
}

/// Stores the bytes that arrive, and the object once it is whole. Returns the new offset.
async fn receive(
    state: &GitState,
    upload: &UploadRequest,
    session: &UploadSession,
    body: BodyStream,
) -> Result<u64, LfsError> {
    let active = state.uploads.register(upload.key);
    let body = active.until_cut(body);
    let (blobs, any_length) = (&state.forge.blobs, Expected::default());
    let appending = blobs.append(session, session.size, &upload.options, &any_length, body);
    let session = appending.await?;
    if session.size == upload.key.object.size {
        upload.complete(state, &session).await?;
    }
    Ok(session.size)
}

fn tus_response(status: StatusCode, offset: u64) -> Response {
    let mut response = status.into_response();
    let headers = response.headers_mut();
    headers.insert(TUS_RESUMABLE, VERSION);
    headers.insert(TUS_VERSION, VERSION);
    headers.insert(UPLOAD_OFFSET, offset.into());
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
