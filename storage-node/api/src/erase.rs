//! Erasing deleted data from a node's files.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The step that an erasure has reached on one node. Sent between nodes: add variants only at the end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureStep {
    /// It waits for an earlier erasure.
    #[default]
    Queued,
    /// The node's replicas apply the deletions.
    CatchingUp,
    /// Garbage collections drop the deleted chunks.
    Collecting,
    /// Volumes that hold dropped chunks are rewritten.
    Volumes,
    /// The SQL database, the Raft log and the replicated state are cleaned.
    Databases,
    /// The deleted data is in no file of the node.
    Done,
}

impl fmt::Display for ErasureStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Queued => "waiting to start",
            Self::CatchingUp => "catching up with the cluster",
            Self::Collecting => "collecting garbage",
            Self::Volumes => "rewriting volumes",
            Self::Databases => "cleaning databases and logs",
            Self::Done => "done",
        })
    }
}
