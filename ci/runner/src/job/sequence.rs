//! The steps of a job or of a composite action, in order and in the background.

use std::pin::pin;
use std::rc::Rc;

use ci_protocol::runner::TaskResult;
use ci_workflow::{Condition, Step, StepBody, Uses};
use futures_util::StreamExt;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::lifecycle::Job;
use super::lock;
use super::step::{self, Finished, Scope, Stage, StepRun, result_name};

/// The most background steps that run at once. Others wait for their turn.
const MAX_RUNNING: usize = 10;

/// The most background steps that run or wait. A further one holds up the steps after it.
const MAX_STARTED: usize = 32;

/// Returns steps with those of `parallel` in place of their groups. Their indexes number them.
pub(super) fn flatten(steps: &[Step]) -> Vec<&Step> {
    let parts = steps.iter().flat_map(|step| match &step.body {
        StepBody::Parallel(steps) => flatten(steps),
        _ => vec![step],
    });
    parts.collect()
}

/// Returns the [`Scope::key`] of a step.
pub(super) fn key(parent: &str, number: usize) -> String {
    format!("{parent}/{number}")
}

/// Runs the pre steps of those actions among `steps` that have one.
pub(super) async fn run_pre(job: &Job, steps: &[Step], scope: &mut Scope) {
    let steps = flatten(steps);
    for number in 0..steps.len() {
        let condition = lock(&job.pre_steps).get(&key(&scope.key, number)).cloned();
        if let Some(condition) = condition {
            let run = enter(job, &steps, number, scope, Stage::Pre, condition.as_ref());
            scope.record(run.finish().await);
        }
    }
}

/// Runs steps, and waits for those that are still in the background.
pub(super) async fn run_main(job: &Job, steps: &[Step], scope: &mut Scope) {
    let (all, log) = (flatten(steps), scope.log.clone());
    let mut numbers = 0..all.len();
    let mut next = |scope: &Scope| {
        let number = numbers.next().unwrap_or_default();
        enter(
            job,
            &all,
            number,
            scope,
            Stage::Main,
            Some(&all[number].condition),
        )
    };
    let mut background = Background::new();
    for (index, step) in steps.iter().enumerate() {
        let reported = (scope.depth == 0).then_some(index);
        let announce = |name: &str| reported.inspect(|&index| log.step_started(index, name));
        let result = if let StepBody::Parallel(steps) = &step.body {
            announce(&step::name(step, &scope.contexts));
            let first = background.steps.len();
            for _ in flatten(steps) {
                background.start(next(scope), None).await;
            }
            background.join(scope, |index, _| index >= first).await
        } else {
            let run = next(scope);
            announce(&run.name);
            match &step.body {
                StepBody::Wait(ids) if ids.is_empty() => {
                    background.join(scope, |_, step| !step.is_joined).await
                }
                StepBody::Wait(ids) => {
                    background
                        .join(scope, |_, step| ids.iter().any(|id| step.has_id(id)))
                        .await
                }
                StepBody::Cancel(id) => {
                    let cancelled = background.steps.iter().filter(|step| step.has_id(id));
                    cancelled.for_each(|step| step.abort.cancel());
                    background.join(scope, |_, step| step.has_id(id)).await;
                    TaskResult::Success
                }
                _ if step.is_background => {
                    background.start(run, reported).await;
                    continue;
                }
                _ => {
                    let finished = background.beside(run.finish()).await;
                    let conclusion = finished.conclusion;
                    scope.record(finished);
                    conclusion
                }
            }
        };
        if let Some(index) = reported {
            log.step_finished(index, result);
        }
    }
    background.join(scope, |_, step| !step.is_joined).await;
}

/// Prepares the step with this number among `steps`.
fn enter<'a>(
    job: &'a Job,
    steps: &[&'a Step],
    number: usize,
    scope: &Scope,
    stage: Stage,
    condition: Option<&Condition>,
) -> StepRun<'a> {
    let mut scope = scope.clone();
    scope.key = key(&scope.key, number);
    if scope.depth == 0 {
        let name = action_name(steps[number]);
        let name = match steps[..number]
            .iter()
            .filter(|step| action_name(step) == name)
            .count()
        {
            0 => name,
            earlier => format!("{name}_{}", earlier + 1),
        };
        scope.set("github", "action", name);
    }
    StepRun::new(job, steps[number], scope, stage, condition)
}

