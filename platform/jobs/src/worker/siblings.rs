//! The deliveries of one event that have started together.

use std::sync::Arc;

use tokio_util::sync::{CancellationToken, DropGuard};

/// Each of the deliveries holds a clone while it runs.
#[derive(Clone)]
pub(super) struct Siblings {
    finished: CancellationToken,
    running: Arc<DropGuard>,
}

impl Default for Siblings {
    fn default() -> Self {
        let finished = CancellationToken::new();
        Self {
            running: Arc::new(finished.clone().drop_guard()),
            finished,
        }
    }
}

impl Siblings {
    /// Waits until the others have finished too.
    pub(super) async fn finish(self) {
        drop(self.running);
        self.finished.cancelled().await;
    }
}
