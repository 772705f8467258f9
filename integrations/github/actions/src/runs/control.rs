//! Cancels, approves, re-runs and deletes runs.

use ci_engine::{Rerun, Run};
use ci_runs::Command;
use github_core::{Body, Error, Result, Unsupported, no_content};
use http::StatusCode;
use serde::Deserialize;

use crate::request::{Request, WriteActions, empty};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct RerunOptions {
    #[serde(rename = "enable_debug_logging")]
    _debug_logging: Unsupported,
    #[serde(rename = "enable_debugger")]
    _debugger: Unsupported,
}

/// Performs a command, and responds with GitHub's status for it.
async fn perform(request: &Request, run: Run, command: Command) -> Result {
    let starts = matches!(command, Command::Approve | Command::Rerun(_));
    match request.control().perform(&run, command).await {
        Ok(()) if starts => Ok(empty(StatusCode::CREATED)),
        Ok(()) if command == Command::Delete => Ok(no_content()),
        Ok(()) => Ok(empty(StatusCode::ACCEPTED)),
        Err(ci_engine::Error::Conflict(message)) if starts => Err(Error::forbidden(message)),
        Err(error) => Err(error.into()),
    }
}

pub(super) async fn delete(WriteActions(request): WriteActions) -> Result {
    perform(&request, request.run().await?, Command::Delete).await
}

pub(super) async fn approve(WriteActions(request): WriteActions) -> Result {
    perform(&request, request.run().await?, Command::Approve).await
}

pub(super) async fn cancel(WriteActions(request): WriteActions) -> Result {
    perform(&request, request.run().await?, Command::Cancel).await
}

pub(super) async fn force_cancel(WriteActions(request): WriteActions) -> Result {
    perform(&request, request.run().await?, Command::ForceCancel).await
}

pub(super) async fn rerun_all(
    WriteActions(request): WriteActions,
    _: Body<RerunOptions>,
) -> Result {
    perform(&request, request.run().await?, Command::Rerun(Rerun::All)).await
}

pub(super) async fn rerun_failed(
    WriteActions(request): WriteActions,
    _: Body<RerunOptions>,
) -> Result {
    perform(
        &request,
        request.run().await?,
        Command::Rerun(Rerun::Failed),
    )
    .await
}

pub(super) async fn rerun_job(
    WriteActions(request): WriteActions,
    _: Body<RerunOptions>,
) -> Result {
    let (job, run) = request.job().await?;
    perform(&request, run, Command::Rerun(Rerun::Job(job.id))).await
}
