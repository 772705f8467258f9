//! Writes down what entries have changed, from time to time: see [`States`](crate::replica::States).

use std::sync::{Arc, Weak};
use std::time::Duration;

use runtime::run_blocking;
use storage_node_api::GroupId;

use super::StorageNode;
use super::scrub::chain;

/// How long a change may wait until it is in the store.
const WAIT: Duration = Duration::from_secs(1);

pub(super) async fn run(node: Weak<StorageNode>) {
    loop {
        let Some(strong) = node.upgrade() else { return };
        let runtime = strong.parts.runtime.clone();
        let states = Arc::clone(&strong.parts.machines.states);
        let pause = strong.parts.raft.pause(WAIT);
        drop(strong);
        pause.await;
        let write = move || states.write();
        let Ok(lost) = run_blocking(&*runtime.tasks, "write states", write).await else {
            // Shutting down: the log has it.
            return;
        };
        let Some(strong) = node.upgrade() else { return };
        // A replica of which nothing is asked would not find out by itself.
        for (group, fault) in lost {
            strong.has_stopped(GroupId(group.0), &chain(&fault)).await;
        }
    }
}
