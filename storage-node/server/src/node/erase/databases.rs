//! Erasing deleted data from the SQL database, the Raft log and the replicated state.

use std::collections::BTreeMap;
use std::sync::Arc;

use runtime::run_blocking;
use storage_node_api::map::{DEADLINE_VERSION, METADATA_GROUP};
use storage_node_api::metadata::Batch;
use storage_node_api::node::Node;
use storage_node_api::{GroupId, NodeId, RequestId};

use super::super::StorageNode;
use super::{Backoff, is_finished};
use crate::directory::SetAside;

/// An applied index of each group.
pub(super) type Positions = BTreeMap<GroupId, u64>;

impl StorageNode {
    /// Erases the log entries up to these positions, and the SQL rows that they deleted.
    pub(super) async fn erase_rows_and_entries(&self, positions: &Positions) {
        for (id, index) in positions {
            let mut backoff = Backoff::new();
            while !self.purge_log(*id, *index).await {
                backoff.wait(self).await;
            }
        }
        let log = Arc::clone(&self.parts.log);
        self.repeat("the Raft log", move |room| log.erase_deleted(room))
            .await;
        if let Some(index) = positions.get(&METADATA_GROUP) {
            let mut backoff = Backoff::new();
            while self.erase_results(*index).await.is_none() {
                backoff.wait(self).await;
            }
        }
        let database = self.parts.facts.clone();
        self.repeat("the SQL database", move |_| database.erase_deleted())
            .await;
    }

    /// Erases what the data groups have deleted, and the stores that were set aside as damaged.
    ///
    /// The replicas have caught up, so nothing in those stores is needed.
    pub(super) async fn erase_state(&self) {
        let state = Arc::clone(&self.parts.state);
        self.repeat("the replicated state", move |room| {
            state.erase_deleted(room)
        })
        .await;
        let files = Arc::clone(&self.parts.files);
        let delete = move |_| SetAside::delete_all(&*files).map(|()| true);
        self.repeat("the damaged stores", delete).await;
    }

    async fn purge_log(&self, id: GroupId, through: u64) -> bool {
        let Some(group) = self.group(id) else {
            return false;
        };
        group.purge_log(through).await && group.flush_log().await
    }

    /// Has the metadata group erase its stored results up to an index, if the local replica holds any with text.
    async fn erase_results(&self, through: u64) -> Option<()> {
        let database = self.parts.facts.clone();
        let find = move || database.erase_results_statement(through);
        let found = run_blocking(&*self.parts.runtime.tasks, "find stored results", find);
        let statement = match found.await.ok()? {
            Ok(None) => return Some(()),
            Ok(Some(statement)) => statement,
            Err(fault) => return is_finished("stored results", Err(fault)).then_some(()),
        };
        let map = self.current_map();
        let map = map.filter(|map| map.machine_version >= DEADLINE_VERSION)?;
        let group = self.group(METADATA_GROUP)?;
        let leader = map.node(NodeId(group.leader()?.0))?;
        let id = RequestId::random(&*self.parts.runtime.random);
        let batch = Batch::new(id, vec![statement]);
        let executed = match leader.id == self.id() {
            true => self.execute(batch).await,
            false => self.parts.peers.node(leader).execute(batch).await,
        };
        group.wait_applied(executed.ok()?.token.index).await.ok()
    }
}
