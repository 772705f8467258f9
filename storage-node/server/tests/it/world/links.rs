//! The calls from clients and nodes to nodes, apart from Raft's.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use storage_node_api::NodeId;
use storage_node_api::map::Node as MapNode;
use storage_node_api::node::Node;
use storage_node_client::tier::{Links, NoPeers};
use storage_node_server::StorageNode;

use crate::gate::Gate;

/// Links to the nodes that run at the moment.
#[derive(Debug, Default)]
pub(crate) struct Local {
    nodes: Mutex<BTreeMap<NodeId, Arc<StorageNode>>>,
    gates: Mutex<BTreeMap<NodeId, Arc<Gate>>>,
}

impl Local {
    /// Holds back the calls to a node, except those of Raft, until the gate is opened.
    pub(crate) fn close_gate(&self, id: NodeId) -> Arc<Gate> {
        self.close_gate_at_fetch(id, 0)
    }

    /// Like [`Self::close_gate`], but lets calls pass until the given number of fetches has arrived.
    pub(crate) fn close_gate_at_fetch(&self, id: NodeId, count: usize) -> Arc<Gate> {
        let node = self.get(id);
        let gate = Arc::new(Gate::new(node, count));
        self.gates.lock().unwrap().insert(id, Arc::clone(&gate));
        gate
    }

    /// Makes a stopped node appear to run a release of this machine version.
    pub(crate) fn pretend_release(&self, id: NodeId, version: u32) {
        let mut gate = Gate::new(self.running().remove(0), usize::MAX);
        gate.version = version;
        self.gates.lock().unwrap().insert(id, Arc::new(gate));
    }

    pub(super) fn get(&self, id: NodeId) -> Arc<StorageNode> {
        Arc::clone(&self.nodes.lock().unwrap()[&id])
    }

    pub(super) fn set(&self, id: NodeId, node: Option<Arc<StorageNode>>) {
        let mut nodes = self.nodes.lock().unwrap();
        match node {
            Some(node) => nodes.insert(id, node),
            None => nodes.remove(&id),
        };
    }

    pub(crate) fn running(&self) -> Vec<Arc<StorageNode>> {
        self.nodes.lock().unwrap().values().cloned().collect()
    }
}

impl Links for Local {
    fn node(&self, node: &MapNode) -> Arc<dyn Node> {
        if let Some(gate) = self.gates.lock().unwrap().get(&node.id) {
            return Arc::clone(gate) as Arc<dyn Node>;
        }
        match self.nodes.lock().unwrap().get(&node.id) {
            Some(running) => Arc::clone(running) as Arc<dyn Node>,
            None => NoPeers.node(node),
        }
    }

    fn seeds(&self) -> Vec<Arc<dyn Node>> {
        self.running()
            .into_iter()
            .map(|node| node as Arc<dyn Node>)
            .collect()
    }

    fn is_local(&self, _node: NodeId) -> bool {
        true
    }
}
