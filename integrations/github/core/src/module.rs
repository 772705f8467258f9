//! Mounts the route tables.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use frontend_core::api::with_middleware;
use frontend_core::permission::redirect_former_name;
use frontend_core::{AppState, Module};
use http::header;
use http::{HeaderValue, Method, StatusCode, Uri};
use tower::util::MapRequest;
use tower::{ServiceExt, service_fn};

use crate::middleware::{annotate, translate};
use crate::template::Template;
use crate::{GRAPHQL_PATH, REST_PREFIX, Routes, ok, repository_id};
use crate::{apps, team_address, unserved};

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
    unserved: Arc<unserved::Counts>,
}

impl GithubModule {
    /// Creates the module. A frontend has one, with the merged tables of all crates.
    pub fn new(state: &Arc<AppState>, routes: Routes) -> Self {
        let routes = routes.merge(repository_id::routes());
        let list: Arc<[String]> = routes.list().into();
        Self {
            state: Arc::clone(state),
            unserved: Arc::default(),
            routes: routes.get(ROUTE_LIST, move || async move { ok(&*list) }),
        }
    }
}

#[async_trait::async_trait]
impl Module for GithubModule {
    fn schema(&self) -> Option<platform_db::Schema> {
        Some(unserved::SCHEMA)
    }

    /// The rising ids exist for this API's clients.
    async fn run_background(&self) {
        if let Err(error) = self.state.forge.db.claim_process_number().await {
            tracing::debug!(%error, "rising ids keep a random process number");
        }
    }

    async fn flush(&self) {
        self.unserved.flush(&self.state.forge.db).await;
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        let state = &self.state;
        let (router, templates) = self.routes.clone().into_parts();
        let own = crate::internal::OwnRoutes(
            frontend_core::api::InternalApi::new(router.clone()),
            templates.into(),
        );
        let router = router
            .layer(from_fn_with_state(Arc::clone(state), redirect_former_name))
            .layer(from_fn(annotate));
        let router: Router = with_middleware(router, state)
            .layer(from_fn(translate))
            .with_state(Arc::clone(state));
        let entry = Arc::new(Entry {
            state: Arc::clone(state),
            router,
            own,
            unserved: Arc::clone(&self.unserved),
        });
        let service = service_fn(move |request| Box::pin(Arc::clone(&entry).respond(request)));
        Router::new()
            .route_service(GRAPHQL_PATH, service.clone())
            .nest_service(
                UPLOADS_PREFIX,
                MapRequest::new(service.clone(), only_uploads),
            )
            .nest_service(REST_PREFIX, service)
    }
}

/// The processing of a request before it is routed.
struct Entry {
    state: Arc<AppState>,
    router: Router,
    own: crate::internal::OwnRoutes,
    unserved: Arc<unserved::Counts>,
}

impl Entry {
    async fn respond(self: Arc<Self>, mut request: Request) -> Result<Response, Infallible> {
        let (given, agent) = (
            request.uri().clone(),
            request.headers().get(header::USER_AGENT).cloned(),
        );
        let has_credentials = request.headers().contains_key(header::AUTHORIZATION);
        if has_credentials {
            match team_address::by_slug(&self.state, &given).await {
                Ok(uri) => *request.uri_mut() = uri.unwrap_or_else(|| given.clone()),
                Err(error) => return Ok(error.into_response()),
            }
        } else if let Err(error) = crate::signed_url::authenticate(&self.state, &mut request).await
        {
            return Ok(error.into_response());
        }
        request.extensions_mut().insert(self.own.clone());
        request = resolve(&self.own.1, request);
        match request.extensions().get::<MatchedRoute>().is_some() {
            true => apps::authenticate(&self.state, &mut request).await,
            // The error repeats the path, which must not name a team.
            false => *request.uri_mut() = given,
        }
        let profile = profile_of_empty_list(&request).map(|it| resolve(&self.own.1, it));
        let response = self.router.clone().oneshot(request).await?;
        if let Some(profile) = profile.filter(|_| response.status() == StatusCode::NOT_FOUND)
            && self
                .router
                .clone()
                .oneshot(profile)
                .await?
                .status()
                .is_success()
        {
            return Ok(ok(&[(); 0]));
        }
        if let Some(calls) = response.extensions().get().filter(|_| has_credentials) {
            self.unserved.add(
                calls,
                agent
                    .as_ref()
                    .and_then(|it| it.to_str().ok())
                    .unwrap_or_default(),
            );
        }
        Ok(response)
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
pub(crate) fn resolve(templates: &[(Method, Template)], mut request: Request) -> Request {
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

/// Returns the request for an account, if its requested list is empty wherever the list's route finds no user. Every account
/// advertises these lists, but a bot has none of them, and an organisation belongs to no other.
fn profile_of_empty_list(request: &Request) -> Option<Request> {
    const LISTS: [&str; 7] = [
        "events",
        "followers",
        "following",
        "received_events",
        "repos",
        "starred",
        "subscriptions",
    ];
    let (login, list) = request
        .uri()
        .path()
        .strip_prefix("/users/")?
        .split_once('/')?;
    let is_bot = login.ends_with(']') || login.to_ascii_uppercase().ends_with("%5D");
    if request.method() != Method::GET || list != "orgs" && !(is_bot && LISTS.contains(&list)) {
        return None;
    }
    let mut profile = Request::get(format!("/users/{login}"))
        .body(axum::body::Body::empty())
        .ok()?;
    (*profile.headers_mut(), *profile.extensions_mut()) =
        (request.headers().clone(), request.extensions().clone());
    Some(profile)
}
