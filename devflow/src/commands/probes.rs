//! Plain HTTP listeners for health checks and metrics.

use axum::Router;
use axum::http::StatusCode;
use frontend_core::routing::get;
use runtime::Runtime;
use tokio::net::TcpListener;

/// Returns `/healthz` and `/readyz`. `is_ready` reports whether requests can be served.
pub(super) fn routes(is_ready: impl Fn() -> bool + Clone + Send + Sync + 'static) -> Router {
    let readiness = move || {
        std::future::ready(match is_ready() {
            true => StatusCode::OK,
            false => StatusCode::SERVICE_UNAVAILABLE,
        })
    };
    Router::new()
        .route("/healthz", get(async || "ok\n"))
        .route("/readyz", get(readiness))
}

/// Serves routes for the life of the process.
pub(super) fn spawn(runtime: &Runtime, listener: TcpListener, routes: Router) {
    let serve = async move {
        if let Err(error) = axum::serve(listener, routes).await {
            tracing::error!(%error, "the listener for health checks or metrics failed");
        }
    };
    runtime.tasks.spawn("probes", Box::pin(serve));
}
