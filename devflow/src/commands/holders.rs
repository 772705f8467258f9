//! Asks the storage nodes which chunks they have.

use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use backup::Holders;
use chunking::{ChunkId, ChunkRef};
use storage_node_api::DedupDomain;
use storage_node_api::content::Session;
use storage_node_api::map::ClusterMap;
use storage_node_api::node::NodeError;
use storage_node_api::scrub::ScrubOrder;
use storage_node_client::tier::Links;

use super::status::newest_map;

/// The nodes of a cluster, asked one after the other.
#[derive(Debug)]
pub(super) struct Nodes {
    links: Arc<dyn Links>,
    /// The last map that was read.
    map: Mutex<Option<Arc<ClusterMap>>>,
}

impl Nodes {
    pub(super) fn new(links: Arc<dyn Links>) -> Self {
        let map = Mutex::default();
        Self { links, map }
    }

    async fn read_map(&self) -> Result<Arc<ClusterMap>, String> {
        let map = Arc::new(
            newest_map(&*self.links)
                .await
                .map_err(|it| it.to_string())?,
        );
        *self.map.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::clone(&map));
        Ok(map)
    }

    async fn ask(
        &self,
        map: &ClusterMap,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Result<Vec<bool>, NodeError> {
        let session = Session {
            generation: map.generation,
            epoch: map.epoch,
            domain,
        };
        let mut held = vec![false; chunks.len()];
        for node in &map.nodes {
            let missing: Vec<usize> = (0..held.len()).filter(|place| !held[*place]).collect();
            if missing.is_empty() {
                break;
            }
            let ids: Vec<ChunkId> = missing.iter().map(|place| chunks[*place].id).collect();
            let answer = self.links.node(node).presence(&session, &ids).await?;
            for (place, has) in missing.into_iter().zip(answer.held) {
                held[place] = has;
            }
        }
        Ok(held)
    }
}

#[async_trait]
impl Holders for Nodes {
    /// A node that does not answer is an error: what it holds is not lost.
    async fn held(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<bool>, String> {
        let known = (self.map.lock().unwrap_or_else(PoisonError::into_inner)).clone();
        if let Some(map) = known
            && let Ok(held) = self.ask(&map, domain, chunks).await
            && !held.contains(&false)
        {
            return Ok(held);
        }
        // The collector's generation or the nodes may have changed.
        let held = self.ask(&*self.read_map().await?, domain, chunks).await;
        held.map_err(|error| match error {
            NodeError::Unreachable { .. } | NodeError::Silent { .. } => {
                format!("{error}: bring it back, or remove it first if it is lost for good")
            }
            error => error.to_string(),
        })
    }

    async fn lost_chunks(&self) -> u64 {
        let (Ok(map), mut count) = (self.read_map().await, 0) else {
            return 0;
        };
        for node in &map.nodes {
            let report = self.links.node(node).scrub(ScrubOrder::Look).await;
            count += report.map_or(0, |it| it.lost);
        }
        count
    }
}
