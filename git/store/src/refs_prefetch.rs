use std::sync::Arc;

use storage_node_api::{ReadPoint, RepositoryId};
use tokio::sync::oneshot;

use super::name_cache::CachedName;
use crate::cache::{CacheError, PackCache};
use crate::refs::VersionedRefs;

/// Refs that are being read before it is known whether they may be shown. Who
/// may not see them never waits for them, so that a refusal takes as long
/// whether there is something to hide or not.
#[derive(Debug)]
pub struct RefsPrefetch {
    id: RepositoryId,
    point: ReadPoint,
    answer: oneshot::Receiver<Result<Arc<VersionedRefs>, CacheError>>,
}

impl RefsPrefetch {
    /// Begins to read them, as new as that.
    pub fn begin(cache: &Arc<PackCache>, known: CachedName, point: ReadPoint) -> Self {
        let (sender, answer) = oneshot::channel();
        let reading = Arc::clone(cache);
        let read = async move {
            let entry = reading.entry(known.id, known.hash);
            // Nobody waits for what turned out not to be asked for.
            drop(sender.send(reading.refs_at(&entry, point).await));
        };
        let tasks = &cache.runtime.tasks;
        tasks.spawn("read refs ahead", Box::pin(read));
        Self {
            id: known.id,
            point,
            answer,
        }
    }

    /// Whose refs they are.
    pub(crate) fn id(&self) -> RepositoryId {
        self.id
    }

    /// Whether they are as new as everything acknowledged before.
    pub(crate) fn is_linearizable(&self) -> bool {
        self.point == ReadPoint::Linearizable
    }

    /// The refs; nothing if they could not be read.
    pub(crate) async fn take(self) -> Option<Arc<VersionedRefs>> {
        self.answer.await.ok()?.ok()
    }
}
