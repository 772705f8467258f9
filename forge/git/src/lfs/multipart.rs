//! The `multipart` transfer: parts that are sent concurrently (git-lfs,
//! `docs/proposals/multipart_transfer_mode.md`).
//!
//! The part boundaries follow from the object's size, so a repeated batch request can list the
//! missing parts. The parts are joined and verified when the client calls `verify`.

use std::ops::Range;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::lfs::ResumableTransfer::Multipart;
use domain::lfs::{LfsObject, ReceivedParts};
use frontend_core::admission::Cost;
use frontend_core::request::run_detached;
use http::{HeaderMap, StatusCode};
use platform_blobs::{BlobContent, Expected};
use serde::Serialize;
use serde_json::{Value, json};

use super::LfsError;
use super::basic::is_stored;
use super::batch::{Action, Links};
use super::error::json_response;
use super::upload::{
    ObjectPath, UploadRequest, accept_body, admit, check_write_access, write_body,
};
use crate::GitState;
use crate::limits::{LFS_PART_BYTES, LFS_PARTS};

/// The algorithm of a part's optional `Digest` header (RFC 3230).
const DIGEST: &str = "sha-256";

const RETRY_HINT: &str = "repeat the batch request, and send the parts that it lists";

/// The action for uploading one part.
#[derive(Debug, Serialize)]
struct PartAction {
    #[serde(flatten)]
    action: Action,
    pos: u64,
    size: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    want_digest: Option<&'static str>,
}

/// Divides an object into parts of equal length, except for the last.
fn split(size: u64) -> impl Iterator<Item = Range<u64>> {
    let length = LFS_PART_BYTES.max(size.div_ceil(LFS_PARTS));
    let starts = (0..size.div_ceil(length)).map(move |part| part * length);
    starts.map(move |pos| pos..size.min(pos.saturating_add(length)))
}

fn missing_parts(object: LfsObject, received: &ReceivedParts) -> impl Iterator<Item = Range<u64>> {
    split(object.size).filter(move |part| !received.contains(&(object, part.start)))
}

/// Returns the actions that upload the rest of an object. An object that fits into one part uses
/// the routes of the basic transfer.
pub(super) fn actions(links: &Links, object: LfsObject, received: &ReceivedParts) -> Value {
    let LfsObject { id, size } = object;
    let whole = format!("objects/{id}/{size}");
    if size <= LFS_PART_BYTES {
        let part = PartAction {
            action: links.action(whole),
            pos: 0,
            size,
            want_digest: None,
        };
        return json!({ "parts": [part], "verify": links.action("verify".to_owned()) });
    }
    let parts = format!("{whole}/parts");
    let missing = missing_parts(object, received).map(|part| PartAction {
        action: links.action(format!("{parts}/{}", part.start)),
        pos: part.start,
        size: part.end - part.start,
        want_digest: Some(DIGEST),
    });
    let mut abort = json!(links.action(parts.clone()));
    abort["method"] = json!("DELETE");
    json!({
        "parts": missing.collect::<Vec<_>>(),
        "verify": links.action(parts),
        "abort": abort,
    })
}

/// `PUT …/info/lfs/objects/{oid}/{size}/parts/{pos}`: stores a part.
pub(super) async fn upload_part(
    State(state): State<Arc<GitState>>,
    Path((owner, name, oid, size, pos)): Path<(String, String, String, u64, u64)>,
    request: Request,
) -> Result<StatusCode, LfsError> {
    let (head, body) = request.into_parts();
    let (path, blobs) = (Path((owner, name, oid, size)), &state.forge.blobs);
    let prepare = async {
        let upload = UploadRequest::read(&state, &head, &path, Multipart).await?;
        let part = split(size).find(|part| part.start == pos).ok_or_else(|| {
            LfsError::invalid(format!("no part begins at byte {pos}; {RETRY_HINT}"))
        })?;
        let length = part.end - part.start;
        let permit = admit(&state, &head.headers, upload.context.tenant, length).await?;
        let session = upload.session(&state).await?;
        let expected = Expected {
            size: Some(length),
            ..Expected::default()
        };
        let writer = blobs.writer(&upload.options, &expected).await?;
        Ok((upload.context, session, permit, writer))
    };
    let ((context, session, permit, mut writer), body) =
        accept_body(&state, &head.headers, body, prepare.await).await?;
    let fault = body.fault();
    let receive = async {
        write_body(&mut writer, body).await?;
        let content = writer.finish().await?;
        check_digest(&head.headers, &content, pos)?;
        check_write_access(&state, &context.viewer, &context.repository).await?;
        blobs.put_part(&session, pos, &content).await?;
        Ok::<_, LfsError>(StatusCode::OK)
    };
    permit.during(receive, move || fault.is_awaited()).await
}

