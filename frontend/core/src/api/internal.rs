//! Calls of REST routes from within a request that is already authenticated and admitted.

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use domain::Viewer;
use http::request::Parts;
use http::{Method, header};
use tower::ServiceExt;

use crate::AppState;
use crate::api::ApiError;
use crate::request::{BaseUrl, Peer, Scheme};

/// Routes without their middleware. Each protocol route gets those of `/api/v1` as an extension.
#[derive(Clone, Debug)]
pub struct InternalApi {
    routes: Router<Arc<AppState>>,
    prepared: Arc<OnceLock<Router>>,
}

/// Marks such a call. Its pages may be as large as those of the calling API.
#[derive(Clone, Copy, Debug)]
pub(super) struct Internal;

/// The viewer of a request whose URL is signed, in place of credentials.
#[derive(Clone, Debug)]
pub struct SignedViewer(pub Viewer);

impl InternalApi {
    /// Wraps routes.
    pub fn new(routes: Router<Arc<AppState>>) -> Self {
        Self {
            routes,
            prepared: Arc::default(),
        }
    }

    /// Builds a request by the viewer of `caller`. The route checks that viewer's permissions as usual.
    pub fn request(
        caller: &Parts,
        method: Method,
        target: &str,
        json: String,
    ) -> Result<Request, ApiError> {
        let mut request = Request::builder()
            .method(method)
            .uri(target)
            .header(header::CONTENT_TYPE, "application/json")
            .extension(Internal)
            .extension(
                caller
                    .extensions
                    .get()
                    .cloned()
                    .unwrap_or(Viewer::Anonymous),
            )
            .extension(Peer::of(&caller.extensions))
            .extension(Scheme::of(&caller.extensions))
            .extension(BaseUrl::from_parts(caller));
        if let Some(api) = caller.extensions.get::<Self>() {
            request = request.extension(api.clone());
        }
        request
            .body(Body::from(json))
            .map_err(|_| ApiError::invalid("the address is too long"))
    }

    /// Serves a request.
    #[boxed::future]
    pub async fn send(&self, state: &Arc<AppState>, request: Request) -> Response {
        let routes = self
            .prepared
            .get_or_init(|| self.routes.clone().with_state(Arc::clone(state)));
        let Ok(response) = routes.clone().oneshot(request).await;
        response
    }
}
