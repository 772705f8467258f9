//! Streams a request to another region's frontend, and its response back.

use std::io;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::request::{BaseUrl, BodyStream, Peer, drain_body};
use futures_util::{StreamExt, stream};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use platform_db::residency::Confined;
use platform_outbound::{HttpError, HttpRequest, HttpResponse};

use super::body::Replayable;

/// Marks a relayed request, which is never relayed again, and its response.
pub(super) const RELAYED: &str = frontend_core::request::RELAYED_HEADER;

/// The longest transfer. The other frontend ends stalled ones much sooner.
const TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// The pieces of a request's body that may wait for the link.
const BUFFERED_PIECES: usize = 4;

const CONNECTION_HEADERS: [&str; 7] = [
    "connection",
    "expect",
    "keep-alive",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

pub(super) async fn send(
    state: &AppState,
    confined: &Confined,
    parts: Parts,
    body: Replayable,
) -> Response {
    let request = state
        .storage
        .residency()
        .route(confined.domain)
        .and_then(|it| forwarded(it, &parts));
    let (client, request, body) = match (&state.config.relay_client, request, body.into_whole()) {
        (Some(client), Some(request), Some(body)) => (client, request, body),
        (.., body) => {
            drain_body(&parts.headers, body.unwrap_or_default(), &state.runtime).await;
            return refusal(
                StatusCode::MISDIRECTED_REQUEST,
                &parts,
                &confined.to_string(),
            );
        }
    };
    let response = if body.size_hint().exact() == Some(0) {
        client.send(request).await
    } else {
        let (sender, pieces) = tokio::sync::mpsc::channel(BUFFERED_PIECES);
        let mut body = BodyStream::new(body, state.runtime.clone());
        let copy = async move {
            while let Some(piece) = body.next().await
                && sender.send(piece.map_err(io::Error::other)).await.is_ok()
            {}
        };
        state
            .runtime
            .tasks
            .spawn("relay a request body", Box::pin(copy));
        client.upload(request, pieces).await
    };
    response.map_or_else(
        |error| {
            tracing::warn!(%error, "cannot relay a request for confined content");
            let message = format!(
                "this content is confined to the region {}, which cannot be reached; try again",
                confined.regions.join(" or ")
            );
            refusal(StatusCode::SERVICE_UNAVAILABLE, &parts, &message)
        },
        streamed,
    )
}

/// Addresses a request to another frontend, as a reverse proxy does.
fn forwarded(route: &str, parts: &Parts) -> Option<HttpRequest> {
    let (base, target) = (BaseUrl::from_parts(parts), parts.uri.path_and_query()?);
    let mut headers = end_to_end(&parts.headers);
    for name in parts.headers.keys().filter(|it| {
        *it == "forwarded" || *it == "x-real-ip" || it.as_str().starts_with("x-forwarded-")
    }) {
        headers.remove(name);
    }
    let ((scheme, host), client) = (
        base.origin().split_once("://")?,
        Peer::of(&parts.extensions).0.to_string(),
    );
    let own = [
        ("host", host),
        ("x-forwarded-proto", scheme),
        ("x-forwarded-for", &client),
        ("x-forwarded-prefix", base.sub_path()),
        (RELAYED, "1"),
    ];
    for (name, value) in own.into_iter().filter(|it| !it.1.is_empty()) {
        headers.insert(name, value.parse().ok()?);
    }
    let url = format!("{route}{target}")
        .parse()
        .ok()
        .filter(|_| target.path().starts_with('/'))?;
    Some(HttpRequest {
        headers,
        timeout: Some(TIMEOUT),
        max_redirects: 0,
        max_response_bytes: u64::MAX,
        ..HttpRequest::new(parts.method.clone(), url)
    })
}

fn streamed(response: HttpResponse) -> Response {
    let (status, mut headers) = (response.status(), end_to_end(response.headers()));
    headers.insert(RELAYED, HeaderValue::from_static("1"));
    let pieces = stream::try_unfold(response, |mut it| async move {
        Ok::<_, HttpError>(it.chunk().await?.map(|piece| (piece, it)))
    });
    (status, headers, Body::from_stream(pieces)).into_response()
}

fn end_to_end(headers: &HeaderMap) -> HeaderMap {
    let mut headers = headers.clone();
    for name in CONNECTION_HEADERS {
        headers.remove(name);
    }
    headers
}

/// Git and browsers show plain text. The other clients each find their field in the JSON.
fn refusal(status: StatusCode, request: &Parts, message: &str) -> Response {
    let (path, no_store) = (request.uri.path(), [(header::CACHE_CONTROL, "no-store")]);
    if ["/api/", "/v2/", "/registry/"]
        .iter()
        .any(|it| path.starts_with(it))
        || path.contains("/info/lfs/")
    {
        let json = serde_json::json!({"message": message, "error": message, "errors": [{"code": "UNAVAILABLE", "message": message}]});
        return (status, no_store, axum::Json(json)).into_response();
    }
    (status, no_store, format!("{message}\n")).into_response()
}
