//! The state of the storage nodes. The binary reads it, because only it knows nodes and Raft.

use std::fmt::Debug;

use async_trait::async_trait;
use storage_node_api::Timestamp;

/// The reason why the cluster's state could not be read. The page shows it.
pub type ClusterError = Box<dyn std::error::Error + Send + Sync>;

/// A source of the cluster's current state.
#[async_trait]
pub trait ClusterSource: Debug + Send + Sync {
    /// Asks every node. A node that does not respond in a few seconds is reported as down.
    async fn report(&self) -> Result<ClusterReport, ClusterError>;

    /// Runs a cycle of garbage collection without pauses, and waits for its end.
    async fn collect_garbage(&self) -> Result<(), ClusterError> {
        Err("this frontend cannot start a garbage collection".into())
    }

    /// Has every node erase from its files and its cold store what was deleted before `since`:
    /// chunks, SQL rows and Raft state.
    ///
    /// The call returns quickly and drives the work, so repeat it with the same `since` until it
    /// reports done. Any frontend may repeat it, also after a restart. Make the first call after
    /// the deletion: `since` only names the erasure, and is compared with no node's clock.
    async fn erase(&self, _since: Timestamp) -> Result<Erasure, ClusterError> {
        Err("this frontend cannot erase deleted data".into())
    }
}

/// The progress of [`ClusterSource::erase`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Erasure {
    /// The nodes that have not finished, including those that did not respond.
    pub waiting_for: Vec<u64>,
    /// Whether every node has finished.
    pub is_done: bool,
}

/// The state of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterReport {
    /// The verdict.
    pub health: Health,
    /// Current faults, each as a short phrase.
    pub problems: Vec<String>,
    /// The cluster's id.
    pub id: String,
    /// The machine version that the cluster runs at.
    pub machine_version: u32,
    /// The copies of each chunk that the default policy keeps on these nodes.
    pub copies: u64,
    /// The storage nodes.
    pub nodes: Vec<Node>,
    /// The Raft groups that a responding node has a replica of.
    pub groups: Vec<Group>,
}

/// The verdict on a cluster, as `devflow cluster status` gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// Nothing is wrong, and any one node may be lost.
    Healthy,
    /// Nothing is wrong, but the loss of one node can stop writes.
    AtRisk,
    /// There are faults, but writes succeed.
    Degraded,
    /// Writes fail.
    Unavailable,
}

/// A storage node.
#[derive(Clone, Debug, Default)]
pub struct Node {
    /// Its number.
    pub id: u64,
    /// Its address; empty for a node in this process.
    pub address: String,
    /// Its region and zone.
    pub location: String,
    /// Whether its data is being moved away.
    pub is_draining: bool,
    /// Whether writes stop if it is lost.
    pub is_critical: bool,
    /// Its disk; `None` if it did not respond.
    pub usage: Option<NodeUsage>,
    /// The greatest lag of its replicas, in seconds; `None` if that could not be read.
    pub lag_seconds: Option<u64>,
    /// The newest machine version that its release supports; `None` if that could not be read.
    pub machine_version: Option<u32>,
}

/// The disk of a storage node.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeUsage {
    /// The bytes of the chunks that it holds.
    pub stored_bytes: u64,
    /// The free bytes.
    pub available_bytes: u64,
}

/// A Raft group.
#[derive(Clone, Debug, Default)]
pub struct Group {
    /// Its number.
    pub id: u64,
    /// The data that it replicates.
    pub purpose: &'static str,
    /// The leading node, if one is known.
    pub leader: Option<u64>,
    /// The voting nodes.
    pub voters: Vec<u64>,
    /// The Raft term.
    pub term: u64,
    /// The last committed index.
    pub committed: u64,
    /// The most committed entries that a responding replica has not applied.
    pub lag: u64,
}

impl ClusterReport {
    fn usages(&self) -> impl Iterator<Item = NodeUsage> {
        self.nodes.iter().filter_map(|node| node.usage)
    }

    /// Returns the number of nodes that responded.
    pub fn nodes_up(&self) -> u64 {
        self.usages().count() as u64
    }

    /// Returns the sum over the nodes that responded.
    pub fn usage(&self) -> NodeUsage {
        NodeUsage {
            stored_bytes: self.usages().map(|usage| usage.stored_bytes).sum(),
            available_bytes: self.usages().map(|usage| usage.available_bytes).sum(),
        }
    }
}
