use std::sync::Arc;

use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Extension, Router};
use domain::audit::Actor;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::auth::{PASSWORD_PATH, Session};
use frontend_core::error::public_message;
use frontend_core::request::{Area, BaseUrl, Peer, observe, security_headers};
use frontend_core::{AppState, NavigationEntry};
use http::{StatusCode, header};

use crate::asset::{STYLE_PATH, style};
use crate::error::PageError;
use crate::visitor::Visitor;

/// Adds the style sheet to the pages, and wraps them in sessions, admission control and metrics.
pub fn with_middleware(
    pages: Router<Arc<AppState>>,
    state: &Arc<AppState>,
    navigation: Arc<[NavigationEntry]>,
) -> Router<Arc<AppState>> {
    pages
        .route(STYLE_PATH, get(style))
        .layer(from_fn_with_state((Arc::clone(state), navigation), visit))
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(state), Area("pages")),
            observe,
        ))
}

/// Handles a path that no route matches.
pub async fn fallback(Extension(base): Extension<BaseUrl>, request: Request) -> Response {
    let path = request.uri().path();
    // Redirects a path with a trailing slash.
    let trimmed = path.trim_end_matches('/');
    // Browsers read two leading slashes as the start of another host.
    let leaves = trimmed
        .chars()
        .nth(1)
        .is_some_and(|second| "/\\".contains(second));
    if trimmed.len() < path.len() && !trimmed.is_empty() && !leaves {
        let query = request.uri().query().map(|query| format!("?{query}"));
        let target = format!("{trimmed}{}", query.unwrap_or_default());
        return Redirect::permanent(&target).into_response();
    }
    let visitor = Visitor::anonymous(base);
    PageError::not_found().page(&visitor)
}

/// Resolves the session, and renders errors as pages.
async fn visit(
    State((state, navigation)): State<(Arc<AppState>, Arc<[NavigationEntry]>)>,
    Extension(base): Extension<BaseUrl>,
    mut request: Request,
    next: Next,
) -> Response {
    let session = match Session::of(&state, request.headers()).await {
        Ok(session) => session,
        Err(error) => {
            let visitor = Visitor::anonymous(base);
            let message = public_message(&error);
            return PageError::new(StatusCode::SERVICE_UNAVAILABLE, message).page(&visitor);
        }
    };
    if session
        .viewer
        .user()
        .is_some_and(|user| user.must_change_password)
        && ![PASSWORD_PATH, "/logout", STYLE_PATH].contains(&request.uri().path())
    {
        return Redirect::to(PASSWORD_PATH).into_response();
    }
    let peer = Peer::of(request.extensions());
    let actor = Actor::new(&session.viewer, Some(peer.0));
    let tenant = Tenant::of(&session.viewer, peer);
    let form_token = session.form_token();
    let visitor = Visitor {
        viewer: session.viewer,
        form_token,
        navigation,
        base,
    };
    let cost = Cost::of_request(request.uri().path(), request.body().size_hint().upper());
    let permit = match state.requests.enter(tenant, cost).await {
        Ok(permit) => permit,
        Err(refused) => return PageError::from(refused).page(&visitor),
    };
    request.extensions_mut().insert(visitor.viewer.clone());
    request.extensions_mut().insert(visitor.clone());
    let mut response = actor.scope(next.run(request)).await;
    let extensions = response.extensions_mut();
    let rejection = extensions.remove::<ApiError>().map(PageError::from_api);
    match extensions.remove::<PageError>().or(rejection) {
        Some(error) => error.page(&visitor),
        // A rejection by the router itself, such as a path that is not UTF-8.
        None if response.status().is_client_error()
            && response
                .headers()
                .get(header::CONTENT_SECURITY_POLICY)
                .is_none() =>
        {
            let message = "This is not an address of this site.";
            PageError::new(response.status(), message).page(&visitor)
        }
        None => permit.hold_until_sent(response),
    }
}
