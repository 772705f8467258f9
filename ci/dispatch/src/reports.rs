//! The methods by which a runner reports on its tasks. Each counts as a sign of life.

use axum::Json;
use axum::extract::{Request, State};
use ci_engine::{Conclusion, Error, JobId, Progress, Step};
use ci_logs::{LogError, Row};
use ci_protocol::extension::Report;
use ci_protocol::runner::{
    StepState, TaskResult, TaskState, Timestamp, UpdateLogRequest, UpdateLogResponse,
    UpdateTaskRequest, UpdateTaskResponse, millis,
};
use frontend_core::request::read_body;
use platform_db::Batch;
use serde_json::{Value, json};

use crate::connect::{Code, ConnectError, Proto, Reply};
use crate::limits::BODY_BYTES;
use crate::routes::Shared;
use crate::runners::Runner;

/// The milliseconds of the year 3000. A later time is an error of the runner.
const LATEST_TIME: u64 = 32_503_680_000_000;

fn conclusion(result: TaskResult) -> Option<Conclusion> {
    match result {
        TaskResult::Unspecified => None,
        TaskResult::Success => Some(Conclusion::Success),
        TaskResult::Failure => Some(Conclusion::Failure),
        TaskResult::Cancelled => Some(Conclusion::Cancelled),
        TaskResult::Skipped => Some(Conclusion::Skipped),
    }
}

fn time(time: Option<Timestamp>) -> Option<runtime::Timestamp> {
    millis(&time?)
        .filter(|millis| *millis < LATEST_TIME)
        .map(runtime::Timestamp)
}

fn step(state: &StepState) -> Option<(usize, Step)> {
    let step = Step {
        name: String::new(),
        conclusion: conclusion(state.result()),
        started: time(state.started_at),
        completed: time(state.stopped_at),
        log_index: state.log_index.try_into().unwrap_or(0),
        log_length: state.log_length.try_into().unwrap_or(0),
    };
    Some((state.id.try_into().ok()?, step))
}

pub(crate) async fn update_task(
    State(dispatch): Shared,
    runner: Runner,
    request: Request,
) -> Reply<UpdateTaskResponse> {
    let UpdateTaskRequest { state, outputs } = dispatch.read(request, BODY_BYTES).await?;
    let state = state
        .ok_or_else(|| ConnectError::new(Code::InvalidArgument, "the task's state is missing"))?;
    let sent_outputs = outputs.keys().cloned().collect();
    let progress = Progress {
        steps: state.steps.iter().filter_map(step).collect(),
        outputs,
        conclusion: conclusion(state.result()),
        ..Progress::default()
    };
    let job = dispatch
        .engine
        .report(JobId(state.id), runner.id.0, &progress)
        .await?;
    let has_result = progress.conclusion.is_some();
    if has_result && runner.is_ephemeral {
        match dispatch.runners.delete(&runner, Batch::new()).await {
            Ok(()) | Err(Error::NotFound(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let must_stop = job.stopped.is_some() || (job.is_completed() && !has_result);
    let result = if must_stop {
        TaskResult::Cancelled
    } else {
        state.result()
    };
    let state = TaskState {
        id: state.id,
        result: result.into(),
        ..TaskState::default()
    };
    Ok(Proto(UpdateTaskResponse {
        state: Some(state),
        sent_outputs,
    }))
}

/// Gitea's runner sends all rows that it has in one request. Of too many, the first are acknowledged.
pub(crate) async fn update_log(
    State(dispatch): Shared,
    runner: Runner,
    request: Request,
) -> Reply<UpdateLogResponse> {
    let (request, is_cut): (UpdateLogRequest, _) = dispatch.read_start(request).await?;
    let negative = |_| ConnectError::new(Code::InvalidArgument, "the index is negative");
    let index = u64::try_from(request.index).map_err(negative)?;
    let job = dispatch
        .engine
        .report(JobId(request.task_id), runner.id.0, &Progress::default())
        .await?;
    let now = dispatch.engine.db.now();
    let rows = request.rows.into_iter();
    let mut rows = Vec::from_iter(rows.map(|row| Row {
        time: time(row.time).unwrap_or(now),
        text: row.content,
    }));
    if is_cut && rows.is_empty() {
        rows.push(Row {
            time: now,
            text: format!("A line of more than {} MiB was left out.", BODY_BYTES >> 20),
        });
    }
    // A runner would send refused rows again and again, so those after the log's end are discarded.
    let end = index + rows.len() as u64;
    let stored = match dispatch
        .logs
        .append(&job, index, &rows, request.no_more && !is_cut)
        .await
    {
        Err(error @ (LogError::TooLarge(_) | LogError::DiskFull)) => {
            if job.stopped.is_none() && !job.is_completed() {
                dispatch.engine.fail_job(&job, &error.to_string()).await?;
            }
            end
        }
        Err(LogError::Complete) if job.is_completed() => end,
        // Gitea's runner cannot take an acknowledgement of more than it has sent.
        result => result?.min(end),
    };
    Ok(Proto(UpdateLogResponse {
        ack_index: stored.try_into().unwrap_or(i64::MAX),
    }))
}

pub(crate) async fn report(
    State(dispatch): Shared,
    runner: Runner,
    request: Request,
) -> Result<Json<Value>, ConnectError> {
    let body = read_body(
        request.into_body(),
        dispatch.engine.db.runtime(),
        BODY_BYTES,
    )
    .await?;
    let report: Report = serde_json::from_slice(&body)
        .map_err(|error| ConnectError::new(Code::InvalidArgument, error))?;
    let progress = Progress {
        step_names: report.step_names,
        environment_url: report.environment_url,
        ..Progress::default()
    };
    let job = dispatch
        .engine
        .report(JobId(report.task_id), runner.id.0, &progress)
        .await?;
    if job.is_completed() {
        return Err(ConnectError::new(Code::AlreadyExists, "the task has ended"));
    }
    if !report.annotations.is_empty() {
        dispatch
            .logs
            .set_annotations(&job, &report.annotations)
            .await?;
    }
    if let Some((number, markdown)) = &report.summary {
        dispatch.logs.add_summary(&job, *number, markdown).await?;
    }
    Ok(Json(json!({})))
}
