//! Liveness and readiness.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use frontend_core::routing::get;
use http::StatusCode;
use storage_node_api::metadata::Statement;
use storage_node_api::{Metadata, Order, ReadPoint};

use crate::limits::READY_TIMEOUT;
use frontend_core::AppState;

/// Adds `/healthz` and `/readyz` to the metrics route.
pub(crate) fn routes(metrics: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
    metrics
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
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
