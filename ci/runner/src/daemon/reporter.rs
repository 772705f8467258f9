//! Runs one task and sends its log and state to the server.

use std::collections::VecDeque;
use std::time::Duration;

use ci_protocol::extension::{Annotation, MAX_ANNOTATIONS, Report};
use ci_protocol::runner::{
    LogRow, StepState, Task, TaskResult, TaskState, Timestamp, UpdateLogRequest, UpdateLogResponse,
    UpdateTaskRequest, UpdateTaskResponse, timestamp,
};
use runtime::Runtime;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::client::Client;
use super::{Error, RETRY_PAUSE};
use crate::job::{self, Event, Outcome, Setup};

/// The time between reports. Each also asks whether the job must stop.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The text of one call's rows, at which they are sent without waiting.
const BATCH_BYTES: usize = 256 << 10;

/// The bytes that a row counts besides its text.
const ROW_BYTES: usize = 64;

/// The unsent text at which the job's output is held up.
const BUFFER_BYTES: usize = 16 << 20;

/// How long the first and the last report are retried.
const PERSISTENCE: Duration = Duration::from_secs(15 * 60);

struct Reporter {
    client: Client,
    runtime: Runtime,
    state: TaskState,
    /// The rows that the server has not acknowledged, of which the first has the index `acknowledged`.
    rows: VecDeque<LogRow>,
    acknowledged: i64,
    unsent_bytes: usize,
    /// The step whose range of the log grows.
    logging_step: Option<i64>,
    annotations: Vec<Annotation>,
    summaries: u32,
    /// The unsent reports, of which the last is still filled.
    reports: VecDeque<Report>,
}

/// Runs a task to its end. `cancel` cancels the job, as the server can.
pub(super) async fn run(client: Client, task: Task, setup: Setup, cancel: CancellationToken) {
    let id = task.id;
    let mut reporter = Reporter {
        client,
        runtime: Runtime::real(),
        state: TaskState {
            id,
            ..TaskState::default()
        },
        rows: VecDeque::new(),
        acknowledged: 0,
        unsent_bytes: 0,
        logging_step: None,
        annotations: Vec::new(),
        summaries: 0,
        reports: VecDeque::new(),
    };
    tracing::info!(job = id, "starting a job");
    match Box::pin(reporter.run(task, setup, cancel)).await {
        Ok(result) => tracing::info!(job = id, ?result, "finished a job"),
        Err(error) => tracing::warn!(job = id, %error, "abandoned a job"),
    }
}

impl Reporter {
    fn now(&self) -> Option<Timestamp> {
        Some(timestamp(self.runtime.clock.now().millis()))
    }

    async fn run(
        &mut self,
        task: Task,
        setup: Setup,
        cancel: CancellationToken,
    ) -> Result<TaskResult, Error> {
        // The server gives a task without a report to another runner, so no step may run before one.
        self.state.started_at = self.now();
        let outcome = match self.persist(None, &cancel).await? {
            true => Outcome::of(TaskResult::Cancelled),
            false => self.watch(task, setup, &cancel).await?,
        };
        if outcome.environment_url.is_some() {
            self.report()
                .environment_url
                .clone_from(&outcome.environment_url);
        }
        (self.state.result, self.state.stopped_at) = (outcome.result.into(), self.now());
        self.persist(Some(&outcome), &cancel).await?;
        Ok(outcome.result)
    }

    /// Runs the job and reports its progress. An error drops the job, which stops it at once.
    async fn watch(
        &mut self,
        task: Task,
        setup: Setup,
        cancel: &CancellationToken,
    ) -> Result<Outcome, Error> {
        let (sender, mut events) = mpsc::channel(1024);
        let job =
            AbortOnDropHandle::new(tokio::spawn(job::run(task, setup, sender, cancel.clone())));
        let (mut next_report, mut is_failing) = (Instant::now() + REPORT_INTERVAL / 4, false);
        loop {
            if Instant::now() >= next_report || (self.unsent_bytes >= BATCH_BYTES && !is_failing) {
                is_failing = match self.send(None).await {
                    Ok(must_stop) => {
                        must_stop.then(|| cancel.cancel());
                        false
                    }
                    Err(Error::Unavailable(_))
                        if !cancel.is_cancelled() || self.unsent_bytes < BUFFER_BYTES =>
                    {
                        true
                    }
                    Err(error) => return Err(error),
                };
                next_report = Instant::now() + REPORT_INTERVAL;
            }
            tokio::select! {
                event = events.recv(), if self.unsent_bytes < BUFFER_BYTES => match event {
                    Some(event) => self.record(event),
                    None => break,
                },
                () = sleep_until(next_report) => {}
            }
        }
        Ok(job.await.unwrap_or_else(|error| {
            self.record(Event::Log(format!("##[error]The runner failed: {error}")));
            Outcome::of(TaskResult::Failure)
        }))
    }

