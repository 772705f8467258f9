//! Liveness, readiness and metrics.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http::{StatusCode, header};
use prometheus_client::encoding::text;
use prometheus_client::registry::Registry;
use storage_node_api::metadata::Statement;
use storage_node_api::{Metadata, Order, ReadPoint};

use crate::limits::READY_TIMEOUT;
use frontend_core::AppState;

/// `/healthz`, `/readyz` and `/metrics`.
pub(crate) fn routes(registry: Arc<Registry>) -> Router<Arc<AppState>> {
    Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics).with_state(registry))
}

/// Reports ready if the database and the cluster map can be read.
async fn ready(State(state): State<Arc<AppState>>) -> Response {
    let statement = Statement::new("SELECT 1", []);
    let probe = async {
        let facts = Metadata::query(&*state.storage, ReadPoint::Linearizable, statement).await;
        facts.is_ok() && Order::map(&*state.storage).await.is_ok()
    };
    let is_ready = tokio::select! {
        answered = probe => answered,
        () = state.runtime.clock.sleep(READY_TIMEOUT) => false,
    };
    if is_ready {
        "ready\n".into_response()
    } else {
        (
            StatusCode::SERVICE_UNAVAILABLE,
            "the storage does not answer\n",
        )
            .into_response()
    }
}

async fn metrics(State(registry): State<Arc<Registry>>) -> Response {
    let mut encoded = String::new();
    match text::encode(&mut encoded, &registry) {
        Ok(()) => {
            let content_type = "application/openmetrics-text; version=1.0.0; charset=utf-8";
            ([(header::CONTENT_TYPE, content_type)], encoded).into_response()
        }
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