/// Verifies a part against the `Digest` header, if there is one.
fn check_digest(headers: &HeaderMap, content: &BlobContent, pos: u64) -> Result<(), LfsError> {
    let lists = headers.get_all("digest").iter();
    let lists = lists.filter_map(|value| value.to_str().ok());
    let announced = lists
        .flat_map(|list| list.split(','))
        .filter_map(|digest| digest.trim().split_once('='))
        .find(|(algorithm, _)| algorithm.eq_ignore_ascii_case(DIGEST));
    let actual = STANDARD.encode(content.digest().as_bytes());
    match announced {
        Some((_, expected)) if expected != actual => Err(LfsError::invalid(format!(
            "the part at byte {pos} has the SHA-256 {actual}, not {expected}; send it again"
        ))),
        _ => Ok(()),
    }
}

/// `POST …/info/lfs/objects/{oid}/{size}/parts`: joins the parts. A repeated request waits for the
/// one that is running.
pub(super) async fn verify(
    State(state): State<Arc<GitState>>,
    path: ObjectPath,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, _) = request.into_parts();
    let upload = UploadRequest::read(&state, &head, &path, Multipart).await?;
    let detached = Arc::clone(&state);
    run_detached(
        &state.runtime,
        async move { join(&detached, &upload).await },
    )
    .await?;
    Ok(json_response(StatusCode::OK, &json!({})))
}

async fn join(state: &GitState, upload: &UploadRequest) -> Result<(), LfsError> {
    let UploadRequest { context, key, .. } = upload;
    state.uploads.wait_for(key).await;
    let _active = state.uploads.register(*key);
    let cost = Cost::of_push(Some(key.object.size));
    let _permit = state.pushes.enter(context.tenant, cost).await?;
    if is_stored(state, &context.repository, key.object).await? {
        return Ok(());
    }
    let session = upload.session(state).await?;
    let received = state.forge.lfs.received_parts(&[*key]).await?;
    if let Some(part) = missing_parts(key.object, &received).next() {
        let (first, last) = (part.start, part.end - 1);
        return Err(conflict(&format!(
            "you have not uploaded the bytes {first} to {last}"
        )));
    }
    let completed = upload.complete(state, &session).await;
    completed.map_err(|error| match error.status {
        StatusCode::UNPROCESSABLE_ENTITY => conflict(&error.message),
        _ => error,
    })
}

/// The proposal uses 409 for errors that a new batch request resolves.
fn conflict(reason: &str) -> LfsError {
    LfsError::new(StatusCode::CONFLICT, format!("{reason}; {RETRY_HINT}"))
}

/// `DELETE …/info/lfs/objects/{oid}/{size}/parts`: discards the parts.
pub(super) async fn abort(
    State(state): State<Arc<GitState>>,
    path: ObjectPath,
    request: Request,
) -> Result<StatusCode, LfsError> {
    let (head, _) = request.into_parts();
    let upload = UploadRequest::read(&state, &head, &path, Multipart).await?;
    let tenant = upload.context.tenant;
    let _permit = state.requests.enter(tenant, Cost::ONE).await?;
    let session = upload.session(&state).await?;
    state.forge.blobs.cancel(&session).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[cfg(test)]
mod tests {
    use super::{LFS_PART_BYTES, LFS_PARTS, split};

    #[test]
    fn parts_follow_each_other_and_are_not_too_many() {
        let part = LFS_PART_BYTES;
        let many = part * LFS_PARTS;
        for (size, count) in [
            (0, 0),
            (1, 1),
            (part, 1),
            (part + 1, 2),
            (many, LFS_PARTS),
            (many + 1, LFS_PARTS),
            (u64::MAX, LFS_PARTS),
        ] {
            let parts: Vec<_> = split(size).collect();
            assert_eq!(parts.len() as u64, count, "{size}");
            let ends = parts.iter().map(|part| part.end);
            let starts = parts.iter().map(|part| part.start);
            assert!([0].into_iter().chain(ends).eq(starts.chain([size])));
        }
    }
}
