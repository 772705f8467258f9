//! Deployments and their statuses.

use ci_deployments::{Deployments, Filter, NewDeployment, NewStatus, State};
use github_ci_models::{Deployment, DeploymentStatus};
use github_core::{Body, Error, Paging, Query, Result, Routes, created, no_content, ok};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::request::{ReadDeployments, Request, WriteDeployments};

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}/deployments", rest].concat();
    Routes::new()
        .get(&path(""), list)
        .post(&path(""), create)
        .get(&path("/{deployment_id}"), show)
        .delete(&path("/{deployment_id}"), delete)
        .get(&path("/{deployment_id}/statuses"), list_statuses)
        .post(&path("/{deployment_id}/statuses"), create_status)
        .get(&path("/{deployment_id}/statuses/{status_id}"), show_status)
}

#[derive(Deserialize)]
struct DeploymentInput {
    r#ref: String,
    task: Option<String>,
    auto_merge: Option<bool>,
    required_contexts: Option<Vec<String>>,
    payload: Option<Value>,
    environment: Option<String>,
    description: Option<String>,
    transient_environment: Option<bool>,
    production_environment: Option<bool>,
}

#[derive(Deserialize)]
struct StatusInput {
    state: State,
    target_url: Option<String>,
    log_url: Option<String>,
    description: Option<String>,
    environment: Option<String>,
    environment_url: Option<String>,
    auto_inactive: Option<bool>,
}

/// Actions pass the inputs that a workflow leaves out as empty strings.
fn given(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

async fn find(request: &Request) -> Result<(Deployments, ci_deployments::Deployment)> {
    let (store, id) = (
        Deployments::new(&request.engine),
        request.id("deployment_id")?,
    );
    let deployment = store.get(request.viewer(), &request.repo, id).await?;
    Ok((store, deployment))
}

async fn list(
    ReadDeployments(request): ReadDeployments,
    Query(filter): Query<Filter>,
    paging: Paging,
) -> Result {
    let (cx, repo, store) = (
        &request.cx,
        &request.repo,
        Deployments::new(&request.engine),
    );
    let page = store.list(&cx.viewer, repo, filter, paging.slice()).await?;
    Ok(paging.respond(&Deployment::load(cx, repo, page.items).await?, page.total))
}

async fn create(
    WriteDeployments(request): WriteDeployments,
    Body(body): Body<DeploymentInput>,
) -> Result {
    let environment = given(body.environment).unwrap_or_else(|| "production".to_owned());
    let new = NewDeployment {
        ref_name: body.r#ref,
        task: given(body.task).unwrap_or_else(|| "deploy".to_owned()),
        payload: body.payload.unwrap_or_else(|| json!({})),
        description: body.description.unwrap_or_default(),
        is_transient: body.transient_environment.unwrap_or(false),
        is_production: body
            .production_environment
            .unwrap_or(environment == "production"),
        must_be_current: body.auto_merge.unwrap_or(true),
        required_contexts: body.required_contexts,
        environment,
    };
    let (cx, repo, store) = (
        &request.cx,
        &request.repo,
        Deployments::new(&request.engine),
    );
    let row = store.create(&cx.viewer, repo, new).await?;
    Ok(created(&Deployment::load(cx, repo, vec![row]).await?[0]))
}

async fn show(ReadDeployments(request): ReadDeployments) -> Result {
    let (_, deployment) = find(&request).await?;
    let models = Deployment::load(&request.cx, &request.repo, vec![deployment]).await?;
    Ok(ok(&models[0]))
}

async fn delete(WriteDeployments(request): WriteDeployments) -> Result {
    let (store, deployment) = find(&request).await?;
    store.delete(&request.repo, &deployment).await?;
    Ok(no_content())
}

async fn list_statuses(ReadDeployments(request): ReadDeployments, paging: Paging) -> Result {
    let (store, deployment) = find(&request).await?;
    let page = store.statuses(&deployment, paging.slice()).await?;
    let models = DeploymentStatus::load(&request.cx, &request.repo, page.items).await?;
    Ok(paging.respond(&models, page.total))
}

async fn create_status(
    WriteDeployments(request): WriteDeployments,
    Body(body): Body<StatusInput>,
) -> Result {
    let (store, deployment) = find(&request).await?;
    let new = NewStatus {
        state: body.state,
        description: body.description.unwrap_or_default(),
        environment: body.environment.unwrap_or_default(),
        environment_url: body.environment_url.unwrap_or_default(),
        log_url: given(body.log_url).or(body.target_url).unwrap_or_default(),
        replaces_earlier: body.auto_inactive.unwrap_or(true),
    };
    let status = store.add_status(request.viewer(), deployment, &new).await?;
    let models = DeploymentStatus::load(&request.cx, &request.repo, vec![status]).await?;
    Ok(created(&models[0]))
}

async fn show_status(ReadDeployments(request): ReadDeployments) -> Result {
    let (store, deployment) = find(&request).await?;
    let status = store.find_status(&deployment, request.id("status_id")?);
    let status = status.await?.ok_or_else(Error::not_found)?;
    let models = DeploymentStatus::load(&request.cx, &request.repo, vec![status]).await?;
    Ok(ok(&models[0]))
}
