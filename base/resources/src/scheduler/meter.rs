//! Measures each poll and blocking call of a [`Work`], and makes it the current one of its thread meanwhile.

use std::cell::RefCell;
use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use runtime::BoxFuture;

use super::Work;
use super::work::Place;

/// The totals of one thread.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reading {
    /// Its CPU time.
    pub cpu: Duration,
    /// The bytes that it has allocated, less those that it has freed.
    pub bytes: i64,
}

/// Reads the totals of the calling thread. The program supplies it, because it owns the allocator.
pub type Probe = fn() -> Reading;

thread_local! {
    static CURRENT: RefCell<Option<Work>> = const { RefCell::new(None) };
}

/// A poll or a blocking call, which is charged on drop.
struct Step<'a> {
    work: &'a Work,
    outer: Option<Work>,
    start: Option<(Probe, Reading, Option<Arc<Place>>)>,
}

impl<'a> Step<'a> {
    fn start(work: &'a Work) -> Self {
        let probe = work.scheduler().0.probe;
        Self {
            work,
            outer: CURRENT.replace(Some(work.clone())),
            start: probe.map(|probe| (probe, probe(), work.start_step())),
        }
    }
}

impl Drop for Step<'_> {
    fn drop(&mut self) {
        CURRENT.set(self.outer.take());
        if let Some((probe, start, marked)) = self.start.take() {
            let end = probe();
            let used = Reading {
                cpu: end.cpu.saturating_sub(start.cpu),
                bytes: end.bytes.wrapping_sub(start.bytes),
            };
            self.work.end_step(marked, used);
        }
    }
}

impl Work {
    /// Returns the work that is running on this thread.
    pub fn current() -> Option<Self> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Runs a future as a part of this work.
    pub fn run<T>(self, mut future: BoxFuture<'_, T>) -> impl Future<Output = T> + Send {
        poll_fn(move |context| self.call(|| future.as_mut().poll(context)))
    }

    pub(super) fn call<T>(&self, call: impl FnOnce() -> T) -> T {
        let _step = Step::start(self);
        call()
    }
}

/// Makes a call that will run on another thread a part of the current work.
pub fn metered<T>(call: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let work = Work::current();
    move || {
        let _step = work.as_ref().map(Step::start);
        call()
    }
}
