//! The route from which the script gets its diagrams.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::request::{read_body, set_file_policies};
use frontend_core::routing::post;
use frontend_markup::text::decode_lossy;
use http::{HeaderMap, StatusCode, header};

use crate::limits::MAX_DIAGRAM_BYTES;
use crate::{Documents, Failure, Task};

/// No form has this type, and a script of another site would need our consent to send it.
const MERMAID: &str = "text/vnd.mermaid";

/// Returns the page route that draws diagrams.
pub fn routes() -> Router<Arc<AppState>> {
    Router::new().route("/-/diagram", post(draw))
}

/// `POST /-/diagram`: responds with SVG, or with the reason as text. It reads and changes nothing
/// that is stored, so it needs neither an account nor a form's token.
async fn draw(
    State(state): State<Arc<AppState>>,
    documents: Documents,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let media_type = headers.get(header::CONTENT_TYPE);
    let is_mermaid = media_type.is_some_and(|it| it.as_bytes().starts_with(MERMAID.as_bytes()));
    let mut response = match read_body(body, &state.runtime, MAX_DIAGRAM_BYTES).await {
        _ if !is_mermaid => {
            let reason = format!("the content type must be {MERMAID}");
            (StatusCode::UNSUPPORTED_MEDIA_TYPE, reason).into_response()
        }
        Ok(source) => respond(
            documents
                .convert(Task::Diagram, &decode_lossy(&source))
                .await,
        ),
        Err(_) => {
            let limit = MAX_DIAGRAM_BYTES >> 10;
            let reason = format!("it is incomplete or larger than {limit} KiB");
            (StatusCode::PAYLOAD_TOO_LARGE, reason).into_response()
        }
    };
    set_file_policies(response.headers_mut());
    response
}

fn respond(drawn: Result<Arc<str>, Failure>) -> Response {
    match drawn {
        Ok(svg) => ([(header::CONTENT_TYPE, "image/svg+xml")], svg.to_string()).into_response(),
        Err(Failure::Refused(reason)) => (StatusCode::UNPROCESSABLE_ENTITY, reason).into_response(),
        Err(Failure::Unavailable(reason)) => {
            (StatusCode::SERVICE_UNAVAILABLE, reason).into_response()
        }
    }
}
