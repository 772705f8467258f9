//! One request below `/v2/`, with the steps that all handlers share.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use axum::body::Body;
use bytes::Bytes;
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::permission::{Read, Write};
use frontend_core::request::{
    ActiveUploads, BaseUrl, BodyStream, Fault, Peer, drain_body, read_body,
};
use http::request::Parts;
use http::{HeaderName, header};
use registry_core::{Authorized, Guarded, Registry, RegistryError};
use registry_upstream::Upstreams;

use crate::auth::Caller;
use crate::error::{Code, OciError};
use crate::name::ImageName;
use crate::scope::Action;
use crate::uploads::UploadKey;
use crate::{ImageFirewall, ImageSecurity, OciModule};

/// Decoded query parameters or form fields. Names can repeat.
#[derive(Debug)]
pub(crate) struct Query(Vec<(String, String)>);

impl Query {
    pub(crate) fn parse(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().collect())
    }

    pub(crate) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(move |(key, _)| key == name)
            .map(|(_, value)| value.as_str())
    }

    /// The first value that is not empty.
    pub(crate) fn get(&self, name: &'static str) -> Option<&str> {
        self.all(name).find(|value| !value.is_empty())
    }
}

/// A request and the services that handle it.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) state: Arc<AppState>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) upstreams: Arc<Upstreams>,
    pub(crate) security: Option<Arc<dyn ImageSecurity>>,
    pub(crate) firewall: Option<Arc<dyn ImageFirewall>>,
    pub(crate) uploads: ActiveUploads<UploadKey>,
    pub(crate) parts: Parts,
    pub(crate) query: Query,
    body: Mutex<Body>,
    /// Set once the body is being streamed.
    stream_state: OnceLock<Fault>,
    /// Set once the credentials have been accepted.
    caller: OnceLock<Caller>,
    /// The requested name, if a virtual registry has resolved it to another local image.
    alias: OnceLock<ImageName>,
}

impl Context {
    pub(crate) fn new(module: &OciModule, request: http::Request<Body>) -> Self {
        let (parts, body) = request.into_parts();
        Self {
            state: Arc::clone(&module.state),
            registry: Arc::clone(&module.upstreams.registry),
            upstreams: Arc::clone(&module.upstreams),
            security: module.security.clone(),
            firewall: module.firewall.clone(),
            uploads: module.uploads.clone(),
            query: Query::parse(parts.uri.query().unwrap_or_default().as_bytes()),
            parts,
            body: Mutex::new(body),
            stream_state: OnceLock::new(),
            caller: OnceLock::new(),
            alias: OnceLock::new(),
        }
    }

    pub(crate) fn peer(&self) -> Peer {
        Peer::of(&self.parts.extensions)
    }

    pub(crate) fn base_url(&self) -> BaseUrl {
        BaseUrl::from_parts(&self.parts)
    }

    pub(crate) fn header(&self, name: HeaderName) -> Option<&str> {
        self.parts.headers.get(name)?.to_str().ok()
    }

    pub(crate) fn content_length(&self) -> Option<u64> {
        self.header(header::CONTENT_LENGTH)?.parse().ok()
    }

