//! Runs reading HTTP requests in [read scopes](platform_db::scope), and refuses the others while offline.

mod refusal;
mod routes;

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::auth::{cookie, set_cookie};
use frontend_core::reads::WriteMarker;
use frontend_core::request::{BaseUrl, drain_body, read_body};
use frontend_core::routing::any;
use http::request::Parts;
use http::{HeaderValue, header};
use platform_db::scope::{self, Options, Reader, Readers};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use runtime::BoxFuture;
use tokio::sync::Semaphore;
use tower::ServiceExt;

pub(crate) use self::refusal::json_refusal;
pub(crate) use self::routes::is_below;
use self::routes::{Kind, classify};

/// The largest body that is kept for a second attempt.
const BODY_BYTES: usize = 1 << 20;
/// The most bytes of such bodies at a time. Further requests with a body are not scoped.
const BUFFER_BYTES: usize = 64 << 20;
/// The cookie that changes with each write of a browser.
const WRITE_COOKIE: &str = "devflow_write";
/// Its life, in seconds, which must exceed the bound of every frontend.
const WRITE_COOKIE_SECONDS: u64 = 30 * 24 * 3600;

/// The layer around all routes.
pub(crate) struct ScopeLayer {
    state: Arc<AppState>,
    requests: Family<[(&'static str, &'static str); 1], Counter>,
}

struct Service {
    layer: ScopeLayer,
    site: Router,
    readers: Arc<dyn Readers>,
    buffer: Semaphore,
}

impl ScopeLayer {
    pub(crate) fn new(state: &Arc<AppState>, metrics: &mut Registry) -> Self {
        let layer = Self {
            state: Arc::clone(state),
            requests: Family::default(),
        };
        let help = "Reading HTTP requests on a cluster, by the freshness of their data";
        metrics.register("devflow_frontend_reads", help, layer.requests.clone());
        layer
    }

    pub(crate) fn wrap(self, site: Router) -> Router {
        let Some(readers) = self.state.reads.readers().cloned() else {
            return site;
        };
        let service = Service {
            layer: self,
            site,
            readers,
            buffer: Semaphore::new(BUFFER_BYTES),
        };
        Router::new().fallback_service(any(serve).with_state(Arc::new(service)))
    }
}

async fn serve(State(service): State<Arc<Service>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let kind = classify(&parts.method, &parts.uri);
    if kind == Kind::Probe {
        return service.send(parts, body).await;
    }
    let length = body
        .size_hint()
        .exact()
        .and_then(|it| u32::try_from(it).ok());
    // A body of unknown length may not fit, but offline the request has no other chance.
    let length = length.or_else(|| {
        u32::try_from(BODY_BYTES)
            .ok()
            .filter(|_| service.readers.is_offline())
    });
    let length = length.filter(|it| kind != Kind::Unscoped && *it as usize <= BODY_BYTES);
    match length.and_then(|it| service.buffer.try_acquire_many(it).ok()) {
        Some(_permit) => service.serve_scoped(parts, body, kind).await,
        None => service.serve_unscoped(parts, body).await,
    }
}

/// Returns whether newer data could turn a response into a success.
fn is_miss(request: &Parts, response: &Response, reader: &dyn Reader) -> bool {
    match response.status().as_u16() {
        // Credentials do not depend on a repository's content, and a wrong password must count once.
        401 => request.headers.contains_key(header::AUTHORIZATION) && reader.is_stale(),
        502 => reader.offline_age().is_some(),
        status => matches!(status, 400 | 403 | 404 | 409 | 410 | 422 | 500),
    }
}

impl Service {
    fn send(&self, parts: Parts, body: Body) -> BoxFuture<'static, Response> {
        let response = self.site.clone().oneshot(Request::from_parts(parts, body));
        Box::pin(async move { response.await.into_response() })
    }

    async fn serve_unscoped(&self, parts: Parts, body: Body) -> Response {
        let runtime = &self.layer.state.runtime;
        if self.readers.is_offline() {
            drain_body(&parts.headers, body, runtime).await;
            return self.refuse(parts).await;
        }
        let marker = self
            .write_marker(&parts)
            .filter(|_| !parts.method.is_safe());
        let mut response = self.send(parts, body).await;
        if let Some(marker) = marker {
            response.headers_mut().append(header::SET_COOKIE, marker);
        }
        response
    }

    /// Returns the header that makes a browser's next requests see its write through every frontend.
    fn write_marker(&self, parts: &Parts) -> Option<HeaderValue> {
        parts.headers.contains_key(header::COOKIE).then(|| {
            let value = self.layer.state.runtime.random.u64().to_string();
            set_cookie(
                WRITE_COOKIE,
                &value,
                WRITE_COOKIE_SECONDS,
                BaseUrl::from_parts(parts).is_secure(),
            )
        })
    }

    async fn serve_scoped(&self, parts: Parts, body: Body, kind: Kind) -> Response {
        let state = &self.layer.state;
        let body = match read_body(body, &state.runtime, BODY_BYTES).await {
            Ok(body) => body,
            Err(error) => return ApiError::from(error).into_response(),
        };
        let marker = cookie(&parts.headers, WRITE_COOKIE).and_then(|it| it.parse().ok());
        let options = Options {
            max_age: state.reads.max_age(marker.map(WriteMarker::Browser)),
            expects_repositories: kind == Kind::Repositories,
        };
        let attempt = || -> BoxFuture<'_, _> {
            Box::pin(async {
                frontend_markup::budget::renew();
                let response = self.send(parts.clone(), body.clone().into()).await;
                let is_miss =
                    scope::current().is_some_and(|it| is_miss(&parts, &response, &*it.reader));
                (response, is_miss)
            })
        };
        let result = scope::run(&*self.readers, options, &attempt, &|it| it.1).await;
        let result = result.map(|((response, _), scope)| (response, scope));
        let (mut response, mode) = match result {
            Err(_) => (self.refuse(parts).await, "refused"),
            Ok((mut response, None)) => {
                // A link that changes something redirects. Other responses may be for shared caches.
                if let Some(marker) = self
                    .write_marker(&parts)
                    .filter(|_| response.status().is_redirection() && kind != Kind::Files)
                {
                    response.headers_mut().append(header::SET_COOKIE, marker);
                }
                (response, "unscoped")
            }
            Ok((mut response, Some(scope))) => match scope.reader.offline_age() {
                Some(age) => {
                    response
                        .headers_mut()
                        .insert("x-devflow-data-age", (age.as_secs() + 1).into());
                    (response, "offline")
                }
                None if scope.reader.is_stale() => (response, "bounded"),
                None => {
                    if response.status().is_success() {
                        response
                            .headers_mut()
                            .insert("x-devflow-read-rounds", scope.reader.rounds().into());
                    }
                    (response, "exact")
                }
            },
        };
        self.layer.requests.get_or_create(&[("mode", mode)]).inc();
        // On a refusal, it could tell a hidden repository from a missing one.
        if response.status().is_success() {
            response
                .headers_mut()
                .insert("x-devflow-read", HeaderValue::from_static(mode));
        }
        response
    }
}
