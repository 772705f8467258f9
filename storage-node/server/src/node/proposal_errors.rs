//! The translation of Raft's errors for clients.

use storage_node_api::metadata::ExecuteError;
use storage_node_api::node::NodeFailure;
use storage_node_api::order::ProposeError;
use storage_node_api::{GroupId, NodeId};

fn leader_of(error: &raft::ProposeError) -> Option<NodeId> {
    error.leader().map(|leader| NodeId(leader.node.0))
}

pub(super) fn refused(group: GroupId, error: &raft::ProposeError) -> NodeFailure<ProposeError> {
    match error {
        raft::ProposeError::NotLeader { .. } => NodeFailure::NotLeader {
            leader: leader_of(error),
        },
        raft::ProposeError::TooLarge { bytes, .. } => {
            NodeFailure::Failed(ProposeError::TooLarge { bytes: *bytes })
        }
        raft::ProposeError::Busy { .. } => NodeFailure::Failed(ProposeError::Overloaded { group }),
        raft::ProposeError::LeadershipLost { .. }
        | raft::ProposeError::Timeout { .. }
        | raft::ProposeError::Stopped { .. } => {
            NodeFailure::Failed(ProposeError::Interrupted { group })
        }
    }
}

pub(super) fn not_executed(error: &raft::ProposeError) -> NodeFailure<ExecuteError> {
    match error {
        raft::ProposeError::NotLeader { .. } => NodeFailure::NotLeader {
            leader: leader_of(error),
        },
        raft::ProposeError::TooLarge { .. } => NodeFailure::Failed(ExecuteError::TooLarge),
        raft::ProposeError::Busy { .. } => NodeFailure::Failed(ExecuteError::NoLeader),
        raft::ProposeError::LeadershipLost { .. }
        | raft::ProposeError::Timeout { .. }
        | raft::ProposeError::Stopped { .. } => NodeFailure::Failed(ExecuteError::Interrupted),
    }
}
