//! The routes of `devflow/hub-query` and `devflow/runtime-deploy`. They take a job's runtime token, so
//! that the services' tokens never reach a runner.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path};
use axum::{Json, Router};
use ci_engine::RunningJob;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routing::{get, post};
use http::StatusCode;
use http::request::Parts;
use platform_db::Batch;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::Service;
use crate::deploy::access::{distrust, refusal};
use crate::deploy::file::check_name;
use crate::deploy::store::{Cause, Model, NewDeployment, State};
use crate::limits::{QUERY_CHARS, QUERY_RESULTS};
use crate::{Platform, derive_id};

/// The largest request.
const BODY_BYTES: usize = 16 << 10;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/api/actions/devflow/hub-query", post(query))
        .route("/api/actions/devflow/deployments", post(deploy))
        .route("/api/actions/devflow/deployments/{id}", get(deployment))
}

/// A request by a running job whose run is trusted.
struct FromJob(Platform, Box<RunningJob>);

impl<S: Sync> FromRequestParts<S> for FromJob {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let platform = parts.extensions.get::<Platform>().cloned();
        let platform = platform.expect("the module adds itself");
        let job = platform.engine.running_job(&parts.headers).await?;
        if let Some(message) = distrust(&job.run) {
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        Ok(Self(platform, Box::new(job)))
    }
}

#[derive(Deserialize)]
struct QueryOption {
    query: String,
    sources: Vec<String>,
    limit: u32,
}

async fn query(
    FromJob(platform, running): FromJob,
    Body(option): Body<QueryOption, BODY_BYTES>,
) -> Result<Json<Value>, ApiError> {
    if !(1..=QUERY_CHARS).contains(&option.query.chars().count()) {
        return Err(ApiError::invalid(format!(
            "`query` must have 1 to {QUERY_CHARS} characters"
        )));
    }
    if !(1..=QUERY_RESULTS).contains(&option.limit) {
        return Err(ApiError::invalid(format!(
            "`limit` must be from 1 to {QUERY_RESULTS}"
        )));
    }
    let results = platform.query_hub(
        &running.repository,
        &option.query,
        &option.sources,
        option.limit,
    );
    Ok(Json(json!({ "results": results.await? })))
}

#[derive(Deserialize)]
struct DeployOption {
    app: String,
    environment: String,
}

async fn deploy(
    FromJob(platform, running): FromJob,
    Body(DeployOption { app, environment }): Body<DeployOption, BODY_BYTES>,
) -> Result<Json<Model>, ApiError> {
    platform.services.require(Service::Runtime)?;
    check_name("`app`", &app).map_err(ApiError::invalid)?;
    check_name("`environment`", &environment).map_err(ApiError::invalid)?;
    let (repository, run, job) = (&running.repository, &running.run, &running.job);
    let refused = refusal(
        &platform.engine,
        (repository, run, job),
        &environment,
        Some(&app),
    );
    if let Some(message) = Box::pin(refused).await? {
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    let new = NewDeployment {
        // A repeated request finds the first one's deployment.
        id: derive_id(&format!(
            "job {} {} {app} {environment}",
            job.id, job.attempt
        )),
        target: "",
        app: &app,
        environment: &environment,
        git_ref: &run.git_ref,
        commit: &run.sha,
        cause: Cause::Job,
        job: Some(job.id),
    };
    let row = platform
        .create_deployment(repository.key, &new, Batch::new())
        .await?;
    if row.state == State::Waiting {
        platform.start_deployment(repository, &row).await?;
    }
    Ok(Json(
        platform.deployment(repository.key, row.id).await?.into(),
    ))
}

async fn deployment(
    FromJob(platform, running): FromJob,
    Path(id): Path<i64>,
) -> Result<Json<Model>, ApiError> {
    let row = platform.deployment(running.repository.key, id).await?;
    match row.job_id == Some(running.job.id) {
        true => Ok(Json(row.into())),
        false => Err(ApiError::not_found()),
    }
}
