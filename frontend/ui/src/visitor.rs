//! The person looking at a page, and extractors that require a signed-in one.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

use axum::extract::{FromRequestParts, Request};
use axum::response::{IntoResponse, Response};
use domain::{User, Viewer};
use frontend_core::AppState;
use frontend_core::auth::{form_cookie, form_token};
use frontend_core::request::BaseUrl;
use http::request::Parts;
use http::{HeaderValue, StatusCode, Uri, header};
use runtime::Timestamp;

use crate::CrossLinks;
use crate::error::PageError;
use crate::form::check_own;
use crate::form::edit::Editing;
use crate::form::submission::Submission;
use crate::format::encode_query;
use crate::in_place::InPlace;
use crate::middleware::Site;
use crate::preference::Preferences;
use crate::redirect::{Flash, local_path, redirect};
use crate::theme::Theme;

/// The per-request context of a page. It is also an extractor.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct Visitor {
    /// The session's viewer.
    pub viewer: Viewer,
    /// The CSRF token of the session; `None` without one. See [`csrf_token`](Self::csrf_token).
    pub form_token: Option<String>,
    /// The path that selects the current tab, if it is not the request's.
    pub(crate) tab: Option<String>,
    pub(crate) cross_links: CrossLinks,
    pub(crate) context: Arc<RequestContext>,
}

#[derive(Debug)]
pub(crate) struct RequestContext {
    pub(crate) site: Arc<Site>,
    pub(crate) uri: Uri,
    pub(crate) theme: Theme,
    pub(crate) preferences: Preferences,
    pub(crate) flash: Option<Flash>,
    /// The form cookie that the response must set, once a signed-out visitor is shown a form.
    pub(crate) issued_form_cookie: OnceLock<String>,
    pub(crate) in_place: InPlace,
    pub(crate) submission: Submission,
    pub(crate) editing: Arc<Editing>,
    submission_id: OnceLock<String>,
    received_form_cookie: Option<String>,
    base: BaseUrl,
    is_safe_method: bool,
    referrer: Option<HeaderValue>,
    now: Timestamp,
    last_id: AtomicU32,
}

impl Visitor {
    pub(crate) fn anonymous(site: Arc<Site>, base: BaseUrl, request: &Request) -> Self {
        let headers = request.headers();
        let in_place = InPlace::of(headers);
        let context = RequestContext {
            now: site.state.runtime.clock.now(),
            site,
            uri: request.uri().clone(),
            theme: Theme::of(headers),
            preferences: Preferences::of(headers),
            flash: Flash::of(headers).filter(|_| !in_place.is_background),
            in_place,
            submission: Submission::default(),
            editing: Arc::new(Editing::of(request)),
            submission_id: OnceLock::new(),
            issued_form_cookie: OnceLock::new(),
            received_form_cookie: form_cookie(headers).map(str::to_owned),
            base,
            is_safe_method: request.method().is_safe(),
            referrer: headers.get(header::REFERER).cloned(),
            last_id: AtomicU32::new(0),
        };
        Self {
            viewer: Viewer::Anonymous,
            form_token: None,
            tab: None,
            cross_links: CrossLinks::default(),
            context: Arc::new(context),
        }
    }

    /// Returns the signed-in account.
    pub fn user(&self) -> Option<&User> {
        self.viewer.user()
    }

    /// Returns the frontend's shared services.
    pub fn state(&self) -> &Arc<AppState> {
        &self.context.site.state
    }

    /// Returns the URL of the front page.
    pub fn base(&self) -> &BaseUrl {
        &self.context.base
    }

    /// Returns the time at which the request arrived.
    pub fn now(&self) -> Timestamp {
        self.context.now
    }

    /// Returns the request's path, without the sub-path.
    pub fn path(&self) -> &str {
        self.context.uri.path()
    }

    /// Returns the request's path and query, without the sub-path.
    pub fn address(&self) -> &str {
        self.context
            .uri
            .path_and_query()
            .map_or("/", |it| it.as_str())
    }

    /// Returns whether a script sent the request and accepts a [`fragment`](crate::fragment).
    pub fn wants_fragment(&self) -> bool {
        self.context.in_place.wants_fragment
    }

    /// Returns the first value of a query parameter.
    pub fn query(&self, name: &str) -> Option<String> {
        let mut pairs = self.query_pairs();
        pairs.find_map(|(key, value)| (key == name).then(|| value.into_owned()))
    }

