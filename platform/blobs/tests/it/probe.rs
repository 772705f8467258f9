//! A storage wrapper that counts calls, injects failures and pauses writes.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use storage_node_api::content::{BeginError, GetError, Held, PutError, Session};
use storage_node_api::map::ClusterMap;
use storage_node_api::metadata::{Batch, ExecuteError, Executed, QueryError, Rows, Statement};
use storage_node_api::order::{
    Answer, Command, Committed, ProposeError, Query, ReadError, Refusal, Reply, Request,
};
use storage_node_api::residency::Residency;
use storage_node_api::{Content, DedupDomain, Metadata, Order, ReadPoint, Slot};
use storage_node_memory::MemoryStorage;
use tokio::sync::oneshot;

/// A call that a test can pause before it takes effect.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Step {
    PutBlob,
    RemoveOwner,
    Batch,
    /// The first read of chunks after some were written.
    ReadBack,
    Get,
}

#[derive(Debug)]
pub(crate) struct Probe {
    pub(crate) inner: MemoryStorage,
    pub(crate) reads: AtomicU64,
    pub(crate) writes: AtomicU64,
    pub(crate) fetched_bytes: AtomicU64,
    /// Writes fail once `writes` has reached this.
    pub(crate) write_limit: AtomicU64,
    pub(crate) is_full: AtomicBool,
    pub(crate) is_unreadable: AtomicBool,
    /// Fails the next get, as if its chunks had been collected.
    pub(crate) fails_get: AtomicBool,
    /// Refuses the next `PutBlob` as if the storage tier's collector had moved on.
    pub(crate) expires_session: AtomicBool,
    /// The next puts refuse their session if their bit is set, lowest bit first.
    pub(crate) expiring_puts: AtomicU64,
    pub(crate) residency: Mutex<Residency>,
    pause: Mutex<Option<(Step, oneshot::Sender<oneshot::Sender<()>>)>>,
}

impl Probe {
    pub(crate) fn new(inner: MemoryStorage) -> Self {
        Self {
            inner,
            reads: 0.into(),
            writes: 0.into(),
            fetched_bytes: 0.into(),
            write_limit: u64::MAX.into(),
            is_full: false.into(),
            is_unreadable: false.into(),
            fails_get: false.into(),
            expires_session: false.into(),
            expiring_puts: 0.into(),
            residency: Mutex::default(),
            pause: Mutex::default(),
        }
    }

    /// Runs `paused` up to its first `step`, then `meanwhile`, then the rest of `paused`.
    pub(crate) async fn interleave<A, B>(
        &self,
        step: Step,
        paused: impl Future<Output = A>,
        meanwhile: impl Future<Output = B>,
    ) -> (A, B) {
        let (arrived, arrival) = oneshot::channel();
        *self.pause.lock().unwrap() = Some((step, arrived));
        let meanwhile = async {
            let _resume_on_drop = arrival.await.unwrap();
            meanwhile.await
        };
        tokio::join!(Box::pin(paused), Box::pin(meanwhile))
    }

    /// Returns whether the write may proceed.
    async fn admit(&self, step: Option<Step>) -> bool {
        self.wait_at(step).await;
        self.writes.fetch_add(1, SeqCst) < self.write_limit.load(SeqCst)
    }

    async fn wait_at(&self, step: Option<Step>) {
        let is_due = |(at, _): &mut (Step, _)| Some(*at) == step;
        let pause = self.pause.lock().unwrap().take_if(is_due);
        if let Some((_, arrived)) = pause {
            let (resume, resumed) = oneshot::channel();
            arrived.send(resume).unwrap();
            resumed.await.unwrap_err();
        }
    }
}

#[async_trait]
impl Content for Probe {
    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        self.inner.begin(domain).await
    }

    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError> {
        if let Some((step @ Step::ReadBack, _)) = &mut *self.pause.lock().unwrap() {
            *step = Step::Get;
        }
        let expiring = self
            .expiring_puts
            .try_update(SeqCst, SeqCst, |bits| Some(bits >> 1));
        if expiring.unwrap() & 1 == 1 {
            return Err(PutError::SessionExpired);
        }
        match self.is_full.load(SeqCst) {
            true => Err(PutError::Full),
            false => self.inner.put(session, chunks).await,
        }
    }

    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError> {
        self.wait_at(Some(Step::Get)).await;
        if self.is_unreadable.load(SeqCst) || self.fails_get.swap(false, SeqCst) {
            return Err(GetError::Unavailable);
        }
        let bytes = chunks.iter().map(|chunk| u64::from(chunk.length)).sum();
        self.fetched_bytes.fetch_add(bytes, SeqCst);
        self.inner.get(domain, chunks).await
    }

    fn residency(&self) -> Residency {
        self.residency.lock().unwrap().clone()
    }
}

#[async_trait]
impl Order for Probe {
    async fn propose(&self, slot: Slot, mut request: Request) -> Result<Committed, ProposeError> {
        let step = match request.command {
            Command::PutBlob { .. } => Some(Step::PutBlob),
            Command::RemoveOwner { .. } => Some(Step::RemoveOwner),
            _ => None,
        };
        if !self.admit(step).await {
            return Err(ProposeError::Full);
        }
        if step == Some(Step::PutBlob) && self.expires_session.swap(false, SeqCst) {
            request.command = Command::Unstage(storage_node_api::UploadId([0; 16]));
            let mut committed = self.inner.propose(slot, request).await?;
            committed.reply = Reply::Refused(Refusal::SessionExpired);
            return Ok(committed);
        }
        self.inner.propose(slot, request).await
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        self.reads.fetch_add(1, SeqCst);
        self.inner.read(slot, point, query).await
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.inner.map().await
    }
}

#[async_trait]
impl Metadata for Probe {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.reads.fetch_add(1, SeqCst);
        self.inner.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        match self.admit(Some(Step::Batch)).await {
            // PostgreSQL would refuse a deadline from the simulated clock, and the repeat would count as a write.
            true => {
                self.inner
                    .execute(Batch {
                        deadline: None,
                        ..batch
                    })
                    .await
            }
            false => Err(ExecuteError::Full),
        }
    }
}
