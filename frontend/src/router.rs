//! Mounts the routes of all modules.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use frontend_core::permission::redirect_former_name;
use frontend_core::routing::{ApiRouter, extension, get};
use frontend_core::setup::RepositorySetups;
use frontend_core::{AppState, Module, Overlay};
use platform_jobs::{ContentReaders, ReaderKind};
use platform_resources::Work;
use tower::ServiceExt;

use crate::{health, openapi, read_only};

/// Returns every route of a frontend.
pub(crate) fn build(
    state: &Arc<AppState>,
    modules: &[Box<dyn Module>],
    metrics: Router<Arc<AppState>>,
) -> Router {
    let (mut api, mut pages, mut protocols) = (ApiRouter::new(), Router::new(), Router::new());
    for module in modules {
        api = api.merge(module.api_routes());
        pages = pages.merge(module.page_routes());
        protocols = protocols.merge(module.protocol_routes());
    }
    let (api, description) = api.into_parts();
    let pages = modules
        .iter()
        .fold(pages, |pages, module| module.wrap_pages(pages));
    let navigation = modules.iter().flat_map(|module| module.navigation());
    let assets = modules.iter().flat_map(|module| module.assets());
    let protocols = protocols.layer(extension(frontend_core::api::InternalApi::new(api.clone())));
    let former_names = from_fn_with_state(Arc::clone(state), redirect_former_name);
    let (api, pages) = (api.layer(former_names.clone()), pages.layer(former_names));
    let setups = modules
        .iter()
        .filter_map(|module| module.repository_setup());
    let setups = extension(RepositorySetups(setups.collect()));
    let protocols = protocols.layer(setups.clone());
    let (api, pages) = (api.layer(setups.clone()), pages.layer(setups));
    let description = openapi::describe(description);
    let pages = pages.layer(extension(description.clone()));
    let overlays = modules.iter().filter_map(|module| module.overlay());
    let overlays = overlays.map(|overlay| {
        let routes = overlay.routes().with_state(Arc::clone(state));
        (overlay, routes)
    });
    let help = modules.iter().find_map(|module| module.help());
    let site =
        frontend_ui::with_middleware(pages, state, navigation.collect(), assets.collect(), help)
            .merge(protocols)
            .nest(
                openapi::API_PREFIX,
                frontend_core::api::with_middleware(api, state),
            )
            .merge(openapi::routes(description))
            .merge(health::routes(metrics))
            .route("/robots.txt", get(|| async { include_str!("robots.txt") }));
    let site: Router = modules
        .iter()
        .fold(site, |site, module| module.wrap_site(site))
        .layer(from_fn_with_state(overlays.collect(), serve_overlays))
        .layer(from_fn_with_state(Arc::clone(state), read_only::enforce))
        .with_state(Arc::clone(state));
    let gateways = modules.iter();
    let gateways = gateways.filter_map(|module| module.gateway_routes(&site));
    // Merging them into the site would copy all of its routes, which the gateways share.
    match gateways.reduce(Router::merge) {
        Some(gateways) => gateways.fallback_service(site),
        None => site,
    }
}

/// Runs each request as a [`Work`], which admission control charges to a tenant.
pub(crate) fn measured(state: &Arc<AppState>, site: Router) -> Router {
    let state = Arc::clone(state);
    let serve = move |request: Request| {
        let (is_closed, response) = (
            state.site().requires_sign_in,
            crate::residency::serve(Arc::clone(&state), site.clone(), request),
        );
        let work = Work::for_request(&state.scheduler).run(Box::pin(async move {
            let mut response = response.await;
            if is_closed {
                forbid_shared_caching(response.headers_mut());
            }
            Ok::<_, std::convert::Infallible>(response)
        }));
        ContentReaders::track(ReaderKind::Request, work)
    };
    Router::new().fallback_service(tower::service_fn(serve))
}

/// Each overlay with its routes.
type Overlays = Arc<[(Arc<dyn Overlay>, Router)]>;

async fn serve_overlays(
    State(overlays): State<Overlays>,
    request: Request,
    next: Next,
) -> Response {
    let uri = request.uri().clone();
    for (overlay, routes) in overlays.iter() {
        if overlay.claims(uri.path()).await {
            let Ok(response) = routes.clone().oneshot(request).await;
            return response;
        }
    }
    next.run(request).await
}

/// Keeps a CDN or proxy from passing public repositories' files on to anonymous clients.
fn forbid_shared_caching(headers: &mut http::HeaderMap) {
    if let Some(value) = headers.get_mut(http::header::CACHE_CONTROL)
        && let Ok(text) = value.to_str()
        && let Ok(private) = text.replace("public", "private").parse()
    {
        *value = private;
    }
}
