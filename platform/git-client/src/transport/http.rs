//! The smart HTTP protocol (gitprotocol-http(5)).

use git_wire::Service;
use http::{HeaderValue, Method, StatusCode, header};
use platform_outbound::{HttpClient, HttpRequest, HttpResponse};
use url::Url;

use super::{Body, unless_stalled};
use crate::error::shown;
use crate::limits::TRANSFER_TIMEOUT;
use crate::{ClientError, Remote};

/// Some hosts serve the git protocol only to agents that begin with `git/`.
const USER_AGENT: &str = concat!("git/2.0 (DevFlow Code ", env!("CARGO_PKG_VERSION"), ")");

const REFS_PATH: &str = "/info/refs";

pub(super) struct HttpTransport {
    client: HttpClient,
    service: Service,
    /// The repository's URL after redirects.
    base: Url,
    authorization: Option<HeaderValue>,
    pub(super) response: HttpResponse,
}

impl HttpTransport {
    /// Requests the advertisement.
    pub(super) async fn open(
        client: &HttpClient,
        remote: &Remote,
        url: &Url,
        service: Service,
    ) -> Result<Self, ClientError> {
        let mut refs = append(url, REFS_PATH);
        refs.set_query(Some(&format!("service={}", service.name())));
        let authorization = remote.authorization();
        let request = request(Method::GET, refs, authorization.as_ref());
        let response = unless_stalled(client.send(request)).await?;
        let mut base = response.url().clone();
        let path = response.url().path().strip_suffix(REFS_PATH);
        base.set_path(path.ok_or(ClientError::NotGit)?);
        base.set_query(None);
        let is_same_origin = base.origin() == url.origin();
        let is_denied = response.status() == StatusCode::UNAUTHORIZED;
        if is_denied && authorization.is_some() && !is_same_origin {
            return Err(ClientError::Moved(shown(base.as_str().as_bytes())));
        }
        let response = require_success(response).await?;
        if !has_type(&response, service.advertisement_content_type()) {
            return Err(ClientError::NotGit);
        }
        Ok(Self {
            client: client.clone(),
            service,
            base,
            authorization: authorization.filter(|_| is_same_origin),
            response,
        })
    }

    pub(super) async fn send(&mut self, body: Body) -> Result<(), ClientError> {
        let url = append(&self.base, &format!("/{}", self.service.name()));
        let mut request = request(Method::POST, url, self.authorization.as_ref());
        let content_type = HeaderValue::from_static(self.service.request_content_type());
        request.headers.insert(header::CONTENT_TYPE, content_type);
        request.max_redirects = 0;
        let response = match body {
            Body::Whole(body) => self.client.send(HttpRequest { body, ..request }).await?,
            Body::Streamed(pieces) => self.client.upload(request, pieces).await?,
        };
        self.response = require_success(response).await?;
        Ok(())
    }
}

/// Returns a URL with more path.
pub(crate) fn append(url: &Url, rest: &str) -> Url {
    let mut longer = url.clone();
    longer.set_path(&format!("{}{rest}", url.path().trim_end_matches('/')));
    longer
}

/// Creates a request for a long transfer. The caller limits the response's size.
pub(crate) fn request(
    method: Method,
    url: Url,
    authorization: Option<&HeaderValue>,
) -> HttpRequest {
    let mut request = HttpRequest::new(method, url);
    (request.timeout, request.max_response_bytes) = (Some(TRANSFER_TIMEOUT), u64::MAX);
    let headers = &mut request.headers;
    headers.insert(header::USER_AGENT, HeaderValue::from_static(USER_AGENT));
    if let Some(value) = authorization {
        headers.insert(header::AUTHORIZATION, value.clone());
    }
    request
}

fn has_type(response: &HttpResponse, expected: &str) -> bool {
    let value = response.headers().get(header::CONTENT_TYPE);
    let value = value.and_then(|value| value.to_str().ok());
    value.is_some_and(|value| value.to_ascii_lowercase().starts_with(expected))
}

/// Turns an error status into an error, with the explanation that git or git-lfs would show.
pub(crate) async fn require_success(
    mut response: HttpResponse,
) -> Result<HttpResponse, ClientError> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let start = unless_stalled(response.chunk()).await;
    let start = start.ok().flatten().unwrap_or_default();
    let json: serde_json::Value = serde_json::from_slice(&start).unwrap_or_default();
    let message = match json["message"].as_str() {
        Some(message) => shown(message.as_bytes()),
        None if has_type(&response, "text/plain") => shown(&start),
        None => String::new(),
    };
    Err(match status.as_u16() {
        401 | 403 => ClientError::Unauthorized(message),
        404 => ClientError::NotFound,
        status => ClientError::Status { status, message },
    })
}
