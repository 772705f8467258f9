use std::io::Write;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Query, Request, State};
use axum::response::{IntoResponse, Response};
use domain::{Access, Action, authorize};
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::error::error_chain;
use frontend_core::limits::ARCHIVE_PIECES;
use frontend_core::request::{NEVER, Peer, Pipe, part, streaming_body};
use frontend_core::signed_token::{Purpose, SigningKey};
use git_id::ObjectId;
use git_pack::{StoredPack, WriteError, bundle_header};
use git_store::View;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use serde::Deserialize;
use tokio::sync::{mpsc, oneshot};

use crate::GitState;
use crate::limits::PACK_URI_MAX_AGE;
use crate::smart_http::GitError;
use crate::smart_http::context::{GitRequestContext, Needs};
use crate::smart_http::pack_uris::PackToken;

#[derive(Debug, Deserialize)]
pub(super) struct PackQuery {
    pass: Option<String>,
}

/// Handles `GET` and `HEAD git-packs/{file}`: serves a stored pack, or a bundle of it, if the token
/// is valid and its viewer may still read the repository.
pub(super) async fn get_pack(
    State(state): State<Arc<GitState>>,
    Path((owner, name, file)): Path<(String, String, String)>,
    Query(query): Query<PackQuery>,
    request: Request,
) -> Result<Response, GitError> {
    let (parts, _) = request.into_parts();
    let key = SigningKey::of(&state, Purpose::Pack).await?;
    let token = query.pass.unwrap_or_default();
    let token: Option<PackToken> = key.verify(&token, state.runtime.clock.now());
    let token = token.filter(|token| token.file_name() == file);
    let token = token.ok_or_else(invalid_token)?;
    let peer = Peer::of(&parts.extensions);
    let viewer = async { Ok(token.proof.viewer(&state, peer).await?) };
    let context = GitRequestContext::with(
        &state,
        viewer,
        token.proof.subject(),
        (&owner, &name),
        Needs::Nothing,
    )
    .await?;
    let repository = context
        .found
        .filter(|repository| repository.key.0 == token.repository && !repository.is_wiki());
    let access = authorize(&context.viewer, Action::Read, repository.as_ref());
    let repository = repository.filter(|_| access == Access::Granted);
    let repository = repository.ok_or_else(invalid_token)?;
    let view = View::open(&state.git, &repository).await?;
    let objects = view.objects().await?;
    let checksum: Option<ObjectId> = token.pack.parse().ok();
    let find = |checksum| {
        objects
            .stored_pack(&checksum)
            .or_else(|| state.pack_pins.find(&checksum))
    };
    let pack = checksum.and_then(find).ok_or_else(pack_replaced)?;
    let ends: Vec<ObjectId> = token
        .ends
        .iter()
        .filter_map(|end| end.parse().ok())
        .collect();
    let header = match ends.is_empty() {
        true => Vec::new(),
        false => bundle_header(repository.hash, &ends),
    };
    let mut headers = HeaderMap::new();
    let bytes = header.len() as u64 + pack.bytes();
    // Bundles of the same pack differ in their header, so the ETag covers it.
    let etag = format!("{}-{}", token.pack, blake3::hash(&header).to_hex());
    let (status, range) = part(&parts.headers, &etag, bytes, &mut headers);
    set_content_headers(&mut headers, !repository.is_public(), &file, range.as_ref());
    let body = match range {
        Some(range) if parts.method == Method::GET => {
            let tenant = Tenant::of(&context.viewer, peer).fetching();
            let cost = Cost::of_fetch(Some(range.end - range.start));
            let permit = state.fetches.enter(tenant, cost).await?;
            let pack_file = PackFile { header, pack };
            send(&state, pack_file, range, permit).await?
        }
        _ => Body::empty(),
    };
    Ok((status, headers, body).into_response())
}

fn set_content_headers(
    headers: &mut HeaderMap,
    is_private: bool,
    file: &str,
    range: Option<&Range<u64>>,
) {
    let seconds = PACK_URI_MAX_AGE.as_secs();
    let scope = if is_private { "private" } else { "public" };
    let control = HeaderValue::from_str(&format!("{scope}, max-age={seconds}, immutable"));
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

/// A pack, preceded by a bundle header if it is served as a bundle.
struct PackFile {
    header: Vec<u8>,
    pack: StoredPack,
}

impl PackFile {
    fn write(&self, range: Range<u64>, out: &mut Pipe) -> Result<(), WriteError> {
        let header_bytes = self.header.len() as u64;
        let head = range.start.min(header_bytes)..range.end.min(header_bytes);
        let head = usize::try_from(head.start)
            .ok()
            .zip(usize::try_from(head.end).ok());
        let head = head.and_then(|(start, end)| self.header.get(start..end));
        out.write_all(head.unwrap_or_default())
            .map_err(WriteError::Output)?;
        let rest = range.start.saturating_sub(header_bytes)..range.end.saturating_sub(header_bytes);
        self.pack.write(rest, out, &NEVER)
    }
}

/// Streams a byte range at the client's pace, holding the permit until the end.
async fn send(
    state: &GitState,
    pack_file: PackFile,
    range: Range<u64>,
    permit: Permit,
) -> Result<Body, GitError> {
    let (sender, mut pieces) = mpsc::channel(ARCHIVE_PIECES);
    let (done, end) = oneshot::channel();
    let write = move || {
        let result = pack_file.write(range, &mut Pipe(sender));
        if let Err(error) = &result {
            tracing::info!(error = %error_chain(error), "transfer of a stored pack was interrupted");
        }
        // The receiver is gone if the client disconnected.
        let _ = done.send(result.is_ok());
    };
    state.runtime.tasks.blocking("send a pack", Box::new(write));
    let first = pieces.recv().await.ok_or_else(|| {
        let message = "the pack cannot be read; try again";
        GitError::new(StatusCode::SERVICE_UNAVAILABLE, message)
    })?;
    let is_complete = async move { end.await.unwrap_or_default() };
    Ok(permit.hold_while_streaming(&state.runtime, streaming_body(first, pieces, is_complete)))
}

/// Returns the one error for a token that is expired or invalid, or whose viewer lost access.
fn invalid_token() -> GitError {
    let message = "this pack URL is invalid or has expired: clone or fetch again";
    GitError::new(StatusCode::FORBIDDEN, message)
}

fn pack_replaced() -> GitError {
    let message = "the pack was replaced by another meanwhile: clone or fetch again";
    GitError::new(StatusCode::GONE, message)
}
