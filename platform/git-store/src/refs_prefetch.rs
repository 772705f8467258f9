use std::sync::Arc;
use std::task::{Context, Waker};

use storage_node_api::{ReadPoint, RepositoryId, scope};
use tokio::sync::oneshot;
use tracing::Instrument;

use crate::cache::{CacheError, PackCache};
use crate::name_cache::CachedName;
use crate::refs::VersionedRefs;

/// A read of refs that starts before the permission check has finished. A denied request never
/// waits for it, so response time does not reveal whether the repository exists.
#[derive(Debug)]
pub struct RefsPrefetch {
    id: RepositoryId,
    point: ReadPoint,
    receiver: oneshot::Receiver<Result<Arc<VersionedRefs>, CacheError>>,
}

impl RefsPrefetch {
    /// Starts reading the refs at the given consistency level.
    pub fn begin(cache: &Arc<PackCache>, repository: CachedName, point: ReadPoint) -> Self {
        let (sender, receiver) = oneshot::channel();
        let task_cache = Arc::clone(cache);
        let read = async move {
            let entry = task_cache.entry(repository.id, repository.hash);
            // The receiver is gone if the refs turned out not to be needed.
            drop(sender.send(task_cache.refs_at(&entry, point).await));
        };
        // A local replica often responds at once, which saves a task and waking a thread for it.
        let mut read = scope::enter(scope::current(), Box::pin(read.in_current_span()));
        let mut context = Context::from_waker(Waker::noop());
        if read.as_mut().poll(&mut context).is_pending() {
            cache.runtime.tasks.spawn("prefetch refs", read);
        }
        Self {
            id: repository.id,
            point,
            receiver,
        }
    }

    /// Returns the repository that the refs belong to.
    pub(crate) fn id(&self) -> RepositoryId {
        self.id
    }

    /// Returns whether the read is linearizable.
    pub(crate) fn is_linearizable(&self) -> bool {
        self.point == ReadPoint::Linearizable
    }

    /// Waits for the refs. Returns `None` if the read failed.
    pub(crate) async fn wait(self) -> Option<Arc<VersionedRefs>> {
        self.receiver.await.ok()?.ok()
    }
}
