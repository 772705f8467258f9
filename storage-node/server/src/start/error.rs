use std::io;

use storage_node_api::map::MACHINE_VERSION;
use storage_node_api::{ClusterId, NodeId};
use storage_node_client::tier::OlderRelease;

use super::Contradiction;
use crate::directory::{DistrustedError, RecordError};
use crate::node::FoundError;
use crate::remedy::{NoCopy, REPLACE};
use crate::volumes;

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Its record could not be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// Which of its replicas are wrong could not be read.
    #[error(transparent)]
    Distrusted(#[from] DistrustedError),
    /// It is of another cluster than its certificate.
    #[error(
        "the data directory belongs to cluster {found}, not to {expected}, to which its certificate or invitation belongs"
    )]
    OtherCluster {
        /// Of the data.
        found: ClusterId,
        /// Of the certificate.
        expected: ClusterId,
    },
    /// The cluster does not take it any more.
    #[error("node {node} does not start: {reason}")]
    Refused {
        /// Which.
        node: NodeId,
        /// Why, and what to do.
        reason: String,
    },
    /// The cluster has risen to a machine version of a later release.
    #[error(
        "the cluster has machine version {found}, this program knows {MACHINE_VERSION}: use the release that it was upgraded to, or a newer one"
    )]
    Newer {
        /// The cluster's.
        found: u32,
    },
    /// Another node runs a release that is too old.
    #[error(transparent)]
    Older(#[from] OlderRelease),
    /// Its settings, its certificate and the map place it differently.
    #[error(transparent)]
    Location(#[from] Contradiction),
    /// What the directory remembers of earlier starts could not be read or written.
    #[error("access the data directory")]
    Files(#[from] io::Error),
    /// The owner of the log could not be read.
    #[error(transparent)]
    Log(#[from] raft::rescue::RescueError),
    /// Files of its state are damaged.
    #[error(
        "the state store is damaged: start the node again, and it moves the files aside and rebuilds its replicas from the other nodes"
    )]
    Damaged(#[source] Box<StartError>),
    /// Files are damaged, and no other node offers a copy.
    #[error(transparent)]
    NoCopy(#[from] NoCopy),
    /// The founder has lost its state, and does not know whom to ask.
    #[error(
        "node {0} has a raft log and no cluster map: its state was lost or moved aside; on a single server, restore a backup; in a cluster, give the address of a running node with --seed to rebuild it from there"
    )]
    StateLost(NodeId),
    /// It has no id yet.
    #[error("the node has not joined a cluster")]
    NotJoined,
    /// Its volumes could not be opened.
    #[error(transparent)]
    Volumes(#[from] volumes::OpenError),
    /// The facts could not be opened.
    #[error("open the metadata")]
    Metadata(#[from] storage_node_metadata::Fault),
    /// The replicated state could not be read.
    #[error("read the cluster map")]
    State(#[source] storage_node_machine::Fault),
    /// Raft did not start.
    #[error(transparent)]
    Raft(#[from] raft::StartError),
    /// A replica did not open, for a reason that no other node can mend.
    #[error("open a replica; if its files are damaged: {REPLACE}")]
    Group(#[from] raft::OpenError),
    /// A new cluster could not be founded.
    #[error(transparent)]
    Found(#[from] FoundError),
}
