use std::time::Duration;

use ci_dispatch::limits::{BODY_BYTES, ROWS_PER_CALL};
use ci_engine::{Conclusion, Step};
use ci_protocol::extension::{Annotation, REPORT_PATH, Report};
use ci_protocol::runner::{
    LogRow, StepState, Task, TaskResult, TaskState, UpdateLogRequest, UpdateLogResponse,
    UpdateTaskRequest, UpdateTaskResponse, timestamp,
};
use runtime::Timestamp;

use crate::ci_dispatch::{Client, Fixture, workflow};

impl Client {
    async fn log(
        &self,
        task: &Task,
        index: i64,
        texts: &[&str],
        no_more: bool,
    ) -> Result<i64, String> {
        let rows = texts
            .iter()
            .map(|text| LogRow {
                time: None,
                content: (*text).to_owned(),
            })
            .collect();
        let request = UpdateLogRequest {
            task_id: task.id,
            index,
            rows,
            no_more,
        };
        Ok(self
            .call::<UpdateLogResponse>("UpdateLog", &request)
            .await?
            .ack_index)
    }

    async fn report(&self, report: &Report) -> u16 {
        self.post(REPORT_PATH)
            .json(&serde_json::to_value(report).unwrap())
            .send(self.address)
            .await
            .status
    }
}

#[tokio::test]
async fn a_runner_reports_on_its_own_tasks() {
    let f = Fixture::start(|_| {}).await;
    let (runner, other) = (f.runner("linux").await, f.runner("linux").await);
    let run = f.h.run(&workflow("linux", 1)).await;
    // The first response never reaches its runner.
    other.poll().await.unwrap();
    f.h.forge.run_jobs().await;
    f.h.clock.advance(Duration::from_secs(61));
    f.h.forge.run_jobs().await;
    let task = runner.fetch().await;
    let report = Report {
        task_id: task.id,
        annotations: vec![Annotation::default()],
        summary: Some((0, "# Done".to_owned())),
        ..Report::default()
    };
    assert_eq!(
        other.update(&task, TaskResult::Failure).await.unwrap_err(),
        "404 not_found"
    );
    assert_eq!(
        other.log(&task, 0, &["forged"], true).await.unwrap_err(),
        "404 not_found"
    );
    assert_eq!(
        [other.report(&report).await, runner.report(&report).await],
        [404, 200]
    );
    assert_eq!(
        runner.log(&task, -1, &["a"], false).await.unwrap_err(),
        "400 invalid_argument"
    );
    // Rows alone keep a job alive.
    for index in 0..3 {
        f.h.forge.run_jobs().await;
        f.h.clock.advance(Duration::from_secs(100));
        assert_eq!(
            runner.log(&task, index, &["a"], index == 2).await,
            Ok(index + 1)
        );
    }
    assert_eq!(
        runner.log(&task, 3, &["late"], false).await.unwrap_err(),
        "409 already_exists"
    );
    runner.update(&task, TaskResult::Success).await.unwrap();
    let job = f.h.job(&run, "test").await;
    assert_eq!(job.conclusion, Some(Conclusion::Success));
    assert_eq!(
        f.logs.summaries(&[job.id]).await.unwrap(),
        [(job.id, "# Done".to_owned())]
    );
    assert_eq!(f.logs.annotations(run.id).await.unwrap().len(), 1);
    assert_eq!(runner.report(&report).await, 409);
}

#[tokio::test]
async fn steps_outputs_and_the_result_are_stored() {
    let f = Fixture::start(|_| {}).await;
    let run = f.h.run(&workflow("linux", 1)).await;
    let runner = f.runner("linux").await;
    let task = runner.poll().await.unwrap();
    let report = Report {
        task_id: task.id,
        step_names: vec![(0, "Build".to_owned())],
        ..Report::default()
    };
    assert_eq!(runner.report(&report).await, 200);
    let result = TaskResult::Success.into();
    let step = StepState {
        id: 0,
        result,
        started_at: Some(timestamp(5)),
        stopped_at: None,
        log_index: 1,
        log_length: 2,
    };
    let steps = [-1, 9, 0].map(|id| StepState { id, ..step.clone() }).into();
    let state = Some(TaskState {
        id: task.id,
        result,
        steps,
        ..TaskState::default()
    });
    let request = UpdateTaskRequest {
        state,
        outputs: [("size".to_owned(), "3".to_owned())].into(),
    };
    for _ in 0..2 {
        let response: UpdateTaskResponse = runner.call("UpdateTask", &request).await.unwrap();
        assert_eq!(
            (response.state.unwrap().result, response.sent_outputs),
            (result, vec!["size".to_owned()])
        );
    }
    let (job, conclusion) = (f.h.job(&run, "test").await, Some(Conclusion::Success));
    let step = Step {
        name: "Build".to_owned(),
        conclusion,
        started: Some(Timestamp(5)),
        completed: None,
        log_index: 1,
        log_length: 2,
    };
    assert_eq!(
        (job.conclusion, &job.outputs.0, &job.steps.0),
        (conclusion, &request.outputs, &vec![step])
    );
}

#[tokio::test]
async fn a_runner_must_stop_after_a_cancellation_or_too_much_output() {
    let f = Fixture::start(|config| config.max_log_bytes = 1000).await;
    let runner = f.runner("linux").await;
    for (force, message) in [(false, "Stopped."), (true, "Forced.")] {
        let run = f.h.run(&workflow("linux", 1)).await;
        let task = runner.poll().await.unwrap();
        assert_eq!(
            runner.update(&task, TaskResult::Unspecified).await,
            Ok(TaskResult::Unspecified)
        );
        f.h.engine.cancel_run(&run, message, force).await.unwrap();
        f.h.forge.run_jobs().await;
        assert_eq!(
            runner.update(&task, TaskResult::Unspecified).await,
            Ok(TaskResult::Cancelled)
        );
        assert_eq!(runner.log(&task, 0, &["last words"], true).await, Ok(1));
        runner.update(&task, TaskResult::Failure).await.unwrap();
        assert_eq!(
            f.h.job(&run, "test").await.conclusion,
            Some(Conclusion::Cancelled)
        );
    }

    let run = f.h.run(&workflow("linux", 1)).await;
    let (task, huge) = (runner.poll().await.unwrap(), "x".repeat(BODY_BYTES));
    assert_eq!(runner.log(&task, 0, &["a", &huge, "b"], true).await, Ok(1));
    assert_eq!(runner.log(&task, 1, &[&huge, "b"], true).await, Ok(2));
    // The task's id and the index are two of the fields that count.
    assert_eq!(
        runner
            .log(&task, 2, &vec!["b"; ROWS_PER_CALL + 5], true)
            .await,
        Ok(ROWS_PER_CALL as i64)
    );
    assert_eq!(
        runner.update(&task, TaskResult::Unspecified).await,
        Ok(TaskResult::Cancelled)
    );
    assert_eq!(
        runner.log(&task, ROWS_PER_CALL as i64, &["c"], true).await,
        Ok(ROWS_PER_CALL as i64 + 1)
    );
    runner.update(&task, TaskResult::Cancelled).await.unwrap();
    let job = f.h.job(&run, "test").await;
    assert_eq!(
        (job.conclusion, &*job.message),
        (
            Some(Conclusion::Failure),
            "The job's log exceeded its limit of 1000 bytes."
        )
    );
    let rows = f.logs.read(&job, 0, usize::MAX).await.unwrap().rows;
    assert_eq!(rows[1].text, "A line of more than 8 MiB was left out.");
    assert!(rows.last().unwrap().text.ends_with(&job.message));
}