    /// Returns a link to the first page of this list with one query parameter changed.
    pub fn query_with(&self, name: &str, value: &str) -> String {
        self.query_replacing(name, value, "page")
    }

    pub(crate) fn query_replacing(&self, name: &str, value: &str, dropped: &str) -> String {
        let kept = self.query_pairs();
        let kept = kept.filter(|(key, _)| key != name && key != dropped);
        form_urlencoded::Serializer::for_suffix("?".to_owned(), 1)
            .extend_pairs(kept)
            .append_pair(name, value)
            .finish()
    }

    pub(crate) fn query_pairs(&self) -> form_urlencoded::Parse<'_> {
        form_urlencoded::parse(self.context.uri.query().unwrap_or_default().as_bytes())
    }

    /// Returns the address of the sign-in page, whose `redirect_to` parameter leads back here.
    pub fn sign_in_path(&self) -> String {
        let here = match self.context.is_safe_method {
            true => self.context.uri.path_and_query().map(|path| path.as_str()),
            false => self.referrer(),
        };
        match here.and_then(local_path) {
            None | Some("/") => "/login".to_owned(),
            Some(here) => format!("/login?redirect_to={}", encode_query(here)),
        }
    }

    /// Returns the path and query of the page of this site that sent the request.
    pub(crate) fn referrer(&self) -> Option<&str> {
        let url = self.context.referrer.as_ref()?.to_str().ok()?;
        local_path(url.strip_prefix(self.base().as_str())?)
    }

    /// Returns the CSRF token for a form. For a signed-out visitor, the response sets the cookie
    /// that belongs to it.
    pub fn csrf_token(&self) -> String {
        if let Some(token) = &self.form_token {
            return token.clone();
        }
        let generate = || format!("{:032x}", self.state().runtime.random.id128());
        let context = &self.context;
        let choose = || {
            context
                .received_form_cookie
                .clone()
                .unwrap_or_else(generate)
        };
        form_token(context.issued_form_cookie.get_or_init(choose))
    }

    /// Returns the CSRF token that the rendered page may contain.
    pub(crate) fn shown_csrf_token(&self) -> Option<String> {
        let issued = self.context.issued_form_cookie.get();
        let of_cookie = || issued.map(String::as_str).map(form_token);
        self.form_token.clone().or_else(of_cookie)
    }

    /// Returns the random value that the forms of this page share.
    pub(crate) fn submission_id(&self) -> &str {
        let generate = || format!("{:032x}", self.state().runtime.random.id128());
        self.context.submission_id.get_or_init(generate)
    }

    pub(crate) fn check_csrf_token(&self, given: &str) -> Result<(), PageError> {
        let of_cookie = || self.context.received_form_cookie.as_deref().map(form_token);
        check_own(self.form_token.clone().or_else(of_cookie).as_deref(), given)
    }

    /// Returns a number that is unique on the page, for element ids.
    pub(crate) fn next_id(&self) -> u32 {
        self.context.last_id.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(crate) fn of(extensions: &http::Extensions) -> Result<&Self, PageError> {
        let message = "This route is not mounted as a page.";
        let missing = || PageError::new(StatusCode::INTERNAL_SERVER_ERROR, message);
        extensions.get().ok_or_else(missing)
    }
}

impl<S: Sync> FromRequestParts<S> for Visitor {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, PageError> {
        Ok(Self {
            cross_links: parts.extensions.get().cloned().unwrap_or_default(),
            ..Self::of(&parts.extensions)?.clone()
        })
    }
}

/// Extracts the signed-in user. Other visitors are sent to [`Visitor::sign_in_path`].
#[derive(Clone, Debug)]
pub struct CurrentUser(pub User);

impl<S: Sync> FromRequestParts<S> for CurrentUser {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Response> {
        let visitor = Visitor::of(&parts.extensions).map_err(IntoResponse::into_response)?;
        match visitor.user() {
            Some(user) => Ok(Self(user.clone())),
            None => Err(redirect(visitor.sign_in_path()).into_response()),
        }
    }
}

/// Extracts a signed-in site administrator. Other signed-in users get 403.
#[derive(Clone, Debug)]
pub struct AdminUser(pub User);

impl<S: Sync> FromRequestParts<S> for AdminUser {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let CurrentUser(user) = CurrentUser::from_request_parts(parts, state).await?;
        if !user.is_admin {
            let message = "Only site administrators may open this page.";
            return Err(PageError::new(StatusCode::FORBIDDEN, message).into_response());
        }
        Ok(Self(user))
    }
}
