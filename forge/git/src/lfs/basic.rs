//! The `basic` transfer: one request per object.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::lfs::LfsObject;
use frontend_core::admission::Cost;
use frontend_ssh::Operation;
use git_wire::lfs::{self, Named};
use http::{HeaderValue, Method, StatusCode, header};
use platform_blobs::ByteRange;

use super::batch::parse_object;
use super::context::LfsContext;
use super::error::json_response;
use super::json::read_json;
use super::upload::{ObjectPath, accept_body, admit, write_body};
use super::{LfsError, finish_object, no_object, open_writer, parse_id};
use crate::GitState;

/// `PUT …/info/lfs/objects/{oid}/{size}`: stores an object.
pub(super) async fn upload(
    State(state): State<Arc<GitState>>,
    Path((owner, name, oid, size)): ObjectPath,
    request: Request,
) -> Result<StatusCode, LfsError> {
    let (head, body) = request.into_parts();
    let prepare = async {
        let id = parse_id(&oid).ok_or_else(no_object)?;
        let context =
            LfsContext::authorize(&state, &head, (&owner, &name), Operation::Upload).await?;
        let permit = admit(&state, &head.headers, context.tenant, size).await?;
        let writer = open_writer(&state, &context.repository, LfsObject { id, size }).await?;
        Ok((context, permit, writer))
    };
    let ((context, permit, mut writer), body) =
        accept_body(&state, &head.headers, body, prepare.await).await?;
    let fault = body.fault();
    let receive = async {
        write_body(&mut writer, body).await?;
        finish_object(&state, &context.viewer, &context.repository, writer).await
    };
    permit.during(receive, move || fault.is_awaited()).await?;
    Ok(StatusCode::OK)
}

/// `POST …/info/lfs/verify`: confirms that an uploaded object is stored.
pub(super) async fn verify(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, body) = request.into_parts();
    let named: Named = read_json(&state, &head, body, lfs::read).await?;
    let context = LfsContext::authorize(&state, &head, (&owner, &name), Operation::Upload).await?;
    let _permit = state.requests.enter(context.tenant, Cost::ONE).await?;
    let object = parse_object(&named).ok_or_else(no_object)?;
    match is_stored(&state, &context.repository, object).await? {
        true => Ok(json_response(StatusCode::OK, &serde_json::json!({}))),
        false => Err(no_object()),
    }
}

/// Returns whether the repository has the object. A stored object of another size is an error.
pub(super) async fn is_stored(
    state: &GitState,
    repository: &Repository,
    object: LfsObject,
) -> Result<bool, LfsError> {
    let found = state
        .forge
        .lfs
        .find_intact(repository.key, &[object.id])
        .await?;
    match found.first() {
        Some(found) if found.size != object.size => Err(LfsError::invalid(format!(
            "the object has {} bytes",
            found.size
        ))),
        found => Ok(found.is_some()),
    }
}

/// `GET` and `HEAD …/info/lfs/objects/{oid}`: serves an object or a range of it.
pub(super) async fn download(
    State(state): State<Arc<GitState>>,
    Path((owner, name, oid)): Path<(String, String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, _) = request.into_parts();
    let id = parse_id(&oid).ok_or_else(no_object)?;
    let context =
        LfsContext::authorize(&state, &head, (&owner, &name), Operation::Download).await?;
    let (lfs, repository) = (&state.forge.lfs, &context.repository);
    let found = lfs.find(repository.key, &[id]).await?.pop();
    let object = found.ok_or_else(no_object)?;
    let length = match ByteRange::of(&head.headers, object.size) {
        ByteRange::Partial(range) => range.end - range.start,
        ByteRange::Whole | ByteRange::Unsatisfiable => object.size,
    };
    let cost = Cost::of_fetch(Some(length));
    let permit = match head.method {
        Method::HEAD => None,
        _ => Some(state.fetches.enter(context.tenant, cost).await?),
    };
    let blob = lfs.blob(repository, object).await?;
    let response = state.forge.blobs.serve(&blob, &head.method, &head.headers);
    let mut response = response.await?;
    if response.status() == StatusCode::RANGE_NOT_SATISFIABLE {
        let message = format!("the object has {} bytes", object.size);
        let mut error = LfsError::new(response.status(), message).into_response();
        if let Some(range) = response.headers_mut().remove(header::CONTENT_RANGE) {
            error.headers_mut().insert(header::CONTENT_RANGE, range);
        }
        return Ok(error);
    }
    let no_store = HeaderValue::from_static("private, no-store");
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, no_store);
    Ok(response.map(|body| match permit {
        Some(permit) => permit.hold_while_streaming(&state.runtime, Body::new(body)),
        None => Body::new(body),
    }))
}
