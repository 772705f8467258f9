use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use git_id::HashKind;
use storage_node_api::RepositoryId;
use tokio::sync::Notify;

use crate::limits::MAINTENANCE_QUEUE_LENGTH;

/// The scope of a maintenance run, from least to most thorough.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Extent {
    /// Rebuilds commit-graph and bitmaps without repacking.
    Derive,
    /// Merges the smallest packs until few remain. Keeps every object.
    Geometric,
    /// Repacks everything. Unreachable objects go into a cruft pack and are pruned after the
    /// configured time.
    Full,
}

/// A request to maintain one repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MaintenanceRequest {
    /// The repository.
    pub id: RepositoryId,
    /// Its hash function.
    pub hash: HashKind,
    /// The scope of the run.
    pub extent: Extent,
}

/// This frontend's maintenance queue, with at most one request per repository.
#[derive(Debug, Default)]
pub(crate) struct MaintenanceQueue {
    requests: Mutex<VecDeque<MaintenanceRequest>>,
    notify: Notify,
}

impl MaintenanceQueue {
    /// Queues a request, or raises the extent of the one already queued for the repository. Returns
    /// false if the queue is full.
    pub(crate) fn enqueue(&self, request: MaintenanceRequest) -> bool {
        let mut requests = self.requests.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(queued) = requests.iter_mut().find(|queued| queued.id == request.id) {
            queued.extent = queued.extent.max(request.extent);
            return true;
        }
        if requests.len() >= MAINTENANCE_QUEUE_LENGTH {
            return false;
        }
        requests.push_back(request);
        self.notify.notify_one();
        true
    }

    /// Waits for the next request.
    pub(crate) async fn next(&self) -> MaintenanceRequest {
        loop {
            if let Some(request) = self.pop() {
                return request;
            }
            self.notify.notified().await;
        }
    }

    fn pop(&self) -> Option<MaintenanceRequest> {
        let mut requests = self.requests.lock().unwrap_or_else(PoisonError::into_inner);
        requests.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use git_id::HashKind;
    use storage_node_api::RepositoryId;

    use super::{Extent, MaintenanceQueue, MaintenanceRequest};
    use crate::limits::MAINTENANCE_QUEUE_LENGTH;

    fn request(number: usize, extent: Extent) -> MaintenanceRequest {
        let mut id = [0; 16];
        id[8..].copy_from_slice(&(number as u64).to_be_bytes());
        MaintenanceRequest {
            id: RepositoryId(id),
            hash: HashKind::Sha1,
            extent,
        }
    }

    #[tokio::test]
    async fn queue_is_bounded_and_merges_requests_to_the_largest_extent() {
        let queue = MaintenanceQueue::default();
        for number in 0..MAINTENANCE_QUEUE_LENGTH {
            assert!(queue.enqueue(request(number, Extent::Geometric)));
        }
        assert!(!queue.enqueue(request(MAINTENANCE_QUEUE_LENGTH, Extent::Geometric)));
        assert!(queue.enqueue(request(0, Extent::Full)));
        assert!(queue.enqueue(request(0, Extent::Derive)));
        assert_eq!(queue.next().await, request(0, Extent::Full));
        assert_eq!(queue.next().await, request(1, Extent::Geometric));
    }
}
