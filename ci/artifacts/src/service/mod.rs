//! The services that jobs use, as `@actions/artifact` and `@actions/cache` speak them.

mod blobs;
mod cache_v1;
mod twirp;

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use ci_engine::RunningJob;
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::api::ApiError;
use frontend_core::error::set_retry_after;
use frontend_core::request::Peer;
use frontend_core::request::{BaseUrl, read_body};
use frontend_core::routing::{get, patch, post, put};
use http::StatusCode;
use http::request::Parts;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::Artifacts;
use crate::archive::Result;
use crate::limits::REQUEST_BYTES;

pub(crate) fn routes() -> Router<Artifacts> {
    let twirp =
        |service: &str| format!("/twirp/github.actions.results.api.v1.{service}/{{method}}");
    let v1 = |rest: &str| format!("/api/actions_pipeline/_apis/artifactcache/{rest}");
    Router::new()
        .route(&twirp("ArtifactService"), post(twirp::artifacts))
        .route(&twirp("CacheService"), post(twirp::caches))
        .route(&v1("cache"), get(cache_v1::find))
        .route(&v1("caches"), post(cache_v1::reserve))
        .route(
            &v1("caches/{id}"),
            post(cache_v1::commit).merge(patch(cache_v1::upload)),
        )
        .route(
            &format!("{}/{{id}}", blobs::PATH),
            get(blobs::download).merge(put(blobs::upload)),
        )
}

/// An error response, with the fields of both Twirp and the first cache service.
struct Refusal(ApiError);

impl<E: Into<ApiError>> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let (status, code) = match self.0.status().as_u16() {
            400 | 413 | 422 => (StatusCode::BAD_REQUEST, "invalid_argument"),
            401 => (self.0.status(), "unauthenticated"),
            403 => (self.0.status(), "permission_denied"),
            404 => (self.0.status(), "not_found"),
            408 => (self.0.status(), "deadline_exceeded"),
            409 => (self.0.status(), "already_exists"),
            429 | 507 => (self.0.status(), "resource_exhausted"),
            503 => (self.0.status(), "unavailable"),
            _ => (self.0.status(), "internal"),
        };
        let body = json!({"code": code, "msg": self.0.message(), "message": self.0.message()});
        let mut response = (status, Json(body)).into_response();
        set_retry_after(&mut response);
        response
    }
}

/// An admitted request with the runtime token of a running job.
struct Call {
    store: Artifacts,
    job: Box<RunningJob>,
    base: BaseUrl,
    permit: Permit,
}

impl FromRequestParts<Artifacts> for Call {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, store: &Artifacts) -> Result<Self, Refusal> {
        let permit = store
            .engine
            .state
            .requests
            .enter(Tenant::unidentified(Peer::of(&parts.extensions)), Cost::ONE)
            .await?;
        let job = Box::new(store.engine.running_job(&parts.headers).await?);
        Ok(Self {
            store: store.clone(),
            job,
            base: BaseUrl::from_parts(parts),
            permit,
        })
    }
}

impl Call {
    async fn read<T: DeserializeOwned>(&self, body: Body) -> Result<T> {
        let bytes = read_body(body, &self.store.engine.state.runtime, REQUEST_BYTES).await?;
        serde_json::from_slice(&bytes).map_err(|error| {
            ApiError::invalid(format!("the request is not the expected JSON: {error}"))
        })
    }
}
