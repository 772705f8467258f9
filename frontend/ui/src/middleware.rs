use std::sync::{Arc, OnceLock};

use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Extension, Router};
use domain::audit::Actor;
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::api::ApiError;
use frontend_core::auth::{ENROLL_PATH, PASSWORD_PATH, Session, set_form_cookie};
use frontend_core::backpressure::is_held_form;
use frontend_core::error::public_message;
use frontend_core::request::{Area, BaseUrl, Peer, observe, security_headers};
use frontend_core::routing::{get, post};
use frontend_core::{AppState, Asset, HelpLookup, NavigationEntry};
use http::{StatusCode, Uri, header};
use platform_db::read_only;
use platform_db::scope::ReadOnly;

use crate::asset::Assets;
use crate::compression;
use crate::error::PageError;
use crate::form::edit;
use crate::form::submission::{self, RunToEnd};
use crate::in_place::Rendered;
use crate::redirect::{Flash, local_path};
use crate::theme::{self, THEME_PATH};
use crate::visitor::Visitor;

/// The parts that all pages of a frontend share.
#[derive(Debug)]
pub(crate) struct Site {
    pub(crate) state: Arc<AppState>,
    /// Sorted by their order.
    pub(crate) navigation: Vec<NavigationEntry>,
    pub(crate) assets: Arc<Assets>,
    pub(crate) help: Option<HelpLookup>,
    pages: Router<Arc<AppState>>,
    router: OnceLock<Router>,
}

impl Site {
    /// Returns the pages without their middleware, for use within a request that has passed it.
    pub(crate) fn router(&self) -> Router {
        let build = || self.pages.clone().with_state(Arc::clone(&self.state));
        self.router.get_or_init(build).clone()
    }
}

/// Wraps the pages in sessions, admission control and metrics, and adds the assets and the page for
/// unknown addresses.
pub fn with_middleware(
    pages: Router<Arc<AppState>>,
    state: &Arc<AppState>,
    mut navigation: Vec<NavigationEntry>,
    assets: Vec<Asset>,
    help: Option<HelpLookup>,
) -> Router<Arc<AppState>> {
    navigation.sort_by_key(|entry| entry.order);
    let assets = Arc::new(Assets::new(assets));
    let site = Arc::new(Site {
        state: Arc::clone(state),
        navigation,
        assets: Arc::clone(&assets),
        help,
        pages: pages.clone(),
        router: OnceLock::new(),
    });
    pages
        .route(THEME_PATH, get(theme::show).merge(post(theme::choose)))
        .fallback(fallback)
        .layer(from_fn_with_state(site, visit))
        .merge(assets.routes())
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(state), Area("pages")),
            observe,
        ))
}

/// Handles a path that no route matches. One with a trailing slash is redirected.
async fn fallback(uri: Uri) -> Result<Redirect, PageError> {
    let trimmed = local_path(uri.path().trim_end_matches('/'));
    let trimmed = trimmed.filter(|trimmed| trimmed.len() < uri.path().len());
    let path = trimmed.ok_or_else(PageError::not_found)?;
    let query = uri.query().map(|query| format!("?{query}"));
    let target = format!("{path}{}", query.unwrap_or_default());
    Ok(Redirect::permanent(&target))
}

/// Resolves the session, renders errors as pages, and sets the cookies that the page needs.
async fn visit(
    State(site): State<Arc<Site>>,
    Extension(base): Extension<BaseUrl>,
    request: Request,
    next: Next,
) -> Response {
    let mut visitor = Visitor::anonymous(site, base, &request);
    let peer = Peer::of(request.extensions());
    let session = match Session::of(visitor.state(), request.headers(), peer).await {
        Ok(session) => session,
        Err(error) => {
            let message = public_message(&error);
            return PageError::new(StatusCode::SERVICE_UNAVAILABLE, message).page(&visitor);
        }
    };
    visitor.form_token = session.form_token();
    visitor.viewer = session.viewer;
    if let Some(required) = visitor.user().and_then(required_page)
        && ![required, "/logout", THEME_PATH].contains(&visitor.path())
        && !visitor.path().starts_with("/avatars/")
    {
        return Redirect::to(required).into_response();
    }
    // The required page is a step of signing in.
    if visitor.user().and_then(required_page).is_some() {
        read_only::set_enforced(false);
    }
    let owned = visitor.clone();
    let handler = RunToEnd {
        visitor: &visitor,
        handler: Some(Box::pin(read_only::inherit(async move {
            respond(&owned, request, next).await
        }))),
    };
    let mut response = handler.await;
    set_cookies(&visitor, &mut response);
    visitor.context.in_place.adapt(&mut response);
    response
}

