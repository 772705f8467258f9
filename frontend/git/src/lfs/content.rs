use std::io;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::lfs::LfsObject;
use frontend_ssh::Operation;
use futures_util::{StreamExt, stream};
use git_wire::lfs::{self, Named};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use storage_node_api::blob::Download;

use super::LfsError;
use super::batch::{object, parse_id};
use super::enter::enter;
use super::error::answer;
use super::json::read_json;
use super::parts;
use super::store::{Receiving, open};
use crate::GitState;
use crate::smart_http::announced_length;
use frontend_core::admission::Cost;
use frontend_core::request::{BodyError, BodyStream, drain_body, parse_range};

/// `PUT …/info/lfs/objects/{oid}/{size}`: the bytes of an object.
pub(super) async fn upload(
    State(state): State<Arc<GitState>>,
    Path((owner, name, oid, size)): Path<(String, String, String, u64)>,
    request: Request,
) -> Result<Response, LfsError> {
    receive(&state, request, (&owner, &name), (&oid, size), None).await
}

/// `PUT …/info/lfs/objects/{oid}/{size}/parts/{pos}`: those of a part.
pub(super) async fn upload_part(
    State(state): State<Arc<GitState>>,
    Path((owner, name, oid, size, pos)): Path<(String, String, String, u64, u64)>,
    request: Request,
) -> Result<Response, LfsError> {
    receive(&state, request, (&owner, &name), (&oid, size), Some(pos)).await
}

