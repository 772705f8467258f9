//! A runtime whose tasks and blocking calls belong to the work that starts them.

use std::sync::{Arc, OnceLock};

use runtime::{BoxFuture, Runtime, TaskHandle, Tasks};

use super::{Scheduler, Work};

#[derive(Clone, Debug)]
struct MeteredTasks {
    normal: Runtime,
    /// The threads of low priority, once they are needed.
    background: Arc<OnceLock<Runtime>>,
}

impl Scheduler {
    /// Returns a runtime that measures and paces the tasks and blocking calls of each [`Work`].
    pub fn wrap(&self, runtime: Runtime) -> Runtime {
        if self.0.probe.is_none() {
            return runtime;
        }
        let tasks = Arc::new(MeteredTasks {
            normal: runtime.clone(),
            background: Arc::default(),
        });
        Runtime { tasks, ..runtime }
    }
}

impl MeteredTasks {
    fn start(&self, work: Work, name: &'static str, call: Box<dyn FnOnce() + Send>) -> TaskHandle {
        let threads = match work.has_low_priority() {
            true => self.background.get_or_init(|| {
                self.normal
                    .in_background()
                    .unwrap_or_else(|_| self.normal.clone())
            }),
            false => &self.normal,
        };
        threads
            .tasks
            .blocking(name, Box::new(move || work.call(call)))
    }
}

impl Tasks for MeteredTasks {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        match Work::current() {
            Some(work) => self.normal.tasks.spawn(name, Box::pin(work.run(task))),
            None => self.normal.tasks.spawn(name, task),
        }
    }

    fn blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) -> TaskHandle {
        let Some(work) = Work::current() else {
            return self.normal.tasks.blocking(name, call);
        };
        if !work.must_wait() {
            return self.start(work, name, call);
        }
        let tasks = self.clone();
        let paced = async move {
            work.pace().await;
            // The caller notices a failure by the missing result.
            let _ended = tasks.start(work, name, call).join().await;
        };
        self.normal.tasks.spawn(name, Box::pin(paced))
    }

    fn in_place(&self, call: &mut dyn FnMut()) -> bool {
        !Work::current().is_some_and(|it| it.must_wait() || it.has_low_priority())
            && self.normal.tasks.in_place(call)
    }

    fn briefly(&self, call: &mut dyn FnMut()) -> bool {
        self.normal.tasks.briefly(call)
    }
}
