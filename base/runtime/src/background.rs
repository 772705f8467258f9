//! Threads for work that nobody waits for, which the system gives less of its processors.

use std::cell::Cell;
use std::io;
use std::sync::Arc;

use tokio::runtime::{Builder, Handle};

use crate::{BoxFuture, Runtime, TaskHandle, Tasks};

thread_local! {
    static IS_BACKGROUND: Cell<bool> = const { Cell::new(false) };
}

/// Whether the caller runs on a thread of [`Runtime::in_background`]. It may then be long without a processor, and
/// should not take one of few turns for which others queue.
pub fn is_background() -> bool {
    IS_BACKGROUND.get()
}

/// Tasks of a tokio runtime of their own.
#[derive(Debug)]
struct BackgroundTasks {
    handle: Handle,
    /// Taken when it is dropped.
    threads: Option<tokio::runtime::Runtime>,
}

impl Runtime {
    /// The same clock and randomness, with new threads that make way for the others: where both want a processor,
    /// they get a tenth of it, and all of one that is free. Outside Linux they are threads like any other. They end
    /// with the last clone.
    ///
    /// What such a task starts through [`Runtime::real`] stays on these threads. So it should start nothing that
    /// others go on to wait for, such as a connection that they share.
    pub fn in_background(&self) -> io::Result<Self> {
        let make_way = make_way()?;
        let threads = Builder::new_multi_thread()
            .enable_all()
            .thread_name("background")
            .on_thread_start(move || {
                IS_BACKGROUND.set(true);
                make_way();
            })
            .build()?;
        let tasks = BackgroundTasks {
            handle: threads.handle().clone(),
            threads: Some(threads),
        };
        Ok(Self {
            tasks: Arc::new(tasks),
            ..self.clone()
        })
    }
}

/// What a new thread calls. In Linux each thread has a nice value of its own: see sched(7).
#[cfg(target_os = "linux")]
fn make_way() -> io::Result<impl Fn()> {
    use rustix::process::{getpriority_process, setpriority_process};

    /// Each step takes a fifth of what is left. The last ones would starve a repair on a machine that is always busy.
    const NICER: i32 = 10;

    let nice = getpriority_process(None)? + NICER;
    // Where that is forbidden, the work is done all the same.
    Ok(move || setpriority_process(None, nice).unwrap_or(()))
}

#[cfg(not(target_os = "linux"))]
fn make_way() -> io::Result<impl Fn()> {
    Ok(|| ())
}

impl Tasks for BackgroundTasks {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        TaskHandle::new(name, self.handle.spawn(task))
    }

    fn blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) -> TaskHandle {
        TaskHandle::new(name, self.handle.spawn_blocking(call))
    }
}

impl Drop for BackgroundTasks {
    /// Without waiting: one of its own threads may be the last to let go of it.
    fn drop(&mut self) {
        if let Some(threads) = self.threads.take() {
            threads.shutdown_background();
        }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use tokio::sync::oneshot;

    use crate::{Runtime, TaskFailed, is_background, run_blocking};

    fn standing() -> (bool, i32) {
        (
            is_background(),
            rustix::process::getpriority_process(None).unwrap(),
        )
    }

    #[tokio::test]
    async fn its_tasks_and_what_they_start_make_way_and_no_others() {
        let (runtime, (_, nice)) = (Runtime::real(), standing());
        let background = runtime.in_background().unwrap();
        let (tell, told) = oneshot::channel();
        let tasks = runtime.tasks.clone();
        let task = async move {
            let started = run_blocking(&*tasks, "started", standing).await.unwrap();
            tell.send([standing(), started]).unwrap();
        };
        background.tasks.spawn("task", Box::pin(task));
        assert_eq!(told.await.unwrap(), [(true, (nice + 10).min(19)); 2]);
        let other = run_blocking(&*runtime.tasks, "other", standing)
            .await
            .unwrap();
        assert_eq!([standing(), other], [(false, nice); 2]);
    }

    #[tokio::test]
    async fn its_threads_end_when_one_of_them_drops_the_last_clone() {
        let background = Runtime::real().in_background().unwrap();
        let name = "endless";
        let endless = background
            .tasks
            .spawn(name, Box::pin(std::future::pending()));
        let (give, given) = oneshot::channel::<Runtime>();
        let last = async move { drop(given.await) };
        background.tasks.spawn("last", Box::pin(last));
        give.send(background).unwrap();
        assert_eq!(endless.join().await, Err(TaskFailed::Aborted { name }));
    }
}
