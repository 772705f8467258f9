use std::future::{Future, pending};
use std::sync::Arc;
use std::time::Duration;

use hyper::rt::Executor;
use runtime::{Clock, Runtime};
use tokio::sync::watch;

use crate::limits::{ABANDONED_REQUESTS, STALL_WINDOW};
use crate::server::stall;
use crate::server::stall::Progress;
use frontend_core::metrics::Metrics;

/// Runs the streams of one HTTP/2 connection, each in its own task, and counts them. Clones share
/// the counts.
#[derive(Clone, Debug)]
pub(super) struct Streams {
    runtime: Runtime,
    metrics: Metrics,
    counts: watch::Sender<Counts>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    open: usize,
    /// Completed.
    answered: u64,
    /// Reset before completion.
    abandoned: u64,
}

/// An open stream, counted until drop.
struct Open {
    counts: watch::Sender<Counts>,
    progress: Arc<Progress>,
}

impl Streams {
    pub(super) fn new(runtime: Runtime, metrics: Metrics) -> Self {
        Self {
            runtime,
            metrics,
            counts: watch::Sender::default(),
        }
    }

    /// Completes once no stream has been open for the timeout.
    pub(super) async fn idle(&self, timeout: Duration) {
        let mut changes = self.counts.subscribe();
        loop {
            let is_busy = changes.borrow_and_update().open > 0;
            let over = async {
                match is_busy {
                    true => pending().await,
                    false => self.runtime.clock.sleep(timeout).await,
                }
            };
            tokio::select! {
                () = over => return,
                // Cannot fail: `self` holds the sender.
                _changed = changes.changed() => {}
            }
        }
    }

    /// Completes when the client resets far more streams than it completes, which is cheap for it
    /// and expensive for the server (CVE-2023-44487).
    pub(super) async fn flooded(&self) {
        let mut changes = self.counts.subscribe();
        let flooded = |counts: &Counts| counts.abandoned > counts.answered + ABANDONED_REQUESTS;
        // Cannot fail: `self` holds the sender.
        let _counts = changes.wait_for(flooded).await;
    }
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for Streams {
    fn execute(&self, stream: F) {
        let progress = Arc::new(Progress::default());
        self.counts.send_modify(|counts| counts.open += 1);
        let open = Open {
            counts: self.counts.clone(),
            progress: Arc::clone(&progress),
        };
        let (clock, metrics) = (Arc::clone(&self.runtime.clock), self.metrics.clone());
        let task = async move {
            let _open = open;
            let clock: &dyn Clock = &*clock;
            if !stall::watch(stream, &progress, clock, STALL_WINDOW).await {
                metrics.cut("stalled");
            }
        };
        self.runtime.tasks.spawn("stream", Box::pin(task));
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        let is_whole = self.progress.is_whole();
        self.counts.send_modify(|counts| {
            counts.open -= 1;
            match is_whole {
                true => counts.answered += 1,
                false => counts.abandoned += 1,
            }
        });
    }
}
