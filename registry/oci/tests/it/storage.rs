//! In-memory storage that can be full, counts queries, and lets a test act just before a batch.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use runtime::Runtime;
use storage_node_api::map::ClusterMap;
use storage_node_api::{
    Content, DedupDomain, Metadata, Order, ReadPoint, Slot, content, metadata, order,
};
use storage_node_memory::MemoryStorage;
use tokio::sync::oneshot;

type Pause = (&'static str, oneshot::Sender<oneshot::Sender<()>>);

#[derive(Debug)]
pub(crate) struct TestStorage {
    pub(crate) memory: MemoryStorage,
    pub(crate) full: AtomicBool,
    pub(crate) queries: Mutex<Vec<String>>,
    pause: Mutex<Option<Pause>>,
}

impl TestStorage {
    pub(crate) fn new(runtime: Runtime) -> Self {
        Self {
            memory: platform_testkit::storage(runtime),
            full: AtomicBool::new(false),
            queries: Mutex::default(),
            pause: Mutex::default(),
        }
    }

    /// Runs `request` until it sends a batch that contains `sql`, then `rival`, then the rest.
    pub(crate) async fn race<T>(
        &self,
        sql: &'static str,
        request: impl Future<Output = T>,
        rival: impl Future,
    ) -> T {
        let (paused, wait) = oneshot::channel();
        *self.pause.lock().unwrap() = Some((sql, paused));
        let rival = async {
            let resume = wait.await.unwrap();
            rival.await;
            resume.send(()).unwrap();
        };
        tokio::join!(request, rival).0
    }
}

#[async_trait]
impl Metadata for TestStorage {
    async fn query(
        &self,
        at: ReadPoint,
        statement: metadata::Statement,
    ) -> Result<metadata::Rows, metadata::QueryError> {
        self.queries.lock().unwrap().push(statement.sql.clone());
        self.memory.query(at, statement).await
    }

    async fn execute(
        &self,
        batch: metadata::Batch,
    ) -> Result<metadata::Executed, metadata::ExecuteError> {
        let matches = |pause: &mut Pause| batch.statements.iter().any(|s| s.sql.contains(pause.0));
        let pause = self.pause.lock().unwrap().take_if(matches);
        if let Some((_, paused)) = pause {
            let (resume, resumed) = oneshot::channel();
            paused.send(resume).unwrap();
            resumed.await.unwrap();
        }
        self.memory.execute(batch).await
    }

    async fn watch(
        &self,
        topic: &str,
        after: metadata::WatchCursor,
        timeout: Duration,
    ) -> metadata::WatchCursor {
        self.memory.watch(topic, after, timeout).await
    }
}

#[async_trait]
impl Content for TestStorage {
    async fn put(
        &self,
        session: &content::Session,
        chunks: Vec<Chunk>,
    ) -> Result<Vec<content::Held>, content::PutError> {
        if self.full.load(SeqCst) {
            return Err(content::PutError::Full);
        }
        self.memory.put(session, chunks).await
    }

    async fn get(
        &self,
        domain: DedupDomain,
        ids: &[ChunkRef],
    ) -> Result<Vec<Bytes>, content::GetError> {
        self.memory.get(domain, ids).await
    }

    async fn begin(&self, domain: DedupDomain) -> Result<content::Session, content::BeginError> {
        self.memory.begin(domain).await
    }
}

#[async_trait]
impl Order for TestStorage {
    async fn map(&self) -> Result<ClusterMap, order::ReadError> {
        self.memory.map().await
    }

    async fn read(
        &self,
        slot: Slot,
        at: ReadPoint,
        query: order::Query,
    ) -> Result<order::Answer, order::ReadError> {
        self.memory.read(slot, at, query).await
    }

    async fn propose(
        &self,
        slot: Slot,
        request: order::Request,
    ) -> Result<order::Committed, order::ProposeError> {
        self.memory.propose(slot, request).await
    }
}