/// Returns the page that a user must complete before any other.
fn required_page(user: &domain::User) -> Option<&'static str> {
    match user.must_change_password {
        true => Some(PASSWORD_PATH),
        false => user.must_enroll_two_factor.then_some(ENROLL_PATH),
    }
}

/// Returns whether an anonymous request for a path is a step of signing in, signing up or recovering an account.
fn is_sign_in(path: &str) -> bool {
    matches!(path.split('/').nth(1), Some("login" | "user"))
}

async fn admit(
    visitor: &Visitor,
    tenant: Tenant,
    request: &mut Request,
) -> Result<Permit, PageError> {
    let state = visitor.state();
    let is_deletion = visitor.viewer.user().is_some() && state.space.note_deletion(request);
    if is_held_form(&visitor.viewer, request) {
        if !is_deletion {
            state.space.check()?;
        }
        state.wait_for_backlog(&visitor.viewer).await?;
    }
    let cost = Cost::of_request(request.uri().path(), request.body().size_hint().upper());
    Ok(state.requests.enter(tenant, cost).await?)
}

async fn respond(visitor: &Visitor, mut request: Request, next: Next) -> Response {
    if let Some(refusal) = request.extensions().get::<ReadOnly>() {
        return PageError::new(StatusCode::SERVICE_UNAVAILABLE, refusal.to_string()).page(visitor);
    }
    let peer = Peer::of(request.extensions());
    let actor = Actor::new(&visitor.viewer, Some(peer.0));
    let tenant = match visitor.viewer.user().is_none() && is_sign_in(request.uri().path()) {
        true => Tenant::signing_in(peer),
        false => Tenant::of(&visitor.viewer, peer),
    };
    if let Err(limited) = visitor.state().rate_limits.count(tenant) {
        let mut response = PageError::from(limited).page(visitor);
        limited.set_headers(response.headers_mut());
        return response;
    }
    if visitor.state().must_sign_in(&visitor.viewer) {
        let (parts, body) = request.into_parts();
        if let Some(refusal) = Box::pin(crate::required_sign_in::refusal(visitor, &parts)).await {
            return refusal;
        }
        request = Request::from_parts(parts, body);
    }
    let permit = match admit(visitor, tenant, &mut request).await {
        Ok(permit) => permit,
        Err(refused) => return refused.page(visitor),
    };
    request.extensions_mut().insert(visitor.viewer.clone());
    request.extensions_mut().insert(visitor.clone());
    let may_compress = compression::is_allowed(&request);
    let response = actor.scope(edit::run(visitor, request, next)).await;
    let response = match read_only::refusal() {
        Some(window) => crate::form::read_only::refusal(visitor, &window),
        None => response,
    };
    let mut response = submission::finish(visitor, response).await;
    let extensions = response.extensions_mut();
    let rejection = extensions.remove::<ApiError>().map(PageError::from_api);
    match extensions.remove::<PageError>().or(rejection) {
        Some(error) => error.page(visitor),
        // A rejection by the router itself, such as a path that is not UTF-8.
        None if response.status().is_client_error()
            && response
                .headers()
                .get(header::CONTENT_SECURITY_POLICY)
                .is_none() =>
        {
            let message = "This is not an address of this site.";
            PageError::new(response.status(), message).page(visitor)
        }
        None if may_compress => {
            permit.hold_until_sent(compression::compress(visitor, response).await)
        }
        None => permit.hold_until_sent(response),
    }
}

fn set_cookies(visitor: &Visitor, response: &mut Response) {
    let is_secure = visitor.base().is_secure();
    if let Some(value) = visitor.context.issued_form_cookie.get() {
        let cookie = set_form_cookie(value, is_secure);
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    visitor
        .context
        .preferences
        .store(response.headers_mut(), is_secure);
    let is_page = Rendered::of(response) == Some(Rendered::Page);
    if let Some(flash) = response.extensions_mut().remove::<Flash>() {
        flash.store(response.headers_mut(), is_secure);
    } else if is_page && visitor.context.flash.is_some() {
        Flash::clear(response.headers_mut(), is_secure);
    }
}
