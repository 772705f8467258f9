use std::future::{Future, pending};
use std::sync::Arc;
use std::time::Duration;

use hyper::rt::Executor;
use runtime::{Clock, Runtime};
use tokio::sync::watch;

use crate::limits::{ABANDONED_REQUESTS, STALL_WINDOW};
use crate::server::stall;
use crate::server::stall::Taken;
use frontend_core::metrics::Metrics;

/// The requests of one connection of HTTP/2, each in a task of its own, and what
/// is to be known of them all. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct Streams {
    runtime: Runtime,
    metrics: Metrics,
    counts: watch::Sender<Counts>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    open: usize,
    /// Sent to their end.
    answered: u64,
    /// Taken back before.
    abandoned: u64,
}

/// A request under way, until it is dropped.
struct Open {
    counts: watch::Sender<Counts>,
    taken: Arc<Taken>,
}

impl Streams {
    pub(super) fn new(runtime: Runtime, metrics: Metrics) -> Self {
        Self {
            runtime,
            metrics,
            counts: watch::Sender::default(),
        }
    }

    /// Completes when nothing was under way for so long.
    pub(super) async fn idle(&self, patience: Duration) {
        let mut changes = self.counts.subscribe();
        loop {
            let is_busy = changes.borrow_and_update().open > 0;
            let over = async {
                match is_busy {
                    true => pending().await,
                    false => self.runtime.clock.sleep(patience).await,
                }
            };
            tokio::select! {
                () = over => return,
                // The sender is here.
                _changed = changes.changed() => {}
            }
        }
    }

    /// Completes when the client takes back far more requests than it lets be
    /// answered, which costs it little and the server much (CVE-2023-44487).
    pub(super) async fn flooded(&self) {
        let mut changes = self.counts.subscribe();
        let flooded = |counts: &Counts| counts.abandoned > counts.answered + ABANDONED_REQUESTS;
        // The sender is here.
        let _counts = changes.wait_for(flooded).await;
    }
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for Streams {
    fn execute(&self, stream: F) {
        let taken = Arc::new(Taken::default());
        self.counts.send_modify(|counts| counts.open += 1);
        let open = Open {
            counts: self.counts.clone(),
            taken: Arc::clone(&taken),
        };
        let (clock, metrics) = (Arc::clone(&self.runtime.clock), self.metrics.clone());
        let task = async move {
            let _open = open;
            let clock: &dyn Clock = &*clock;
            if !stall::watch(stream, &taken, clock, STALL_WINDOW).await {
                metrics.cut("stalled");
            }
        };
        self.runtime.tasks.spawn("stream", Box::pin(task));
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        let is_whole = self.taken.is_whole();
        self.counts.send_modify(|counts| {
            counts.open -= 1;
            match is_whole {
                true => counts.answered += 1,
                false => counts.abandoned += 1,
            }
        });
    }
}
