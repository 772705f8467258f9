//! REST routes for runs and jobs: Gitea's, and GitHub's where Gitea has none.

mod control;
mod jobs;
mod model;
mod runs;

use axum::response::Response;
use ci_runs::Within;
use domain::tokens::{Category, Level, TokenPermission};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::{permitted, signed_in};
use frontend_core::permission::{Members, Org};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;

use crate::context::Caller;

type Reply<T = Response> = Result<T, ApiError>;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(runs::of_repository))
        .routes(routes!(runs::of_workflow))
        .routes(routes!(runs::of_organization))
        .routes(routes!(runs::of_user))
        .routes(routes!(runs::of_site))
        .routes(routes!(runs::get, control::delete))
        .routes(routes!(runs::attempt))
        .routes(routes!(jobs::of_repository))
        .routes(routes!(jobs::of_run))
        .routes(routes!(jobs::of_attempt))
        .routes(routes!(jobs::of_organization))
        .routes(routes!(jobs::of_user))
        .routes(routes!(jobs::of_site))
        .routes(routes!(jobs::get))
        .routes(routes!(jobs::log))
        .routes(routes!(jobs::tasks))
        .routes(routes!(control::cancel))
        .routes(routes!(control::force_cancel))
        .routes(routes!(control::approve))
        .routes(routes!(control::rerun))
        .routes(routes!(control::rerun_failed))
        .routes(routes!(control::rerun_job_of_run))
        .routes(routes!(control::rerun_job))
        .routes(routes!(control::pending_deployments, control::review))
}

/// Converts an error of a list. Gitea reports an unknown status with 400.
fn list_error(error: ci_engine::Error) -> ApiError {
    match error {
        ci_engine::Error::Invalid(message) => ApiError::new(StatusCode::BAD_REQUEST, message),
        error => error.into(),
    }
}

/// An owner's lists show commit messages and branches, so they need the scope for repositories too.
impl Caller {
    fn in_organization(&self, org: &Org<Members>) -> Result<Within, ApiError> {
        permitted(&self.viewer, Level::Read, TokenPermission::Actions)?;
        Ok(Within::Owner(org.owner.id))
    }

    fn in_own_repositories(&self) -> Result<Within, ApiError> {
        signed_in(&self.viewer, Level::Read, Category::User)?;
        let user = permitted(&self.viewer, Level::Read, TokenPermission::Actions)?;
        Ok(Within::Owner(user.id))
    }
}
