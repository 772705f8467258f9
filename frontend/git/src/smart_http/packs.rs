use std::io::Write;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Query, Request, State};
use axum::response::{IntoResponse, Response};
use domain::{Access, Action, authorize};
use git_id::ObjectId;
use git_pack::{StoredPack, WriteError, bundle_header};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use serde::Deserialize;
use tokio::sync::{mpsc, oneshot};

use super::links::Pass;
use crate::GitState;
use crate::limits::PACK_LINK_CACHED;
use crate::smart_http::GitError;
use crate::smart_http::context::{GitRequestContext, Needs};
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::error::error_chain;
use frontend_core::limits::ARCHIVE_PIECES;
use frontend_core::request::{NEVER, Pipe};
use frontend_core::request::{Peer, part, streaming_body};
use frontend_core::signed_token::{Purpose, SigningKey};
use git_store::View;

#[derive(Debug, Deserialize)]
pub(super) struct Shown {
    pass: Option<String>,
}

/// `GET` and `HEAD git-packs/{file}`: a stored pack, or a bundle of it, for who was given its
/// address and may still read the repository.
pub(super) async fn stored(
    State(state): State<Arc<GitState>>,
    Path((owner, name, file)): Path<(String, String, String)>,
    Query(shown): Query<Shown>,
    request: Request,
) -> Result<Response, GitError> {
    let (parts, _) = request.into_parts();
    let key = SigningKey::of(&state, Purpose::Pack).await?;
    let pass = shown.pass.unwrap_or_default();
    let pass: Option<Pass> = key.verify(&pass, state.runtime.clock.now());
    let pass = pass.filter(|pass| pass.file_name() == file);
    let pass = pass.ok_or_else(refused)?;
    let viewer = async { Ok(pass.proof.viewer(&state).await?) };
    let asked = GitRequestContext::with(&state, viewer, (&owner, &name), Needs::Nothing).await?;
    let row = asked.found.filter(|row| row.key.0 == pass.repository);
    let access = authorize(&asked.viewer, Action::Read, row.as_ref());
    let row = row.filter(|_| access == Access::Granted);
    let row = row.ok_or_else(refused)?;
    let view = View::open(&state.git, &row).await?;
    let objects = view.objects().await?;
    let checksum: Option<ObjectId> = pass.pack.parse().ok();
    let find = |checksum| {
        objects
            .stored_pack(&checksum)
            .or_else(|| state.pack_pins.find(&checksum))
    };
    let pack = checksum.and_then(find).ok_or_else(gone)?;
    let ends: Vec<ObjectId> = pass
        .ends
        .iter()
        .filter_map(|end| end.parse().ok())
        .collect();
    let header = match ends.is_empty() {
        true => Vec::new(),
        false => bundle_header(row.hash, &ends),
    };
    let mut headers = HeaderMap::new();
    let bytes = header.len() as u64 + pack.bytes();
    // Two bundles of a pack differ in what stands before it.
    let content = format!("{}-{}", pass.pack, blake3::hash(&header).to_hex());
    let (status, range) = part(&parts.headers, &content, bytes, &mut headers);
    note(&mut headers, row.is_private, &file, range.as_ref());
    let body = match range {
        Some(range) if parts.method == Method::GET => {
            let tenant = Tenant::of(&asked.viewer, Peer::of(&parts.extensions));
            let cost = Cost::of_fetch(Some(range.end - range.start));
            let permit = state.fetches.enter(tenant, cost).await?;
            let stored = Stored { header, pack };
            send(&state, stored, range, permit).await?
        }
        _ => Body::empty(),
    };
    Ok((status, headers, body).into_response())
}

fn note(headers: &mut HeaderMap, is_private: bool, file: &str, range: Option<&Range<u64>>) {
    let seconds = PACK_LINK_CACHED.as_secs();
    let who = if is_private { "private" } else { "public" };
    let control = HeaderValue::from_str(&format!("{who}, max-age={seconds}, immutable"));
    if let Ok(control) = control {
        headers.insert(header::CACHE_CONTROL, control);
    }
    let Some(range) = range else { return };
    headers.insert(header::CONTENT_LENGTH, (range.end - range.start).into());
    let kind = match file.ends_with(".bundle") {
        true => "application/x-git-bundle",
        false => "application/x-git-packed-objects",
    };
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
}

/// A pack and what stands before it.
struct Stored {
    header: Vec<u8>,
    pack: StoredPack,
}

impl Stored {
    fn write(&self, range: Range<u64>, out: &mut Pipe) -> Result<(), WriteError> {
        let before = self.header.len() as u64;
        let head = range.start.min(before)..range.end.min(before);
        let head = usize::try_from(head.start)
            .ok()
            .zip(usize::try_from(head.end).ok());
        let head = head.and_then(|(start, end)| self.header.get(start..end));
        out.write_all(head.unwrap_or_default())
            .map_err(WriteError::Output)?;
        let rest = range.start.saturating_sub(before)..range.end.saturating_sub(before);
        self.pack.write(rest, out, &NEVER)
    }
}

/// Sends bytes as fast as they are taken. The turn lasts as long as that.
async fn send(
    state: &GitState,
    stored: Stored,
    range: Range<u64>,
    permit: Permit,
) -> Result<Body, GitError> {
    let (sender, mut pieces) = mpsc::channel(ARCHIVE_PIECES);
    let (done, end) = oneshot::channel();
    let write = move || {
        let result = stored.write(range, &mut Pipe(sender));
        if let Err(error) = &result {
            tracing::info!(error = %error_chain(error), "a stored pack was not sent whole");
        }
        // Nobody waits if the client is gone.
        let _gone = done.send(result.is_ok());
    };
    state.runtime.tasks.blocking("send a pack", Box::new(write));
    let first = pieces.recv().await.ok_or_else(|| {
        let message = "the pack cannot be read; try again";
        GitError::new(StatusCode::SERVICE_UNAVAILABLE, message)
    })?;
    let whole = async move { end.await.unwrap_or_default() };
    Ok(permit.hold_while_streaming(&state.runtime, streaming_body(first, pieces, whole)))
}

/// The same for an address that is over, was never given, or is for what its holder may not read any
/// more.
fn refused() -> GitError {
    let message = "this address is not valid, or not any more: clone or fetch again";
    GitError::new(StatusCode::FORBIDDEN, message)
}

fn gone() -> GitError {
    let message = "the pack was replaced by another meanwhile: clone or fetch again";
    GitError::new(StatusCode::GONE, message)
}
