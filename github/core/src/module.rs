//! Mounts the route tables.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::middleware::{from_fn, from_fn_with_state};
use frontend_core::api::with_middleware;
use frontend_core::permission::redirect_former_name;
use frontend_core::{AppState, Module};
use http::{HeaderValue, Method, Uri};
use tower::util::MapRequest;

use crate::middleware::{annotate, translate};
use crate::template::Template;
use crate::{GRAPHQL_PATH, REST_PREFIX, Routes, ok, repository_id};

/// The route that lists the others. GitHub has no such route.
pub(crate) const ROUTE_LIST: &str = "/routes";

/// The second path at which the assets of releases are uploaded. go-github derives it from the host.
const UPLOADS_PREFIX: &str = "/api/uploads";

/// The template of the route that serves a request.
#[derive(Clone, Debug)]
pub(crate) struct MatchedRoute(pub(crate) HeaderValue);

/// Serves routes at `/api/v3`, and the route `/graphql` also at `/api/graphql`.
#[derive(Debug)]
pub struct GithubModule {
    state: Arc<AppState>,
    routes: Routes,
}

impl GithubModule {
    /// Creates the module. A frontend has one, with the merged tables of all crates.
    pub fn new(state: &Arc<AppState>, routes: Routes) -> Self {
        let routes = routes.merge(repository_id::routes());
        let list: Arc<[String]> = routes.list().into();
        Self {
            state: Arc::clone(state),
            routes: routes.get(ROUTE_LIST, move || async move { ok(&*list) }),
        }
    }
}

impl Module for GithubModule {
    fn needs_tables(&self) -> bool {
        true
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        let state = &self.state;
        let (router, templates) = self.routes.clone().into_parts();
        let router = router
            .layer(from_fn_with_state(Arc::clone(state), redirect_former_name))
            .layer(from_fn(annotate));
        let router: Router = with_middleware(router, state)
            .layer(from_fn(translate))
            .with_state(Arc::clone(state));
        let templates: Arc<[_]> = templates.into();
        let service = MapRequest::new(router, move |request: Request| resolve(&templates, request));
        Router::new()
            .route_service(GRAPHQL_PATH, service.clone())
            .nest_service(
                UPLOADS_PREFIX,
                MapRequest::new(service.clone(), only_uploads),
            )
            .nest_service(REST_PREFIX, service)
    }
}

/// Gives any request but the upload of an asset a path that no route serves.
fn only_uploads(mut request: Request) -> Request {
    let segments = Vec::from_iter(request.uri().path().split('/'));
    let is_upload = matches!(segments[..], ["", "repos", _, _, "releases", _, "assets"]);
    if !is_upload || request.method() != Method::POST {
        *request.uri_mut() = Uri::from_static(UPLOADS_PREFIX);
    }
    request
}

/// Finds a request's route, and rewrites the path so that each parameter is one segment.
fn resolve(templates: &[(Method, Template)], mut request: Request) -> Request {
    let uri = request.uri().clone();
    let path = if uri.path() == GRAPHQL_PATH {
        "/graphql"
    } else {
        uri.path()
    };
    let segments: Vec<_> = path
        .split('/')
        .filter(|segment| !segment.is_empty())
        .collect();
    let method = match request.method().clone() {
        Method::HEAD => Method::GET,
        other => other,
    };
    // The method is chosen after the path. Otherwise `GET branches/main/rename` would name a branch.
    let matching = templates
        .iter()
        .filter(|(_, template)| template.matches(&segments));
    let best =
        matching.max_by_key(|(served, template)| (template.specificity(), *served == method));
    let Some((_, template)) = best.filter(|(served, _)| *served == method) else {
        return request;
    };
    let query = uri.query().map(|query| format!("?{query}"));
    let target = template.normalize(&segments) + &query.unwrap_or_default();
    if let (Ok(target), Ok(name)) = (
        Uri::try_from(target),
        HeaderValue::from_str(template.as_str()),
    ) {
        *request.uri_mut() = target;
        request.extensions_mut().insert(MatchedRoute(name));
    }
    request
}
