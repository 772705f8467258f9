use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use domain::lfs::Sending;
use runtime::Runtime;
use tokio_util::sync::CancellationToken;

use crate::limits::LFS_TAKE_OVER;

/// Resumable uploads that this frontend receives or puts together. Who comes back to one takes it over from their
/// earlier connection, which may be dead without anybody having noticed.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnderWay(Arc<Mutex<HashMap<Sending, Running>>>);

#[derive(Clone, Debug)]
struct Running {
    stop: CancellationToken,
    ended: CancellationToken,
}

/// An upload that is being received, until it is dropped.
#[derive(Debug)]
pub(super) struct Received {
    under_way: UnderWay,
    sending: Sending,
    running: Running,
}

impl UnderWay {
    /// Ends what is under way of that upload, and waits until what has come is kept.
    pub(super) async fn take_over(&self, sending: &Sending, runtime: &Runtime) {
        let running = self.all().get(sending).cloned();
        if let Some(Running { stop, ended }) = running {
            stop.cancel();
            tokio::select! {
                () = ended.cancelled() => {}
                () = runtime.clock.sleep(LFS_TAKE_OVER) => {}
            }
        }
    }

    /// Waits until nothing is under way of that upload.
    pub(super) async fn ended(&self, sending: &Sending) {
        let running = self.all().get(sending).cloned();
        if let Some(Running { ended, .. }) = running {
            ended.cancelled().await;
        }
    }

    /// Takes down that the upload is being received.
    pub(super) fn begin(&self, sending: Sending) -> Received {
        let running = Running {
            stop: CancellationToken::new(),
            ended: CancellationToken::new(),
        };
        self.all().insert(sending, running.clone());
        Received {
            under_way: self.clone(),
            sending,
            running,
        }
    }

    fn all(&self) -> MutexGuard<'_, HashMap<Sending, Running>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Received {
    /// Ends when somebody takes the upload over.
    pub(super) async fn taken_over(&self) {
        self.running.stop.cancelled().await;
    }
}

impl Drop for Received {
    fn drop(&mut self) {
        let mut all = self.under_way.all();
        // Whoever took it over without waiting to the end has written over it.
        let is_own = |running: &Running| running.ended == self.running.ended;
        if all.get(&self.sending).is_some_and(is_own) {
            all.remove(&self.sending);
        }
        self.running.ended.cancel();
    }
}
