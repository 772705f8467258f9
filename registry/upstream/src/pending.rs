//! Cache entries that are served without a row: while a remote frontend records them, or when there is no room.

use std::collections::HashMap;
use std::sync::{Arc, MutexGuard, PoisonError};

use platform_db::Statement;

use crate::limits::{MAX_FLIGHTS, RELAY_PERIOD};
use crate::{Cached, Upstreams};

/// Keeps an entry visible to this frontend until it is dropped.
pub(crate) struct Pending {
    upstreams: Arc<Upstreams>,
    id: String,
}

impl Drop for Pending {
    fn drop(&mut self) {
        self.upstreams.pending().remove(&self.id);
        self.upstreams.pending_ended.notify_waiters();
    }
}

impl Upstreams {
    /// Makes a readable entry visible. Returns `None` if clients must wait for its row instead.
    pub(crate) fn publish_early(self: &Arc<Self>, id: String, entry: &Cached) -> Option<Pending> {
        self.registry
            .state
            .reads
            .is_remote()
            .then(|| self.publish(id, entry))?
    }

    /// Keeps content that could not be cached available for the request's next steps, and for other clients.
    pub(crate) fn keep_relayed(self: &Arc<Self>, id: String, entry: &Cached) {
        self.recent.remove(&id);
        let (runtime, held) = (
            &self.registry.state.runtime,
            (self.publish(id, entry), entry.clone()),
        );
        let end = runtime.clock.sleep(RELAY_PERIOD);
        let hold = async move {
            end.await;
            drop(held);
        };
        runtime.tasks.spawn("relayed content", Box::pin(hold));
    }

    fn publish(self: &Arc<Self>, id: String, entry: &Cached) -> Option<Pending> {
        let mut pending = self.pending();
        (pending.len() < MAX_FLIGHTS && !pending.contains_key(&id)).then(|| {
            pending.insert(id.clone(), entry.clone());
            Pending {
                upstreams: Arc::clone(self),
                id,
            }
        })
    }

    /// Writes a row about an entry in the background, after the entry's own. A purge that finds it then finds both.
    pub(crate) fn record_after(self: &Arc<Self>, id: String, statement: Statement) {
        let upstreams = Arc::clone(self);
        let task = async move {
            let mut ended = upstreams.pending_ended.notified();
            while upstreams.pending().contains_key(&id) {
                ended.await;
                ended = upstreams.pending_ended.notified();
            }
            if let Err(error) = upstreams.registry.db.execute(statement).await {
                tracing::warn!(%error, "the version of a cached file was not recorded");
            }
        };
        self.registry
            .state
            .runtime
            .tasks
            .spawn("upstream version", Box::pin(task));
    }

    /// Returns whether an entry was served but is not recorded yet.
    pub fn is_recording(&self) -> bool {
        !self.pending().is_empty()
    }

    pub(crate) fn pending(&self) -> MutexGuard<'_, HashMap<String, Cached>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
