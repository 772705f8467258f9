//! One request to a registry. The files named after its operations add them.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use axum::body::Body;
use domain::{AccountId, Viewer};
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::request::{Fault, Peer};
use http::header::AsHeaderName;
use http::request::Parts;
use http::{Method, header};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use registry_core::{Owners, Registry, Visibility};
use registry_upstream::{NamedRegistry, Policy, Remote, Settings};
use runtime::Timestamp;

use crate::resolution::Resolution;
use crate::upload::ReadFailure;
use crate::{Error, Format, PackageServer, Result};

const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b'@');

/// Percent-encodes one segment of a path.
pub fn encode_segment(segment: &str) -> String {
    utf8_percent_encode(segment, SEGMENT).to_string()
}

/// The address at which a registry was reached. Renderers build absolute URLs from it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Site {
    /// The registry's URL, without a trailing slash.
    pub url: String,
    /// The forge's URL, without a trailing slash.
    pub base_url: String,
    /// The name of the registry's owner, in lower case.
    pub owner: String,
    /// The name of the remote or virtual registry, or else the owner's.
    pub label: String,
}

/// The packages that an address serves. The default serves none.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) owners: Owners,
    pub(crate) named: Option<NamedRegistry>,
    pub(crate) remotes: Vec<Remote>,
    pub(crate) policy: Policy,
}

impl Default for Source {
    fn default() -> Self {
        Self {
            owners: Owners::Ids(Vec::new()),
            named: None,
            remotes: Vec::new(),
            policy: Policy::default(),
        }
    }
}

impl Source {
    /// Returns an owner's position. A name belongs to the first owner that has it.
    pub(crate) fn rank(&self, owner: AccountId) -> Option<usize> {
        match &self.owners {
            Owners::Named(_) => None,
            Owners::Ids(ids) => ids.iter().position(|id| *id == owner),
        }
    }

    pub(crate) fn is_remote(&self) -> bool {
        (self.named.as_ref()).is_some_and(|named| matches!(named.settings, Settings::Remote(_)))
    }

    /// Whether anonymous clients may use the address.
    pub(crate) fn is_public(&self) -> bool {
        (self.named.as_ref()).is_none_or(|named| named.visibility == Visibility::Public)
    }
}

/// An authenticated request. Every operation checks the viewer's permission itself.
#[derive(Debug, boxed::ThreadSafe)]
pub struct Context {
    pub(crate) server: Arc<PackageServer>,
    pub(crate) format: &'static dyn Format,
    pub(crate) site: Arc<Site>,
    pub(crate) viewer: Viewer,
    pub(crate) source: Source,
    pub(crate) parts: Parts,
    pub(crate) path: Vec<String>,
    pub(crate) body: Mutex<Body>,
    /// Set once the body is being streamed.
    pub(crate) body_state: OnceLock<Fault>,
    pub(crate) read_failure: ReadFailure,
    /// The request's uploads that have not been published.
    pub(crate) received: Mutex<Vec<crate::Upload>>,
    pub(crate) resolution: Mutex<Resolution>,
}

impl Context {
    /// Returns the method, with `GET` for `HEAD`.
    pub fn method(&self) -> &str {
        match self.parts.method {
            Method::HEAD => "GET",
            ref method => method.as_str(),
        }
    }

    /// Returns the decoded, non-empty segments of the path below the registry's address. A segment
    /// can contain `/` or be `..`.
    pub fn path(&self) -> Vec<&str> {
        self.path.iter().map(String::as_str).collect()
    }

    /// Returns the first query parameter of a name, in any case.
    pub fn query(&self, name: &str) -> Option<String> {
        let mut pairs = form_urlencoded::parse(self.parts.uri.query()?.as_bytes());
        pairs
            .find(|(key, _)| key.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.into_owned())
    }

    /// Returns all query parameters, in order.
    pub fn query_pairs(&self) -> Vec<(String, String)> {
        let query = self.parts.uri.query().unwrap_or_default();
        form_urlencoded::parse(query.as_bytes())
            .into_owned()
            .collect()
    }

    /// Returns a request header.
    pub fn header(&self, name: impl AsHeaderName) -> Option<&str> {
        self.parts.headers.get(name)?.to_str().ok()
    }

    /// Returns the registry's address.
    pub fn site(&self) -> &Site {
        &self.site
    }

    /// Returns the current time.
    pub fn now(&self) -> Timestamp {
        self.registry().db.now()
    }

    /// Returns a random number.
    pub fn random_id(&self) -> i64 {
        self.registry().db.new_id()
    }

    /// Whether the request has no credentials.
    pub fn is_anonymous(&self) -> bool {
        self.viewer.user().is_none()
    }

    /// Whether an import from another registry makes the request.
    pub fn is_import(&self) -> bool {
        registry_core::Migration::current().is_some()
    }

    /// Returns the viewer's account name, or a 401 error.
    pub fn user_name(&self) -> Result<&str> {
        self.viewer
            .user()
            .map(|user| user.name.as_str())
            .ok_or_else(Error::sign_in)
    }

    /// Whether the registry, or any local package in it, is hidden from anonymous clients, who must then be asked
    /// for credentials. They never are at the [public address](crate::Setup::read_url).
    #[boxed::future]
    pub async fn has_private_packages(&self) -> Result<bool> {
        if self.site.url.ends_with(crate::format::PUBLIC_PATH) {
            return Ok(false);
        }
        let (owners, format) = (&self.source.owners, self.format.name());
        Ok(!self.source.is_public()
            || self
                .registry()
                .has_restricted_packages(owners, format)
                .await?)
    }

    /// Returns the error for a path that the type does not serve.
    pub fn unknown_route(&self) -> Error {
        let (title, path) = (self.format.title(), self.path.join("/"));
        Error::not_found(format!(
            "the {title} registry does not serve {} /{path}",
            self.method()
        ))
    }

    /// Runs work that takes CPU time on another thread.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let result = self.server.blocking(work).await;
        self.read_failure.get().cloned().map_or(result, Err)
    }

    pub(crate) fn registry(&self) -> &Registry {
        &self.server.registry
    }

    pub(crate) fn content_length(&self) -> Option<u64> {
        self.header(header::CONTENT_LENGTH)?.parse().ok()
    }

    pub(crate) fn take_body(&self) -> Body {
        std::mem::take(&mut *self.body.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn tenant(&self) -> Tenant {
        Tenant::of(&self.viewer, Peer::of(&self.parts.extensions))
            .fetching()
            .named(&self.parts.headers)
    }

    /// Waits for a permit to serve a small request. None is held while waiting for an upstream.
    pub(crate) async fn admit(&self) -> Result<Permit> {
        Ok(self
            .registry()
            .state
            .requests
            .enter(self.tenant(), Cost::ONE)
            .await?)
    }

    /// Waits for a permit to parse or render a whole catalog. It is admitted like a git fetch.
    pub(crate) async fn admit_expensive(&self) -> Result<Permit> {
        let fetches = &self.registry().state.fetches;
        Ok(fetches.enter(self.tenant(), Cost::of_fetch(None)).await?)
    }
}
