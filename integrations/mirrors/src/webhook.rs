//! The URL by which a pull mirror's source requests a sync.
//!
//! The secret is in the query, which every host can send and which is not logged. The payload is
//! ignored.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Path;
use axum::middleware::from_fn_with_state;
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::request::{Area, BaseUrl, drain_body, observe};
use frontend_core::routing::post;
use frontend_ui::form::equal;
use http::{HeaderMap, StatusCode};
use serde::Deserialize;

use crate::mirror::{Mirror, MirrorId, Status};
use crate::{MirrorsModule, queue};

pub(crate) fn routes(state: &Arc<AppState>) -> Router<Arc<AppState>> {
    let observed = from_fn_with_state((Arc::clone(state), Area("api")), observe);
    Router::new().route("/api/mirrors/{id}/sync", post(receive).layer(observed))
}

pub(crate) fn url(base: &BaseUrl, mirror: &Mirror) -> String {
    let (base, id, token) = (base.as_str(), mirror.id, &mirror.webhook_token);
    format!("{base}/api/mirrors/{id}/sync?token={token}")
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenQuery {
    token: String,
}

async fn receive(
    Extension(module): Extension<MirrorsModule>,
    Path(id): Path<i64>,
    Query(query): Query<TokenQuery>,
    headers: HeaderMap,
    body: Body,
) -> Result<StatusCode, ApiError> {
    drain_body(&headers, body, &module.state.runtime).await;
    let mirror = module.by_id(MirrorId(id)).await?;
    let mirror = mirror.filter(|it| it.is_pull() && equal(&it.webhook_token, &query.token));
    let mirror = mirror.ok_or_else(ApiError::not_found)?;
    // A queued sync will see this change too, so a burst of calls costs no writes.
    let waits = mirror.pause.is_some() && mirror.due.is_some();
    if !waits && mirror.status(module.db.now()) != Status::Queued {
        queue::request(&module.db, &[mirror.id]).await?;
    }
    Ok(StatusCode::ACCEPTED)
}