    fn take_body(&self) -> Body {
        std::mem::take(&mut *self.body.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn stream_body(&self) -> BodyStream {
        let stream = BodyStream::new(self.take_body(), self.state.runtime.clone());
        self.stream_state.get_or_init(|| stream.fault());
        stream
    }

    /// Whether the handler is waiting for the client to send more of a streamed body.
    pub(crate) fn is_waiting_for_client(&self) -> bool {
        self.stream_state.get().is_some_and(Fault::is_awaited)
    }

    pub(crate) async fn read_body(&self, limit: usize) -> Result<Bytes, OciError> {
        Ok(read_body(self.take_body(), &self.state.runtime, limit).await?)
    }

    /// Discards an unread body, so that a client that is still sending gets to read the response.
    pub(crate) async fn drain(&self) {
        drain_body(&self.parts.headers, self.take_body(), &self.state.runtime).await;
    }

    pub(crate) async fn caller(&self) -> Result<Caller, OciError> {
        if let Some(caller) = self.known_caller() {
            return Ok(caller.clone());
        }
        let caller = Caller::authenticate(&self.state, &self.parts.headers, self.peer()).await?;
        if self.state.must_sign_in(&caller.viewer) {
            return Err(authentication_required());
        }
        Ok(self.caller.get_or_init(|| caller).clone())
    }

    /// Returns the caller if an earlier step has authenticated it.
    pub(crate) fn known_caller(&self) -> Option<&Caller> {
        self.caller.get()
    }

    pub(crate) fn set_alias(&self, requested: &ImageName) {
        self.alias.get_or_init(|| requested.clone());
    }

    /// Returns the name by which the client asked for a local image.
    pub(crate) fn requested<'a>(&'a self, image: &'a ImageName) -> &'a ImageName {
        self.alias.get().unwrap_or(image)
    }

    /// Like [`caller`](Self::caller), but challenges a request without credentials. Clients that
    /// are logged in send theirs only after a challenge.
    pub(crate) async fn challenged_caller(&self) -> Result<Caller, OciError> {
        match self.parts.headers.contains_key(header::AUTHORIZATION) {
            true => self.caller().await,
            false => Err(authentication_required()),
        }
    }

    pub(crate) fn tenant(&self, viewer: &Viewer) -> Tenant {
        Tenant::of(viewer, self.peer())
            .fetching()
            .named(&self.parts.headers)
    }

    /// Waits for a permit to serve a small request.
    pub(crate) async fn admit(&self, viewer: &Viewer) -> Result<Permit, OciError> {
        Ok(self
            .state
            .requests
            .enter(self.tenant(viewer), Cost::ONE)
            .await?)
    }

    /// Checks that the caller may pull from `image`.
    pub(crate) async fn open_for_pull(
        &self,
        caller: &Caller,
        image: &ImageName,
    ) -> Result<Authorized<Read>, OciError> {
        caller.require_scope(Action::Pull, self.requested(image))?;
        let opened = self.registry.open(&caller.viewer, image.key()).await;
        opened.map_err(|error| refusal(caller, error))
    }

    /// Checks that the caller may push to `image`.
    pub(crate) async fn open_for_push(
        &self,
        caller: &Caller,
        image: &ImageName,
    ) -> Result<Authorized<Write>, OciError> {
        caller.require_scope(Action::Push, image)?;
        match self.registry.open(&caller.viewer, image.key()).await {
            Err(RegistryError::PackageNotFound) if image.is_short && caller.viewer != Viewer::Anonymous => Err(Code::Denied.error(
                format!("you may not push to {image}: a name without an owner belongs to the organisation library; create or join it, or push to OWNER/{image}"),
            )),
            Err(RegistryError::PackageNotFound) if caller.viewer != Viewer::Anonymous => Err(Code::Denied.error(
                format!("you may not push to {image}: the name must begin with your account name or that of an organisation in which you may publish, and the token must not be public-only"),
            )),
            opened => opened.map_err(|error| refusal(caller, error)),
        }
    }

    /// Runs a pull's `lookup` while the credentials are checked. The result is `None` only if the
    /// caller may know that nothing was found.
    pub(crate) async fn pull<T>(
        &self,
        image: &ImageName,
        lookup: impl Future<Output = Result<Option<Guarded<T>>, RegistryError>>,
    ) -> Result<(Caller, Option<T>), OciError> {
        let (caller, found) = tokio::join!(self.caller(), lookup);
        let caller = caller?;
        caller.require_scope(Action::Pull, self.requested(image))?;
        let value = match found? {
            Some(found) => Some(
                self.registry
                    .read(&caller.viewer, found)
                    .await
                    .map_err(|error| refusal(&caller, error))?,
            ),
            None => self.open_for_pull(&caller, image).await.map(|_| None)?,
        };
        Ok((caller, value))
    }
}

fn authentication_required() -> OciError {
    Code::Unauthorized.error("authentication required: log in to the registry")
}

/// An anonymous caller is challenged for hidden and missing images alike.
pub(crate) fn refusal(caller: &Caller, error: RegistryError) -> OciError {
    match error {
        RegistryError::PackageNotFound if caller.viewer == Viewer::Anonymous => {
            authentication_required()
        }
        error => error.into(),
    }
}
