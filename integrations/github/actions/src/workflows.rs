//! Workflows and dispatches.

use ci_triggers::DISPATCH_BODY_BYTES;
use github_ci_models::Workflow;
use github_core::{Body, Error, Paging, Result, Routes, no_content, ok};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::request::{ReadActions, WriteActions, WriteCode};

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}", rest].concat();
    Routes::new()
        .get(&path("/actions/workflows"), list)
        .get(&path("/actions/workflows/{workflow_id}"), show)
        .put(&path("/actions/workflows/{workflow_id}/enable"), enable)
        .put(&path("/actions/workflows/{workflow_id}/disable"), disable)
        .post(
            &path("/actions/workflows/{workflow_id}/dispatches"),
            dispatch,
        )
        .post(&path("/dispatches"), dispatch_event)
}

async fn list(ReadActions(request): ReadActions, paging: Paging) -> Result {
    let (rows, total) = paging.cut(request.triggers.workflows(&request.repo).await?);
    let models = rows
        .iter()
        .map(|row| Workflow::new(&request.cx.urls, &request.repo, row));
    Ok(paging.respond_counted("workflows", &Vec::from_iter(models), total))
}

async fn show(ReadActions(request): ReadActions) -> Result {
    let (repo, name) = (&request.repo, request.parameter("workflow_id"));
    let row = request.triggers.workflow(repo, name).await?;
    Ok(ok(&Workflow::new(&request.cx.urls, repo, &row)))
}

async fn enable(WriteActions(request): WriteActions) -> Result {
    let (repo, name) = (&request.repo, request.parameter("workflow_id"));
    request.triggers.set_disabled(repo, name, false).await?;
    Ok(no_content())
}

async fn disable(WriteActions(request): WriteActions) -> Result {
    let (repo, name) = (&request.repo, request.parameter("workflow_id"));
    request.triggers.set_disabled(repo, name, true).await?;
    Ok(no_content())
}

#[derive(Deserialize)]
struct WorkflowDispatch {
    r#ref: String,
    #[serde(default)]
    inputs: Map<String, Value>,
}

async fn dispatch(
    WriteActions(request): WriteActions,
    Body(body): Body<WorkflowDispatch, DISPATCH_BODY_BYTES>,
) -> Result {
    let (triggers, repo) = (&request.triggers, &request.repo);
    let workflow = triggers
        .workflow(repo, request.parameter("workflow_id"))
        .await?;
    // Actions that dispatch look for the last words.
    if workflow.is_disabled {
        return Err(Error::unprocessable("cannot dispatch a disabled workflow"));
    }
    let run = triggers.dispatch(request.viewer(), repo, &workflow, &body.r#ref, body.inputs);
    match run.await {
        Ok(_) => Ok(no_content()),
        Err(ci_triggers::Error::Engine(ci_engine::Error::NotFound("branch or tag"))) => Err(
            Error::unprocessable(format!("No ref found for: {:.255}", body.r#ref)),
        ),
        Err(error) => Err(error.into()),
    }
}

#[derive(Deserialize)]
struct RepositoryDispatch {
    event_type: String,
    client_payload: Option<Map<String, Value>>,
}

async fn dispatch_event(
    WriteCode(request): WriteCode,
    Body(body): Body<RepositoryDispatch, DISPATCH_BODY_BYTES>,
) -> Result {
    let (triggers, data) = (&request.triggers, json!(body.client_payload));
    triggers
        .dispatch_event(request.viewer(), &request.repo, &body.event_type, data)
        .await?;
    Ok(no_content())
}
