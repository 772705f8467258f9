//! REST routes.

use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{AnyUnit, Anyone, Org, Read, Repo};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;

use crate::InsightsModule;
use crate::period::PeriodQuery;
use crate::report::Report;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(of_repository))
        .routes(routes!(of_organization))
}

/// Gets a repository's activity, contributors, review times, builds, deployments, downloads and complexity.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/insights", tag = "repository", operation_id = "repoGetInsights",
    params(PeriodQuery), responses((status = 200, body = Report)))]
pub(crate) async fn of_repository(
    Extension(module): Extension<InsightsModule>,
    Extension(viewer): Extension<Viewer>,
    repo: Repo<Read, AnyUnit>,
    Query(query): Query<PeriodQuery>,
) -> Result<Json<Report>, ApiError> {
    module.of_repository(&viewer, &repo, &query).await.map(Json)
}

/// Gets the same figures as for a repository, over the repositories and packages that the caller may read.
#[utoipa::path(get, path = "/orgs/{org}/insights", tag = "organization", operation_id = "orgGetInsights",
    params(PeriodQuery), responses((status = 200, body = Report)))]
pub(crate) async fn of_organization(
    Extension(module): Extension<InsightsModule>,
    Extension(viewer): Extension<Viewer>,
    org: Org<Anyone>,
    Query(query): Query<PeriodQuery>,
) -> Result<Json<Report>, ApiError> {
    module
        .of_organization(&viewer, &org, &query)
        .await
        .map(Json)
}
