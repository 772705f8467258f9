use std::cell::Cell;
use std::error::Error;
use std::fmt;
use std::sync::Arc;

use kv::KeyValue;
use raft::Machine;
use storage_node_api::GroupId;
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, METADATA_GROUP};
use storage_node_api::order::{Answer, Query};
use storage_node_machine::{Fault, query};
use storage_node_metadata::Reader;
use tokio::sync::watch;

use super::{Applied, MetadataMachine, StateView, States};

/// Makes the machine of any group over the stores of this node. Each group has one at a time:
/// whoever asks for another has closed the replica that had the first.
#[derive(Clone)]
pub(crate) struct Machines {
    /// The replicated states.
    pub(crate) states: Arc<States>,
    /// The facts.
    pub(crate) facts: Reader,
    /// Told each map that the cluster group's replica comes to.
    pub(crate) map: watch::Sender<Option<Arc<ClusterMap>>>,
    /// Called after a data group has applied entries.
    pub(crate) notify_feed: Arc<dyn Fn() + Send + Sync>,
}

impl Machines {
    /// The machine of a group, as far as it has come.
    pub(crate) fn of(&self, group: GroupId) -> Box<dyn Machine> {
        if group == METADATA_GROUP {
            return Box::new(MetadataMachine::new(self.facts.machine()));
        }
        let applied = match group {
            CLUSTER_GROUP => self.publish(),
            _ => {
                let notify = Arc::clone(&self.notify_feed);
                Box::new(move || notify())
            }
        };
        Box::new(self.states.machine(raft::GroupId(group.0), applied))
    }

    /// What is told is on the disk: a node that loses power must not be without a map, which it
    /// needs to start where no other node can tell it.
    fn publish(&self) -> Applied {
        let (states, map) = (Arc::clone(&self.states), self.map.clone());
        let synced = Cell::new(None);
        let local = |states: &States| map_of(&states.view(raft::GroupId(CLUSTER_GROUP.0))?);
        Box::new(move || match local(&states) {
            Ok(Some(newest)) if synced.get() != Some(newest.epoch) => {
                if let Err(error) = states.sync() {
                    let error = &error as &dyn Error;
                    tracing::error!(error, "the cluster map cannot be synced");
                    return;
                }
                synced.set(Some(newest.epoch));
                map.send_if_modified(|known| {
                    let newer = known.as_ref().is_none_or(|known| **known != newest);
                    if newer {
                        *known = Some(Arc::new(newest));
                    }
                    newer
                });
            }
            Ok(_) => {}
            Err(error) => tracing::error!(%error, "the cluster map cannot be read"),
        })
    }
}

impl fmt::Debug for Machines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Machines").finish_non_exhaustive()
    }
}

/// The map that this node's replica of the cluster group has, if any.
pub(crate) fn local_map(state: &dyn KeyValue) -> Result<Option<ClusterMap>, Fault> {
    map_of(&StateView::now(state, raft::GroupId(CLUSTER_GROUP.0))?)
}

fn map_of(view: &StateView) -> Result<Option<ClusterMap>, Fault> {
    match query(view, &Query::Map)? {
        Answer::Map(map) => Ok(map),
        _ => Ok(None),
    }
}
