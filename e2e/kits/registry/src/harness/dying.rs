//! A frontend that dies in the middle of a request.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::SeqCst};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use platform_testkit::{Request, Response, TestForge};
use storage_node_api::map::ClusterMap;
use storage_node_api::{
    Content, DedupDomain, Metadata, Order, ReadPoint, Slot, Storage, content, metadata, order,
};
use tokio::sync::Notify;

use super::{Harness, start_forge};

/// The storage of a process that is killed after some writes: the last one is applied but never
/// acknowledged, and no clean-up can follow it.
#[derive(Debug)]
struct DyingStorage {
    inner: Arc<dyn Storage>,
    writes_left: AtomicI64,
    died: Notify,
}

impl DyingStorage {
    async fn write<T>(&self, write: impl Future<Output = T>) -> T {
        match self.writes_left.fetch_sub(1, SeqCst) {
            2.. => return write.await,
            1 => {
                write.await;
                self.died.notify_one();
            }
            _ => {}
        }
        std::future::pending().await
    }
}

impl Harness {
    /// Sends a request as alice to a new frontend that dies at its `writes`th write. Returns the
    /// response if it comes first.
    #[boxed::future]
    pub async fn send_to_dying_frontend(&self, request: Request, writes: i64) -> Option<Response> {
        let inner = Arc::clone(&self.forge.storage);
        let storage = Arc::new(DyingStorage {
            inner,
            writes_left: i64::MAX.into(),
            died: Notify::new(),
        });
        let builder = TestForge::builder().storage(Arc::clone(&storage) as _);
        let (frontend, _) = start_forge(
            self.server.formats,
            builder,
            registry_core::Config::default(),
            Vec::new,
        )
        .await;
        frontend.run_jobs().await;
        storage.writes_left.store(writes, SeqCst);
        tokio::select! {
            response = frontend.send(request.token(&self.token)) => Some(response),
            () = storage.died.notified() => None,
        }
    }
}

#[async_trait]
impl Metadata for DyingStorage {
    async fn query(
        &self,
        at: ReadPoint,
        query: metadata::Statement,
    ) -> Result<metadata::Rows, metadata::QueryError> {
        self.inner.query(at, query).await
    }

    async fn execute(
        &self,
        batch: metadata::Batch,
    ) -> Result<metadata::Executed, metadata::ExecuteError> {
        self.write(self.inner.execute(batch)).await
    }

    async fn watch(
        &self,
        topic: &str,
        after: metadata::WatchCursor,
        timeout: Duration,
    ) -> metadata::WatchCursor {
        self.inner.watch(topic, after, timeout).await
    }
}

#[async_trait]
impl Content for DyingStorage {
    async fn put(
        &self,
        session: &content::Session,
        chunks: Vec<Chunk>,
    ) -> Result<Vec<content::Held>, content::PutError> {
        self.write(self.inner.put(session, chunks)).await
    }

    async fn get(
        &self,
        domain: DedupDomain,
        ids: &[ChunkRef],
    ) -> Result<Vec<Bytes>, content::GetError> {
        self.inner.get(domain, ids).await
    }

    async fn begin(&self, domain: DedupDomain) -> Result<content::Session, content::BeginError> {
        self.inner.begin(domain).await
    }
}

#[async_trait]
impl Order for DyingStorage {
    async fn map(&self) -> Result<ClusterMap, order::ReadError> {
        self.inner.map().await
    }

    async fn read(
        &self,
        slot: Slot,
        at: ReadPoint,
        query: order::Query,
    ) -> Result<order::Answer, order::ReadError> {
        self.inner.read(slot, at, query).await
    }

    async fn propose(
        &self,
        slot: Slot,
        request: order::Request,
    ) -> Result<order::Committed, order::ProposeError> {
        self.write(self.inner.propose(slot, request)).await
    }
}
