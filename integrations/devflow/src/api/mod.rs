//! The REST routes below `/repos/{owner}/{repo}/devflow`, and those of the built-in actions.

pub(crate) mod actions;
mod deployments;
mod sync;
mod tasks;

use axum::extract::FromRequestParts;
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::request::Parts;

use crate::Platform;
use crate::client::Service;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(sync::sync))
        .routes(routes!(sync::status))
        .routes(routes!(tasks::create))
        .routes(routes!(tasks::get, tasks::edit))
        .routes(routes!(deployments::list, deployments::create))
        .routes(routes!(deployments::get))
        .routes(routes!(deployments::set_state))
        .routes(routes!(deployments::set_values, deployments::delete_values))
}

/// A request by the account of the service at this index of [`Service::ALL`].
struct Callback<const SERVICE: usize> {
    platform: Platform,
    viewer: Viewer,
}

type FromHub = Callback<{ Service::Hub as usize }>;
type FromRuntime = Callback<{ Service::Runtime as usize }>;

impl<const SERVICE: usize, S: Sync> FromRequestParts<S> for Callback<SERVICE> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let platform = parts.extensions.get::<Platform>().cloned();
        let platform = platform.expect("the module adds itself");
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        platform
            .services
            .require_caller(Service::ALL[SERVICE], &viewer)?;
        Ok(Self { platform, viewer })
    }
}