/// Takes an object, or the part of it that begins at a byte.
async fn receive(
    state: &GitState,
    request: Request,
    path: (&str, &str),
    (oid, size): (&str, u64),
    pos: Option<u64>,
) -> Result<Response, LfsError> {
    let (head, body) = request.into_parts();
    let begun = async {
        let id = parse_id(oid).ok_or_else(no_object)?;
        let entered = enter(state, &head, path, Operation::Upload).await?;
        let size = pos.map_or(Ok(size), |pos| parts::length(state, size, pos))?;
        check_announced(&head.headers, size)?;
        let permit = state
            .pushes
            .enter(entered.tenant, Cost::of_push(Some(size)))
            .await?;
        let expected = LfsObject { id, size };
        let receiving = Receiving::begin(state, &entered.repository, expected).await?;
        Ok((entered, permit, receiving, id))
    };
    let (entered, permit, mut receiving, id) = match begun.await {
        Ok(begun) => begun,
        Err(error) => {
            drain_body(&head.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let mut stream = BodyStream::new(body, state.runtime.clone());
    let fault = stream.fault();
    let awaited = fault.clone();
    let receiving = async {
        while let Some(piece) = stream.next().await {
            let Ok(piece) = piece else {
                return Err(fault.get().unwrap_or(BodyError::Broken).into());
            };
            receiving.push(piece).await?;
        }
        let (viewer, repository) = (&entered.viewer, &entered.repository);
        match pos {
            Some(pos) => parts::keep(state, &head.headers, &entered, (id, pos), receiving).await,
            None => receiving.finish(state, viewer, repository).await,
        }
    };
    permit
        .during(receiving, move || awaited.is_awaited())
        .await?;
    Ok(StatusCode::OK.into_response())
}

/// A length that is announced and wrong is refused before the bytes come.
fn check_announced(headers: &HeaderMap, size: u64) -> Result<(), LfsError> {
    match announced_length(headers) {
        Some(length) if length != size => Err(LfsError::invalid(format!(
            "{length} bytes are announced, and there are to be {size}: send all of them, and no more"
        ))),
        _ => Ok(()),
    }
}

/// `POST …/info/lfs/verify`: whether an object that was sent is there.
pub(super) async fn verify(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, body) = request.into_parts();
    let named: Named = read_json(&state, &parts, body, lfs::read).await?;
    let entered = enter(&state, &parts, (&owner, &name), Operation::Upload).await?;
    let _permit = state.requests.enter(entered.tenant, Cost::ONE).await?;
    let object = object(&named).ok_or_else(no_object)?;
    match is_stored(&state, &entered.repository, object).await? {
        true => Ok(answer(StatusCode::OK, &serde_json::json!({}))),
        false => Err(no_object()),
    }
}

/// Whether the repository has the object. One of another size is none that can be sent.
pub(super) async fn is_stored(
    state: &GitState,
    repository: &Repository,
    object: LfsObject,
) -> Result<bool, LfsError> {
    let found = state.forge.lfs.find(repository.key, &[object.id]).await?;
    match found.first() {
        Some(found) if found.size != object.size => Err(LfsError::invalid(format!(
            "the object has {} bytes",
            found.size
        ))),
        found => Ok(found.is_some()),
    }
}

/// `GET` and `HEAD …/info/lfs/objects/{oid}`: the bytes of an object, or a range of them.
pub(super) async fn download(
    State(state): State<Arc<GitState>>,
    Path((owner, name, oid)): Path<(String, String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, _) = request.into_parts();
    let id = parse_id(&oid).ok_or_else(no_object)?;
    let entered = enter(&state, &parts, (&owner, &name), Operation::Download).await?;
    let repository = &entered.repository;
    let found = state.forge.lfs.find(repository.key, &[id]).await?.pop();
    let object = found.ok_or_else(no_object)?;
    let wanted = wanted_range(&parts.headers, object.size)?;
    let range = wanted.clone().unwrap_or(0..object.size);
    let body = match parts.method {
        Method::HEAD => Body::empty(),
        _ => {
            let cost = Cost::of_fetch(Some(range.end - range.start));
            let permit = state.fetches.enter(entered.tenant, cost).await?;
            let download = open(&state, repository, id, range.clone()).await?;
            let body = Body::from_stream(pieces(download));
            permit.hold_while_streaming(&state.runtime, body)
        }
    };
    let mut response = body.into_response();
    let headers = response.headers_mut();
    let octets = HeaderValue::from_static("application/octet-stream");
    headers.insert(header::CONTENT_TYPE, octets);
    headers.insert(header::CONTENT_LENGTH, (range.end - range.start).into());
    headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    let control = HeaderValue::from_static("private, no-store");
    headers.insert(header::CACHE_CONTROL, control);
    if let Ok(tag) = HeaderValue::from_str(&format!("\"{id}\"")) {
        headers.insert(header::ETAG, tag);
    }
    if wanted.is_some() {
        let (first, last) = (range.start, range.end - 1);
        let said = format!("bytes {first}-{last}/{}", object.size);
        if let Ok(said) = HeaderValue::from_str(&said) {
            headers.insert(header::CONTENT_RANGE, said);
        }
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
    }
    Ok(response)
}

/// The bytes as they come.
fn pieces(download: Download) -> impl stream::Stream<Item = io::Result<axum::body::Bytes>> + Send {
    stream::unfold(Some(download), async |state| {
        let mut download = state?;
        match download.next().await {
            Ok(Some(bytes)) => Some((Ok(bytes), Some(download))),
            Ok(None) => None,
            Err(error) => {
                tracing::warn!(%error, "a large file broke off");
                Some((Err(io::Error::other(error)), None))
            }
        }
    })
}

/// The one range that a request asks for (RFC 9110, section 14); what is of another form is
/// passed over, as that allows.
fn wanted_range(headers: &HeaderMap, size: u64) -> Result<Option<Range<u64>>, LfsError> {
    let Some(text) = headers
        .get(header::RANGE)
        .and_then(|value| value.to_str().ok())
    else {
        return Ok(None);
    };
    match parse_range(text, size) {
        Some(Some(range)) => Ok(Some(range)),
        Some(None) => Err(LfsError::new(
            StatusCode::RANGE_NOT_SATISFIABLE,
            format!("the object has {size} bytes"),
        )),
        None => Ok(None),
    }
}

pub(crate) fn no_object() -> LfsError {
    LfsError::new(StatusCode::NOT_FOUND, "the repository has no such object")
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, StatusCode, header};

    use super::wanted_range;

    #[test]
    fn ranges_are_those_of_http() {
        let of = |text: &'static str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::RANGE, HeaderValue::from_static(text));
            wanted_range(&headers, 10)
        };
        assert_eq!(of("bytes=2-4"), Ok(Some(2..5)));
        assert_eq!(of("bytes=2-"), Ok(Some(2..10)));
        assert_eq!(of("bytes=-3"), Ok(Some(7..10)));
        assert_eq!(of("bytes=-30"), Ok(Some(0..10)));
        assert_eq!(of("bytes=2-99"), Ok(Some(2..10)));
        for passed_over in [
            "lines=1-2",
            "bytes=a-b",
            "bytes=1-2,4-5",
            "bytes=",
            "bytes=5-4",
        ] {
            assert_eq!(of(passed_over), Ok(None), "{passed_over}");
        }
        for beyond in ["bytes=10-", "bytes=-0"] {
            let refused = of(beyond).unwrap_err();
            assert_eq!(
                refused.status,
                StatusCode::RANGE_NOT_SATISFIABLE,
                "{beyond}"
            );
        }
    }
}
