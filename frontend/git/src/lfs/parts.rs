//! Uploads in parts that go side by side: the transfer `multipart` (git-lfs,
//! `docs/proposals/multipart_transfer_mode.md`).
//!
//! Where an object is cut follows from its size alone, so that who asks again is told which parts
//! have not come. Each is kept for its sender, like the beginning of an upload that broke off; the
//! object is made of them, and checked as a whole, when its sender asks to have it verified.

use std::ops::Range;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chunking::BlobId;
use domain::lfs::{Begun, LfsObject};
use http::{HeaderMap, StatusCode};
use serde::Serialize;
use serde_json::{Value, json};

use super::LfsError;
use super::batch::{Action, Links};
use super::content::is_stored;
use super::enter::Entered;
use super::error::answer;
use super::sent::{Route, Sent, to_the_end};
use super::store::{Receiving, check_size};
use crate::GitState;
use crate::limits::{LFS_PART_BYTES, LFS_PARTS};
use frontend_core::admission::Cost;

/// How a part's sender may say what is in it (RFC 3230), which is also how its blob is named.
const DIGEST: &str = "sha-256";

/// An action of the proposal, which has more to it than others.
#[derive(Debug, Serialize)]
struct Part {
    #[serde(flatten)]
    action: Action,
    pos: u64,
    size: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    want_digest: Option<&'static str>,
}

/// The parts of an object, which are as long as each other but for the last.
fn cut(size: u64) -> impl Iterator<Item = Range<u64>> {
    let length = LFS_PART_BYTES.max(size.div_ceil(LFS_PARTS));
    let begins = (0..size.div_ceil(length)).map(move |part| part * length);
    begins.map(move |pos| pos..size.min(pos.saturating_add(length)))
}

/// The part that was kept, if all of it was.
fn kept(begun: &Begun, object: BlobId, part: &Range<u64>) -> Option<LfsObject> {
    let size = part.end - part.start;
    let kept = begun.get(&(object, part.start))?;
    (kept.size >= size).then_some(LfsObject { id: kept.id, size })
}

/// What is to be done to send an object of which that has come. One that fits into a part is sent
/// as it is without parts.
pub(super) fn actions(links: &Links, object: LfsObject, begun: &Begun) -> Value {
    let LfsObject { id, size } = object;
    let whole = format!("objects/{id}/{size}");
    if size <= LFS_PART_BYTES {
        let part = Part {
            action: links.action(whole),
            pos: 0,
            size,
            want_digest: None,
        };
        return json!({ "parts": [part], "verify": links.action("verify".to_owned()) });
    }
    let parts = format!("{whole}/parts");
    let missing = cut(size).filter(|part| kept(begun, id, part).is_none());
    let missing = missing.map(|part| Part {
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

/// How long the part is of an object of that size that begins there.
pub(super) fn length(state: &GitState, size: u64, pos: u64) -> Result<u64, LfsError> {
    check_size(state, size)?;
    let part = cut(size).find(|part| part.start == pos);
    part.map(|part| part.end - part.start).ok_or_else(|| {
        LfsError::invalid(format!(
            "no part begins at byte {pos}: ask for the batch again, and send the parts that it names"
        ))
    })
}

/// Keeps a part that has come, if it is what its sender says.
pub(super) async fn keep(
    state: &GitState,
    headers: &HeaderMap,
    entered: &Entered,
    (object, pos): (BlobId, u64),
    receiving: Receiving,
) -> Result<(), LfsError> {
    let (viewer, repository) = (&entered.viewer, &entered.repository);
    let content = receiving.end(state, viewer, repository).await?;
    let found = STANDARD.encode(content.manifest.blob.as_bytes());
    if let Some(said) = digest(headers).filter(|said| *said != found) {
        return Err(LfsError::invalid(format!(
            "the part at byte {pos} has the SHA-256 {found}, not {said}: send it again"
        )));
    }
    let sending = entered.sending(object)?;
    let lfs = &state.forge.lfs;
    lfs.keep_part(repository, &sending, pos, content).await?;
    Ok(())
}

/// The SHA-256 that a `Digest` tells, in base64.
fn digest(headers: &HeaderMap) -> Option<&str> {
    let truncate_lossy = headers.get_all("digest").iter();
    let mut truncate_lossy = truncate_lossy.filter_map(|value| value.to_str().ok());
    truncate_lossy.find_map(|list| {
        let mut each = list.split(',').filter_map(|one| one.trim().split_once('='));
        let (_, value) = each.find(|(name, _)| name.eq_ignore_ascii_case(DIGEST))?;
        Some(value)
    })
}

/// `POST …/info/lfs/objects/{oid}/{size}/parts`: makes the object of its parts. Who asks again
/// while that is being done waits for it.
pub(super) async fn verify(
    State(state): State<Arc<GitState>>,
    route: Route,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, _) = request.into_parts();
    let sent = Sent::read(&state, &head, &route).await?;
    let serving = Arc::clone(&state);
    to_the_end(&state, async move { join(&serving, &sent).await }).await?;
    Ok(answer(StatusCode::OK, &json!({})))
}

async fn join(state: &GitState, sent: &Sent) -> Result<(), LfsError> {
    let Sent {
        entered,
        object,
        sending,
    } = sent;
    state.uploads.ended(sending).await;
    let _under_way = state.uploads.begin(*sending);
    let cost = Cost::of_push(Some(object.size));
    let _permit = state.pushes.enter(entered.tenant, cost).await?;
    if is_stored(state, &entered.repository, *object).await? {
        return Ok(());
    }
    let begun = sent.begun(state).await?;
    let parts = cut(object.size).map(|part| kept(&begun, object.id, &part).ok_or(part));
    let parts: Vec<LfsObject> = parts.collect::<Result<_, _>>().map_err(|part| {
        let (first, last) = (part.start, part.end - 1);
        again(&format!(
            "the bytes {first} to {last} have not come from you"
        ))
    })?;
    let mut receiving = Receiving::begin(state, &entered.repository, *object).await?;
    for part in parts {
        receiving
            .push_kept(state, &entered.repository, part)
            .await?;
    }
    let finished = sent.finish(state, receiving).await;
    finished.map_err(|error| match error.status {
        StatusCode::UNPROCESSABLE_ENTITY => again(&error.message),
        _ => error,
    })
}

/// What a client is told whom a new answer to the batch helps: the proposal wants a 409 for that.
fn again(reason: &str) -> LfsError {
    let message = format!("{reason}: ask for the batch again, and send the parts that it names");
    LfsError::new(StatusCode::CONFLICT, message)
}

/// `DELETE …/info/lfs/objects/{oid}/{size}/parts`: forgets what has come.
pub(super) async fn abort(
    State(state): State<Arc<GitState>>,
    route: Route,
    request: Request,
) -> Result<Response, LfsError> {
    let (head, _) = request.into_parts();
    let sent = Sent::read(&state, &head, &route).await?;
    let _permit = state.requests.enter(sent.entered.tenant, Cost::ONE).await?;
    state.forge.lfs.forget_parts(&sent.sending).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

#[cfg(test)]
mod tests {
    use super::{LFS_PART_BYTES, LFS_PARTS, cut};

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
            let parts: Vec<_> = cut(size).collect();
            assert_eq!(parts.len() as u64, count, "{size}");
            let ends = parts.iter().map(|part| part.end);
            let begins = parts.iter().map(|part| part.start);
            assert!([0].into_iter().chain(ends).eq(begins.chain([size])));
        }
    }
}
