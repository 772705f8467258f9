//! Calls of `/api/v1` and `/api/v3` on behalf of a request's viewer.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::to_bytes;
use axum::extract::FromRequestParts;
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::api::{ApiError, InternalApi};
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode, header};
use serde_json::Value;

use crate::template::Template;
use crate::{Error, Result};

/// The largest response that is read.
const REPLY_BYTES: usize = 64 << 20;

/// The routes of `/api/v3`.
#[derive(Clone, Debug)]
pub(crate) struct OwnRoutes(pub(crate) InternalApi, pub(crate) Arc<[(Method, Template)]>);

/// Calls other routes as the viewer of a request. Whatever a user supplies to a target must be percent-encoded.
#[derive(Debug)]
pub struct Internal {
    state: Arc<AppState>,
    /// The head of the request.
    pub parts: Parts,
}

/// A successful response.
#[derive(Debug)]
pub struct Reply {
    /// Its JSON, or null.
    pub body: Value,
    headers: HeaderMap,
}

impl FromRequestParts<Arc<AppState>> for Internal {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Infallible> {
        Ok(Self {
            state: Arc::clone(state),
            parts: parts.clone(),
        })
    }
}

impl Internal {
    /// Calls a route of `/api/v1`, and returns its response as it is.
    #[boxed::future]
    pub async fn forward(&self, method: Method, target: &str, body: &Value) -> Result {
        let api: &InternalApi = self.parts.extensions.get().ok_or_else(Error::not_found)?;
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        Ok(api
            .send(
                &self.state,
                InternalApi::request(&self.parts, method, target, body)?,
            )
            .await)
    }

    /// Calls a route of `/api/v1`.
    #[boxed::future]
    pub async fn v1(&self, method: Method, target: &str, body: &Value) -> Result<Reply> {
        Reply::read(self.forward(method, target, body).await?).await
    }

    /// Calls a route of `/api/v3`.
    #[boxed::future]
    pub async fn v3(&self, method: Method, target: &str, body: &Value) -> Result<Reply> {
        let routes: &OwnRoutes = self.parts.extensions.get().ok_or_else(Error::not_found)?;
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let mut request = crate::module::resolve(
            &routes.1,
            InternalApi::request(&self.parts, method, target, body)?,
        );
        request.extensions_mut().insert(routes.clone());
        Reply::read(routes.0.send(&self.state, request).await).await
    }
}

impl Reply {
    async fn read(response: Response) -> Result<Self> {
        let (mut parts, body) = response.into_parts();
        if let Some(error) = parts.extensions.remove::<ApiError>() {
            return Err(error.into());
        }
        let bytes = to_bytes(body, REPLY_BYTES)
            .await
            .map_err(|_| Error::unprocessable("the response is too large"))?;
        let body: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        match body["errors"][0]["message"]
            .as_str()
            .or(body["message"].as_str())
        {
            _ if parts.status.is_success() => Ok(Self {
                body,
                headers: parts.headers,
            }),
            Some(message) => Err(Error::new(parts.status, message)),
            // No route has the path, or a parameter has the wrong type.
            None if parts.status.is_client_error() => Err(Error::not_found()),
            None => Err(Error::new(
                StatusCode::BAD_GATEWAY,
                format!("a route responded with {}", parts.status),
            )),
        }
    }

    /// Returns the length of a paged list of `/api/v1`.
    pub fn total(&self) -> Option<u64> {
        self.headers
            .get("x-total-count")?
            .to_str()
            .ok()?
            .parse()
            .ok()
    }

    /// Returns a query parameter of the link with a relation such as `next`.
    pub fn link(&self, relation: &str, parameter: &str) -> Option<String> {
        let mut links = self.headers.get(header::LINK)?.to_str().ok()?.split(',');
        let (_, query) = links
            .find_map(|it| it.strip_suffix(&format!(">; rel=\"{relation}\"")))?
            .split_once('?')?;
        form_urlencoded::parse(query.as_bytes())
            .find(|it| it.0 == parameter)
            .map(|it| it.1.into_owned())
    }
}
