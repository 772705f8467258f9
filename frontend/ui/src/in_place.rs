//! The server's side of following links and submitting forms without a page load.

use axum::response::{Html, IntoResponse, Response};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use maud::Markup;

use crate::policy::PAGE_POLICY;
use crate::sub_path::prefix_links;
use crate::visitor::Visitor;

/// Marks a request of the scripts. The value `background` says that no user waits for it.
const REQUEST_HEADER: &str = "x-devflow-in-place";
const FRAGMENT_HEADER: &str = "x-devflow-fragment";
/// Marks a response that scripts may put into the document, unlike a user's HTML file.
const CONTENT_HEADER: &str = "x-devflow-content";

/// The headers by which the script layer describes its request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InPlace {
    is_script: bool,
    pub(crate) is_background: bool,
    pub(crate) wants_fragment: bool,
}

impl InPlace {
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let mode = headers.get(REQUEST_HEADER);
        Self {
            is_script: mode.is_some(),
            is_background: mode.is_some_and(|mode| mode == "background"),
            wants_fragment: headers.contains_key(FRAGMENT_HEADER),
        }
    }

    /// Marks rendered HTML, and leaves a redirect to the script: `fetch` would hide its anchor, and
    /// fail if it leads to another site.
    pub(crate) fn adapt(self, response: &mut Response) {
        if !self.is_script {
            return;
        }
        if matches!(response.status(), StatusCode::FOUND | StatusCode::SEE_OTHER) {
            *response.status_mut() = StatusCode::OK;
            let caching = HeaderValue::from_static("no-store");
            let headers = response.headers_mut();
            headers.insert(header::CACHE_CONTROL, caching);
            headers.insert(CONTENT_HEADER, HeaderValue::from_static("redirect"));
            return;
        }
        let kind = match Rendered::of(response) {
            Some(Rendered::Page) => "page",
            Some(Rendered::Fragment) => "fragment",
            None => return,
        };
        let headers = response.headers_mut();
        let policy = headers.get(header::CONTENT_SECURITY_POLICY);
        if policy.is_some_and(|policy| policy == PAGE_POLICY) {
            headers.insert(CONTENT_HEADER, HeaderValue::from_static(kind));
        }
    }
}

/// The extension of a response whose body is HTML from this crate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rendered {
    Page,
    Fragment,
}

impl Rendered {
    pub(crate) fn of(response: &Response) -> Option<Self> {
        response.extensions().get().copied()
    }

    pub(crate) fn respond(self, visitor: &Visitor, markup: Markup) -> Response {
        let headers = [
            (header::CONTENT_SECURITY_POLICY, PAGE_POLICY),
            (header::CACHE_CONTROL, "private, no-store"),
        ];
        let html = prefix_links(markup.into_string(), visitor.base().sub_path());
        let mut response = (headers, Html(html)).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

/// Responds with parts of a page, for a visitor who [wants them](Visitor::wants_fragment).
///
/// Each top-level element updates the element with its id, or removes it if it has `data-remove`.
/// A new element names its place by an id in `data-before`, `data-after` or `data-append`.
pub fn fragment(visitor: &Visitor, markup: Markup) -> Response {
    Rendered::Fragment.respond(visitor, markup)
}
