//! The forms that change a run.

use axum::response::IntoResponse;
use ci_engine::{EnvironmentId, Error, JobId, Rerun, Result};
use ci_runs::Command;
use domain::Access;
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use serde::Deserialize;

use super::Reply;
use crate::context::{Context, Writer};

#[derive(Debug, Deserialize)]
pub(super) struct ChangeForm {
    command: String,
    job: Option<i64>,
    /// The pull request to return to.
    pull: Option<u64>,
}

#[derive(Debug, Deserialize)]
pub(super) struct ReviewForm {
    environment: i64,
    approve: bool,
    #[serde(default)]
    comment: String,
}

/// Leads to a page that shows the result, also if the run has changed since the form was loaded.
fn conclude(path: &str, result: Result<()>, message: &str) -> Reply {
    match result {
        Ok(()) => Ok(redirect(path).success(message).into_response()),
        Err(Error::Conflict(problem)) => Ok(redirect(path).error(problem).into_response()),
        Err(error) => Err(error.into()),
    }
}

/// `POST /{owner}/{repo}/actions/runs/{run}`
pub(super) async fn change(
    _: CurrentUser,
    Writer(context): Writer,
    CsrfForm(form): CsrfForm<ChangeForm>,
) -> Reply {
    let run = context.run().await?;
    let rerun = |which| (Command::Rerun(which), "A new attempt was started.");
    let (command, message) = match (form.command.as_str(), form.job) {
        ("cancel", _) => (Command::Cancel, "The run is being cancelled."),
        ("force-cancel", _) => (Command::ForceCancel, "The run is being cancelled."),
        ("approve", _) => (Command::Approve, "The run was approved."),
        ("delete", _) => (Command::Delete, "The run was deleted."),
        ("rerun", None) => rerun(Rerun::All),
        ("rerun", Some(job)) => rerun(Rerun::Job(JobId(job))),
        ("rerun-failed", _) => rerun(Rerun::Failed),
        _ => return Err(Error::Invalid("the command is unknown".to_owned()).into()),
    };
    let result = context.control().perform(&run, command).await;
    let path = match command == Command::Delete && result.is_ok() {
        true => format!("actions?workflow={}", run.workflow_id),
        false => form
            .pull
            .map_or_else(|| run.page_path(), |it| format!("pulls/{it}#merge")),
    };
    conclude(&context.link(&path), result, message)
}

/// `POST /{owner}/{repo}/actions/runs/{run}/review`
pub(super) async fn review(
    _: CurrentUser,
    context: Context,
    CsrfForm(form): CsrfForm<ReviewForm>,
) -> Reply {
    if let Access::Forbidden(reason) = context.control().review_access() {
        return Err(PageError::new(StatusCode::FORBIDDEN, reason.to_string()));
    }
    let (run, ids) = (context.run().await?, [EnvironmentId(form.environment)]);
    let result = context
        .control()
        .review(&run, &ids, form.approve, &form.comment)
        .await;
    let message = match form.approve {
        true => "The deployment was approved.",
        false => "The deployment was rejected.",
    };
    conclude(&context.link(&run.page_path()), result.map(drop), message)
}
