//! Starts collection cycles and waits for their results.

use std::sync::Arc;
use std::time::Duration;

use storage_node_api::collect::{CollectOrder, CollectReport};
use storage_node_api::node::Node;
use storage_node_api::order::{Command, Refusal, Reply};
use storage_node_api::{Generation, NodeId};
use storage_node_server::StorageNode;

use crate::world::World;

pub(super) const PATIENCE: Duration = Duration::from_secs(60);

impl World {
    pub(super) fn running_node(&self, id: NodeId) -> Arc<StorageNode> {
        let running = self.links.running();
        running.into_iter().find(|node| node.id() == id).unwrap()
    }

    pub(super) async fn collector(&self, id: NodeId) -> CollectReport {
        let look = CollectOrder::Look;
        self.running_node(id).collect(look).await.unwrap()
    }

    pub(super) async fn chunks_of(&self, id: NodeId) -> u64 {
        self.running_node(id).status().await.unwrap().chunks
    }

    /// Begins a cycle once the last one's barriers have passed.
    pub(super) async fn advance(&self) -> Generation {
        let began = self.runtime.clock.monotonic();
        for node in self.links.running() {
            // A node sits out the generation that it finds when it first asks.
            while self.collector(node.id()).await.started_in.is_none() {
                assert!(self.runtime.clock.monotonic() - began < PATIENCE);
                self.runtime.clock.sleep(Duration::from_millis(20)).await;
            }
        }
        loop {
            let newest = self.links.running().into_iter();
            let newest = newest.filter_map(|node| node.current_map());
            let seen = newest.map(|map| map.generation).max().unwrap();
            match self.order(Command::Advance { seen }).await {
                Reply::Done => return Generation(seen.0 + 1),
                Reply::Refused(
                    Refusal::BarrierOutstanding { .. } | Refusal::GenerationMoved { .. },
                ) => {}
                other => panic!("{other:?}"),
            }
            let waited = self.runtime.clock.monotonic() - began;
            assert!(waited < PATIENCE, "no cycle begins");
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until the nodes that run have swept a generation, or sit it out
    /// because they have started in it.
    pub(super) async fn wait_until_swept(&self, generation: Generation) {
        let began = self.runtime.clock.monotonic();
        for node in self.links.running() {
            node.collect(CollectOrder::Hurry).await.unwrap();
            loop {
                let report = node.collect(CollectOrder::Look).await.unwrap();
                if report.swept >= Some(generation) || report.started_in >= Some(generation) {
                    break;
                }
                let waited = self.runtime.clock.monotonic() - began;
                assert!(waited < PATIENCE, "node {}: {report:?}", node.id());
                self.runtime.clock.sleep(Duration::from_millis(20)).await;
            }
        }
    }

    pub(super) async fn collect(&self) {
        let generation = self.advance().await;
        self.wait_until_swept(generation).await;
    }

    /// Runs cycles until every running node has `count` chunks. One is enough unless a late copy between nodes touches
    /// chunks during it, which keeps them until the next.
    pub(super) async fn collect_down_to(&self, count: u64) {
        let mut found = Vec::new();
        for _ in 0..3 {
            self.collect().await;
            found.clear();
            for node in self.links.running() {
                found.push(self.chunks_of(node.id()).await);
            }
            if found.iter().all(|found| *found == count) {
                return;
            }
        }
        panic!("the nodes have {found:?} chunks, not {count}");
    }

    pub(super) async fn wait_for_chunks(&self, id: NodeId, count: u64) {
        let began = self.runtime.clock.monotonic();
        while self.chunks_of(id).await != count {
            let waited = self.runtime.clock.monotonic() - began;
            let found = self.chunks_of(id).await;
            assert!(
                waited < PATIENCE,
                "node {id} has {found} chunks, not {count}"
            );
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until the node that the last put did not wait for has its copies too.
    pub(super) async fn wait_for_every_copy(&self) {
        let mut most = 0;
        for id in self.nodes() {
            most = most.max(self.chunks_of(id).await);
        }
        for id in self.nodes() {
            self.wait_for_chunks(id, most).await;
        }
    }

    pub(super) fn nodes(&self) -> Vec<NodeId> {
        self.disks.keys().copied().collect()
    }
}
