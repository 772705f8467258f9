use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use storage_node_api::DedupDomain;
use storage_node_api::content::{BeginError, Content, GetError, Held, Lease, PutError, Session};
use storage_node_api::map::Enforcement;
use storage_node_api::residency::Residency;

use super::client::Client;

#[async_trait]
impl Content for Client {
    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        let map = self.maps.wait(&self.deadline(), &mut self.backoff()).await;
        let map = map.ok_or(BeginError::Unavailable)?;
        self.residency().require(domain).await?;
        Ok(Session {
            generation: map.generation,
            epoch: map.epoch,
            domain,
        })
    }

    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError> {
        self.put_chunks(session, chunks).await
    }

    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError> {
        self.residency().require(domain).await?;
        self.get_chunks(domain, chunks).await
    }

    fn lease(&self, session: &Session) -> Lease {
        self.lease_of(session)
    }

    fn residency(&self) -> Residency {
        let Some(map) = self.maps.cached() else {
            return Residency::default();
        };
        let regions = match self.links.regions() {
            // Without a certificate, the process runs beside its nodes and holds what they hold.
            None => map.nodes.iter().map(|it| it.region.clone()).collect(),
            Some([]) if map.members.residency.enforcement() != Enforcement::Strict => {
                self.config.region.iter().cloned().collect()
            }
            Some(regions) => regions.into(),
        };
        Residency {
            map: Some(map),
            regions,
        }
    }
}
