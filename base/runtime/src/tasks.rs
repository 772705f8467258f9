//! Tasks: concurrent futures and calls that block.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};

use tokio::task::{AbortHandle, JoinHandle};

use crate::{AnyValue, BoxFuture};

/// Where work runs.
pub trait Tasks: Send + Sync + fmt::Debug {
    /// Runs `task` concurrently with everything else. `name` is for logs and tests.
    ///
    /// Dropping the handle leaves the task running.
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle;

    /// Runs `call`, which may block on files or processors, away from the asynchronous tasks.
    ///
    /// The call must be finite and must not wait for another task: the simulated runtime runs it
    /// on the only thread there is. It cannot be aborted once it has begun.
    fn blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) -> TaskHandle;

    /// Runs `call`, which may block, on the thread of the task that asks, if another thread takes over
    /// whatever else that one has to do. Says whether it did.
    fn in_place(&self, _call: &mut dyn FnMut()) -> bool {
        false
    }

    /// The same for a call that is usually over within a millisecond: what this thread has begun waits for it. All
    /// else goes on, and so do sockets and timers.
    fn briefly(&self, call: &mut dyn FnMut()) -> bool {
        self.in_place(call)
    }
}

/// A task that was started; keeps nothing alive.
#[derive(Debug)]
pub struct TaskHandle {
    name: &'static str,
    abort: AbortHandle,
    join: Mutex<Option<JoinHandle<()>>>,
}

/// A task ended without running to its end.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TaskFailed {
    /// It was aborted, or the runtime is shutting down.
    #[error("task {name} was aborted")]
    Aborted {
        /// The name that it was started with.
        name: &'static str,
    },
    /// It panicked; the panic message went to the panic hook.
    #[error("task {name} panicked")]
    Panicked {
        /// The name that it was started with.
        name: &'static str,
    },
}

impl TaskHandle {
    pub(crate) fn new(name: &'static str, join: JoinHandle<()>) -> Self {
        Self {
            name,
            abort: join.abort_handle(),
            join: Mutex::new(Some(join)),
        }
    }

    /// The name that the task was started with.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Asks the task to end at its next wait. Does nothing to a task that has ended.
    pub fn abort(&self) {
        self.abort.abort();
    }

    /// Whether the task has ended, in whatever way.
    pub fn is_finished(&self) -> bool {
        self.abort.is_finished()
    }

    /// Waits for the end of the task. A second call returns at once.
    pub async fn join(&self) -> Result<(), TaskFailed> {
        let join = self
            .join
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let Some(join) = join else { return Ok(()) };
        join.await.map_err(|error| {
            if error.is_panic() {
                TaskFailed::Panicked { name: self.name }
            } else {
                TaskFailed::Aborted { name: self.name }
            }
        })
    }
}

/// Like [`run_blocking`], but on this thread where another can take over its tasks, which saves waking
/// a thread and being woken: most of what a call of some microseconds costs.
///
/// Only for tasks that do one thing at a time: whatever else the same task waits for, be it a time
/// limit, stands still meanwhile.
pub async fn run_in_place<T: Send + 'static>(
    tasks: &dyn Tasks,
    name: &'static str,
    call: impl FnOnce() -> T + Send + 'static,
) -> Result<T, TaskFailed> {
    run_on(|call| tasks.in_place(call), tasks, name, call).await
}

/// Like [`run_in_place`] for a call that waits for the disk, but usually for less than a millisecond. The task that asks, and
/// whom the call wakes, go on at once on this thread, with all that its processor has at hand.
pub async fn run_briefly<T: Send + 'static>(
    tasks: &dyn Tasks,
    name: &'static str,
    call: impl FnOnce() -> T + Send + 'static,
) -> Result<T, TaskFailed> {
    run_on(|call| tasks.briefly(call), tasks, name, call).await
}

async fn run_on<T: Send + 'static>(
    place: impl FnOnce(&mut dyn FnMut()) -> bool,
    tasks: &dyn Tasks,
    name: &'static str,
    call: impl FnOnce() -> T + Send + 'static,
) -> Result<T, TaskFailed> {
    let mut call = Some(call);
    let mut result = None;
    let ran = place(&mut || {
        result = call.take().map(|call| catch_unwind(AssertUnwindSafe(call)));
    });
    match (result, call) {
        (Some(returned), _) if ran => returned.map_err(|_| TaskFailed::Panicked { name }),
        (_, Some(call)) => run_blocking(tasks, name, call).await,
        _ => Err(TaskFailed::Aborted { name }),
    }
}

/// Runs `call` through [`Tasks::blocking`] and returns what it returns.
///
/// If the returned future is dropped the call still runs to its end.
pub async fn run_blocking<T: Send + 'static>(
    tasks: &dyn Tasks,
    name: &'static str,
    call: impl FnOnce() -> T + Send + 'static,
) -> Result<T, TaskFailed> {
    let call = Box::new(move || AnyValue::new(call()));
    AnyValue::restore(run_boxed(tasks, name, call).await)
}

fn run_boxed<'a>(
    tasks: &'a dyn Tasks,
    name: &'static str,
    call: Box<dyn FnOnce() -> AnyValue + Send>,
) -> BoxFuture<'a, Result<AnyValue, TaskFailed>> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let handle = tasks.blocking(
        name,
        Box::new(move || {
            // The receiver may be gone: then nobody wants the result.
            let _ = sender.send(call());
        }),
    );
    Box::pin(async move {
        match receiver.await {
            Ok(value) => Ok(value),
            Err(_) => handle.join().await.and(Err(TaskFailed::Aborted { name })),
        }
    })
}