/// Returns `github.action` of a step, without the number that tells equal ones apart.
fn action_name(step: &Step) -> String {
    let name = match (&step.id, &step.body) {
        (Some(id), _) => return id.clone(),
        (_, StepBody::Run { .. }) => "run".into(),
        (_, StepBody::Action { uses, .. }) => match uses {
            Uses::Local(_) => "self".into(),
            Uses::Repository { owner, name, .. } => format!("{owner}_{name}"),
            Uses::Docker(image) => image.clone(),
        },
        _ => String::new(),
    };
    format!(
        "__{}",
        name.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_")
    )
}

struct BackgroundStep {
    id: Option<String>,
    name: String,
    abort: CancellationToken,
    conclusion: Option<TaskResult>,
    /// Its result, which later steps see only after one has waited for it.
    finished: Option<Finished>,
    is_joined: bool,
}

impl BackgroundStep {
    fn has_id(&self, id: &str) -> bool {
        self.id
            .as_ref()
            .is_some_and(|own| own.eq_ignore_ascii_case(id))
    }
}

/// The background steps of a sequence. They advance while it awaits one of these methods.
struct Background<'a> {
    steps: Vec<BackgroundStep>,
    running: FuturesUnordered<LocalBoxFuture<'a, (usize, Finished)>>,
    slots: Rc<Semaphore>,
}

impl<'a> Background<'a> {
    fn new() -> Self {
        Self {
            steps: Vec::new(),
            running: FuturesUnordered::new(),
            slots: Rc::new(Semaphore::new(MAX_RUNNING)),
        }
    }

    /// Starts a step, whose end is reported if it has an index in the job.
    async fn start(&mut self, mut run: StepRun<'a>, reported: Option<usize>) {
        while self.running.len() >= MAX_STARTED
            && let Some(ended) = self.running.next().await
        {
            self.keep(ended);
        }
        let (index, slots) = (self.steps.len(), self.slots.clone());
        if reported.is_some() && !run.is_skipped() {
            run.scope
                .log
                .line("Running in the background. Its output follows in later steps.");
        }
        run.scope.log = run
            .scope
            .log
            .beside(run.step.id.as_ref().unwrap_or(&run.name));
        let (log, abort) = (run.scope.log.clone(), run.scope.abort.clone());
        self.steps.push(BackgroundStep {
            id: run.step.id.clone(),
            name: run.name.clone(),
            abort: abort.clone(),
            conclusion: None,
            finished: None,
            is_joined: false,
        });
        self.running.push(Box::pin(async move {
            let _slot = abort.run_until_cancelled(slots.acquire()).await;
            let finished = run.finish().await;
            if let Some(index) = reported {
                log.step_finished(index, finished.conclusion);
            }
            (index, finished)
        }));
    }

    fn keep(&mut self, (index, finished): (usize, Finished)) {
        self.steps[index].conclusion = Some(finished.conclusion);
        self.steps[index].finished = Some(finished);
    }

    /// Awaits a step in the foreground.
    async fn beside(&mut self, foreground: impl Future<Output = Finished>) -> Finished {
        let mut foreground = pin!(foreground);
        loop {
            tokio::select! {
                finished = &mut foreground => return finished,
                Some(ended) = self.running.next() => self.keep(ended),
            }
        }
    }

    /// Waits for the chosen steps, records their results, and returns the worst.
    async fn join(
        &mut self,
        scope: &mut Scope,
        is_chosen: impl Fn(usize, &BackgroundStep) -> bool,
    ) -> TaskResult {
        let mut results = Vec::new();
        for index in 0..self.steps.len() {
            if !is_chosen(index, &self.steps[index]) {
                continue;
            }
            while self.steps[index].conclusion.is_none()
                && let Some(ended) = self.running.next().await
            {
                self.keep(ended);
            }
            let step = &mut self.steps[index];
            step.is_joined = true;
            results.extend(step.conclusion);
            if let Some(finished) = step.finished.take() {
                scope.log.line(&format!(
                    "{}: {}",
                    step.name,
                    result_name(finished.conclusion)
                ));
                scope.record(finished);
            }
        }
        let is_all_skipped =
            !results.is_empty() && results.iter().all(|result| *result == TaskResult::Skipped);
        let worst = [TaskResult::Failure, TaskResult::Cancelled]
            .into_iter()
            .find(|result| results.contains(result));
        worst.unwrap_or(if is_all_skipped {
            TaskResult::Skipped
        } else {
            TaskResult::Success
        })
    }
}