    fn report(&mut self) -> &mut Report {
        if self
            .reports
            .back()
            .is_none_or(|report| report.summary.is_some())
        {
            self.reports.push_back(Report {
                task_id: self.state.id,
                ..Report::default()
            });
        }
        let last = self.reports.len() - 1;
        &mut self.reports[last]
    }

    fn step(&mut self, id: i64) -> Option<&mut StepState> {
        self.state.steps.iter_mut().rfind(|step| step.id == id)
    }

    fn record(&mut self, event: Event) {
        let time = self.now();
        match event {
            Event::Log(content) => {
                self.unsent_bytes += content.len() + ROW_BYTES;
                self.rows.push_back(LogRow { time, content });
                if let Some(step) = self.logging_step.and_then(|id| self.step(id)) {
                    step.log_length += 1;
                }
            }
            Event::StepStarted(index, name) => {
                let (id, log_index) = (index as i64, self.acknowledged + self.rows.len() as i64);
                self.state.steps.push(StepState {
                    id,
                    started_at: time,
                    log_index,
                    ..StepState::default()
                });
                self.logging_step = Some(id);
                self.report().step_names.push((index, name));
            }
            Event::StepFinished(index, result) => {
                self.logging_step.take_if(|id| *id == index as i64);
                if let Some(step) = self.step(index as i64) {
                    (step.result, step.stopped_at) = (result.into(), time);
                }
            }
            Event::Annotation(annotation) if self.annotations.len() < MAX_ANNOTATIONS => {
                self.annotations.push(annotation);
                self.report().annotations = self.annotations.clone();
            }
            Event::Annotation(_) => {}
            Event::Summary(markdown) => {
                self.report().summary = Some((self.summaries, markdown));
                self.summaries += 1;
            }
        }
    }

    /// Like [`Self::send`], retried while the server is unavailable, unless the runner shuts down.
    async fn persist(
        &mut self,
        outcome: Option<&Outcome>,
        cancel: &CancellationToken,
    ) -> Result<bool, Error> {
        let start = Instant::now();
        loop {
            let patience = if cancel.is_cancelled() {
                10 * RETRY_PAUSE
            } else {
                PERSISTENCE
            };
            match self.send(outcome).await {
                Err(Error::Unavailable(_)) if start.elapsed() < patience => {
                    sleep(RETRY_PAUSE).await
                }
                result => return result,
            }
        }
    }

    /// Sends everything that is unsent, and returns whether the server requires the job to stop.
    async fn send(&mut self, outcome: Option<&Outcome>) -> Result<bool, Error> {
        self.send_rows(outcome.is_some()).await?;
        while let Some(report) = self.reports.front() {
            match self.client.report(report).await {
                Err(Error::Refused(problem)) => {
                    tracing::warn!(job = self.state.id, problem, "a report was refused")
                }
                result => result?,
            }
            self.reports.pop_front();
        }
        let request = UpdateTaskRequest {
            state: Some(self.state.clone()),
            outputs: outcome
                .map(|outcome| outcome.outputs.clone())
                .unwrap_or_default(),
        };
        let response: UpdateTaskResponse = self.client.call("UpdateTask", &request).await?;
        Ok(response
            .state
            .is_some_and(|state| state.result != i32::from(TaskResult::Unspecified)))
    }

    async fn send_rows(&mut self, is_final: bool) -> Result<(), Error> {
        while is_final || !self.rows.is_empty() {
            let mut bytes = 0;
            let fits = |row: &&LogRow| {
                let before = bytes;
                bytes += row.content.len() + ROW_BYTES;
                before < 2 * BATCH_BYTES
            };
            let rows = Vec::from_iter(self.rows.iter().take_while(fits).cloned());
            let (count, no_more) = (rows.len(), is_final && rows.len() == self.rows.len());
            let request = UpdateLogRequest {
                task_id: self.state.id,
                index: self.acknowledged,
                rows,
                no_more,
            };
            let stored = match self
                .client
                .call::<UpdateLogResponse>("UpdateLog", &request)
                .await
            {
                Ok(response) => {
                    usize::try_from(response.ack_index - self.acknowledged).unwrap_or(0)
                }
                // The log is full or closed. The next state tells whether the job goes on.
                Err(Error::Refused(_)) => count,
                Err(error) => return Err(error),
            };
            if stored == 0 && count > 0 {
                return Err(Error::Unavailable(
                    "the server stored no row of the log".to_owned(),
                ));
            }
            for row in self.rows.drain(..stored.min(count)) {
                self.unsent_bytes -= row.content.len() + ROW_BYTES;
                self.acknowledged += 1;
            }
            if no_more && self.rows.is_empty() {
                break;
            }
        }
        Ok(())
    }
}

impl Outcome {
    fn of(result: TaskResult) -> Self {
        Self {
            result,
            outputs: Default::default(),
            environment_url: None,
        }
    }
}
