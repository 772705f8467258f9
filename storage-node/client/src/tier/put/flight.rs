//! The exchanges of one put that are under way.

use std::collections::BTreeMap;
use std::fmt;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use chunking::Chunk;
use futures_util::future::select;
use runtime::{Runtime, TaskHandle};
use storage_node_api::content::Session;
use storage_node_api::map;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tracing::Instrument;

use super::super::client::Client;
use super::super::links::Links;
use super::super::pace::Deadline;
use super::exchange::{Exchange, REPORTS, Report};
use super::probe::Probe;
use super::questions::Questions;

/// The most bytes of chunks that may still be on their way to nodes although
/// their put has returned. A copy that finds no room is left to the node's own
/// repair.
const STRAGGLER_BYTES: usize = 32 << 20;

/// Room for exchanges that go on after their put has returned.
pub(in super::super) struct Stragglers(Arc<Semaphore>);

impl Default for Stragglers {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(STRAGGLER_BYTES)))
    }
}

impl Stragglers {
    fn room(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        let bytes = u32::try_from(bytes).ok()?;
        Arc::clone(&self.0).try_acquire_many_owned(bytes).ok()
    }
}

impl fmt::Debug for Stragglers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Stragglers")
            .field(&self.0.available_permits())
            .finish()
    }
}

/// Exchanges of one batch with several nodes. Those that are under way when it
/// is dropped are broken off.
pub(super) struct Flight {
    links: Arc<dyn Links>,
    runtime: Runtime,
    patience: Duration,
    hedge: Duration,
    deadline: Deadline,
    session: Session,
    batch: Arc<[Chunk]>,
    questions: Arc<Questions>,
    sender: mpsc::Sender<Report>,
    reports: mpsc::Receiver<Report>,
    tasks: Vec<TaskHandle>,
    /// For each other region and chunk, whether the first exchange there has delivered it.
    deliveries: BTreeMap<String, BTreeMap<usize, watch::Receiver<bool>>>,
    /// Filled once the put has returned; the last exchange to end gives it back.
    room: Arc<OnceLock<OwnedSemaphorePermit>>,
}

impl Flight {
    pub(super) fn new(
        client: &Client,
        session: &Session,
        batch: &Arc<[Chunk]>,
        deadline: &Deadline,
    ) -> Self {
        let (sender, reports) = mpsc::channel(REPORTS);
        Self {
            links: Arc::clone(&client.links),
            runtime: client.runtime.clone(),
            patience: client.config.patience,
            hedge: client.config.hedge,
            deadline: deadline.clone(),
            session: *session,
            batch: Arc::clone(batch),
            questions: Arc::clone(&client.questions),
            sender,
            reports,
            tasks: Vec::new(),
            deliveries: BTreeMap::new(),
            room: Arc::default(),
        }
    }

    /// Begins to make a node hold these chunks of the batch.
    pub(super) fn launch(&mut self, node: &map::Node, chunks: Vec<usize>) {
        self.spawn(node, chunks, Vec::new(), None, None);
    }

    /// Like [`launch`](Self::launch) for a node in another region, which pulls what was sent to its neighbours.
    pub(super) fn launch_remote(&mut self, node: &map::Node, chunks: Vec<usize>) {
        let region = self.deliveries.entry(node.region.clone()).or_default();
        let (sent, new): (Vec<_>, Vec<_>) =
            chunks.into_iter().partition(|it| region.contains_key(it));
        let earlier = Vec::from_iter(sent.iter().map(|it| region[it].clone()));
        if !new.is_empty() {
            let (delivered, delivery) = watch::channel(false);
            region.extend(new.iter().map(|it| (*it, delivery.clone())));
            let probe = self.probe(node);
            self.spawn(node, new, Vec::new(), Some(delivered), Some(probe));
        }
        if !sent.is_empty() {
            let probe = self.probe(node);
            self.spawn(node, sent, earlier, None, Some(probe));
        }
    }

    fn probe(&self, node: &map::Node) -> Probe {
        Probe {
            id: node.id,
            node: self.links.node(node),
            session: self.session,
            clock: Arc::clone(&self.runtime.clock),
            interval: self.hedge,
            timeout: self.patience / 3,
            reports: self.sender.clone(),
        }
    }

    fn spawn(
        &mut self,
        node: &map::Node,
        chunks: Vec<usize>,
        earlier: Vec<watch::Receiver<bool>>,
        delivered: Option<watch::Sender<bool>>,
        probe: Option<Probe>,
    ) {
        let mut exchange = Exchange::new(
            node,
            self.links.node(node),
            self.session,
            (Arc::clone(&self.batch), chunks),
            Arc::clone(&self.questions),
            self.sender.clone(),
        );
        let (clock, patience) = (Arc::clone(&self.runtime.clock), self.patience);
        let deadline = self.deadline.clone();
        let room = Arc::clone(&self.room);
        let put = async move {
            let work = pin!(async move {
                exchange.pull_after(earlier, patience, &deadline).await;
                exchange.run(clock, patience, deadline, delivered).await;
            });
            match probe {
                Some(probe) => _ = select(work, pin!(probe.run())).await,
                None => work.await,
            }
            drop(room);
        };
        let put = Box::pin(put.in_current_span());
        let task = self.runtime.tasks.spawn("put chunks to a node", put);
        self.tasks.push(task);
    }

    /// The next news, or nothing once no time is left.
    pub(super) async fn next(&mut self) -> Option<Report> {
        let left = self.deadline.left();
        self.deadline.within(left, self.reports.recv()).await?
    }

    /// News that is here already.
    pub(super) fn try_next(&mut self) -> Option<Report> {
        self.reports.try_recv().ok()
    }

    /// Lets what is under way go on by itself, if there is room.
    pub(super) fn detach(mut self, stragglers: &Stragglers) {
        let bytes = self.batch.iter().map(|chunk| chunk.bytes.len()).sum();
        if self.tasks.iter().all(TaskHandle::is_finished) {
            return;
        }
        if let Some(room) = stragglers.room(bytes) {
            // It is empty: a flight is detached once, and filled nowhere else.
            drop(self.room.set(room));
            self.tasks.clear();
        }
    }
}

impl Drop for Flight {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}
