//! Liveness and readiness.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use frontend_core::routing::get;
use futures_util::FutureExt;
use http::{StatusCode, Uri};
use storage_node_api::metadata::Statement;
use storage_node_api::{Order, ReadPoint};

use crate::limits::READY_TIMEOUT;
use frontend_core::AppState;

/// Adds `/healthz` and `/readyz` to the metrics route.
pub(crate) fn routes(metrics: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
    metrics
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
}

/// Reports ready if the database and the cluster map can be read. With `?write`, offline reads do not count.
async fn ready(State(state): State<Arc<AppState>>, uri: Uri) -> Response {
    let probe = || {
        let query = state
            .storage
            .query(ReadPoint::Linearizable, Statement::new("SELECT 1", []));
        async { query.await.is_ok() && Order::map(&*state.storage).await.is_ok() }.boxed()
    };
    let needs_writes = uri
        .query()
        .is_some_and(|it| it.split(['&', '=']).any(|it| it == "write"));
    let check = async {
        if state.reads.is_offline() && !needs_writes {
            let read = state.reads.run(&probe, &|_| false).await;
            read.is_ok_and(|it| it.0).then_some("read-only\n")
        } else {
            probe().await.then_some("ready\n")
        }
    };
    let verdict = tokio::select! {
        verdict = check => verdict,
        () = state.runtime.clock.sleep(READY_TIMEOUT) => None,
    };
    verdict
        .ok_or((
            StatusCode::SERVICE_UNAVAILABLE,
            "the storage does not answer\n",
        ))
        .into_response()
}
