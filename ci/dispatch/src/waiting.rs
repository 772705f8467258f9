//! The runners that wait for a job on this frontend.
//!
//! While there are any, one task watches the queue. It reads the queue once for all of them, and offers
//! each job to one runner. Only other frontends compete for that job.

use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ci_engine::{Engine, JobId, QUEUE_TOPIC};
use frontend_core::request::Peer;
use platform_db::DbError;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::{Notify, oneshot};

use crate::connect::{Code, ConnectError};
use crate::limits::HELD_PER_RUNNER;
use crate::queue::{Cursor, Profile, QueuedJob};
use crate::runners::{Runner, RunnerId};

/// How often the queue is read without a notification.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Waiting {
    engine: Engine,
    state: Mutex<State>,
    wake: Notify,
    pub(crate) held: Gauge,
    pub(crate) offers: Counter,
}

#[derive(Debug, Default)]
struct State {
    /// The held requests by their order of arrival.
    waiters: BTreeMap<u64, Waiter>,
    arrivals: u64,
    /// The jobs that are being claimed.
    offered: HashSet<JobId>,
    /// The runners, with their revisions and addresses, that matched no job at the last scan.
    unmatched: HashSet<(RunnerId, i64, Peer)>,
    /// Whether the queue may have more jobs than at the last scan.
    has_changed: bool,
    is_watching: bool,
    is_closed: bool,
}

#[derive(Debug)]
struct Waiter {
    runner: Runner,
    peer: Peer,
    /// Whether it leaves after one scan.
    is_brief: bool,
    offer: oneshot::Sender<Offer>,
}

impl Waiter {
    fn key(&self) -> (RunnerId, i64, Peer) {
        (self.runner.id, self.runner.revision, self.peer)
    }
}

/// The sole right on this frontend to claim a job. Dropping it unused lets other runners have the job.
#[derive(Debug)]
pub(crate) struct Offer {
    pub(crate) job: JobId,
    /// Whether the job has left the queue.
    pub(crate) is_used: bool,
    waiting: Arc<Waiting>,
}

impl Drop for Offer {
    fn drop(&mut self) {
        self.waiting.lock().offered.remove(&self.job);
        if !self.is_used {
            self.waiting.note_change();
        }
    }
}

/// Removes a waiter when its request ends in any way.
struct Ticket<'a>(&'a Waiting, u64);

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        let waiter = self.0.lock().waiters.remove(&self.1);
        drop(waiter);
        self.0.held.dec();
        self.0.wake.notify_one();
    }
}

impl Waiting {
    pub(crate) fn new(engine: Engine) -> Arc<Self> {
        let (held, offers) = Default::default();
        Arc::new(Self {
            engine,
            state: Mutex::default(),
            wake: Notify::new(),
            held,
            offers,
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note_change(&self) {
        self.lock().has_changed = true;
        self.wake.notify_one();
    }

    pub(crate) fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        state.waiters.clear();
    }

    /// Waits for an offer, for `hold` of real time since that is what the client measures. Without any
    /// time, it waits for one scan of the queue.
    pub(crate) async fn next_offer(
        self: &Arc<Self>,
        runner: &Runner,
        peer: Peer,
        hold: Duration,
    ) -> Result<Option<Offer>, ConnectError> {
        let (offer, offered) = oneshot::channel();
        let (_ticket, is_first) = {
            let mut state = self.lock();
            if state.is_closed {
                return Err(ConnectError::new(
                    Code::Unavailable,
                    "the server is shutting down",
                ));
            } else if state
                .waiters
                .values()
                .filter(|it| it.runner.id == runner.id)
                .count()
                >= HELD_PER_RUNNER
            {
                let message =
                    format!("a runner has at most {HELD_PER_RUNNER} open requests for tasks");
                return Err(ConnectError::new(Code::ResourceExhausted, message));
            }
            state.arrivals += 1;
            let number = state.arrivals;
            state.waiters.insert(
                number,
                Waiter {
                    runner: runner.clone(),
                    peer,
                    is_brief: hold.is_zero(),
                    offer,
                },
            );
            self.held.inc();
            (
                Ticket(self, number),
                !std::mem::replace(&mut state.is_watching, true),
            )
        };
        if is_first {
            self.engine
                .db
                .runtime()
                .tasks
                .spawn("CI queue", Box::pin(Arc::clone(self).run()));
        }
        self.wake.notify_one();
        Ok(match hold.is_zero() {
            true => offered.await.ok(),
            false => tokio::time::timeout(hold, offered)
                .await
                .ok()
                .and_then(Result::ok),
        })
    }

    async fn run(self: Arc<Self>) {
        let watching = async {
            let mut watch = self.engine.db.watch(QUEUE_TOPIC);
            loop {
                watch.wait(POLL_INTERVAL).await;
                self.note_change();
            }
        };
        let scanning = async {
            while let Some(candidates) = self.candidates() {
                if !candidates.is_empty() {
                    let result = self.scan(&candidates).await;
                    if let Err(error) = result {
                        tracing::warn!(%error, "cannot read the queue of CI jobs");
                    }
                    self.finish_scan(&candidates);
                }
                self.wake.notified().await;
            }
        };
        tokio::select! {
            () = watching => {}
            () = scanning => {}
        }
    }

    /// Returns the waiters for which a scan may find a job, or `None` if the task is to end.
    fn candidates(&self) -> Option<Vec<u64>> {
        let mut state = self.lock();
        if std::mem::take(&mut state.has_changed) || state.waiters.is_empty() {
            state.unmatched.clear();
        }
        state.is_watching = !state.waiters.is_empty();
        let open = state
            .waiters
            .iter()
            .filter(|(_, it)| it.is_brief || !state.unmatched.contains(&it.key()));
        state
            .is_watching
            .then(|| open.map(|(number, _)| *number).collect())
    }

    async fn scan(self: &Arc<Self>, candidates: &[u64]) -> Result<(), DbError> {
        let (mut cursor, mut open) = (Cursor::default(), candidates.to_vec());
        while !open.is_empty() {
            // A claim that ends during the query may still appear in its result.
            let claimed = self.lock().offered.clone();
            let Some(jobs) = cursor.next(&self.engine).await? else {
                break;
            };
            for job in jobs.iter().filter(|job| !claimed.contains(&job.id)) {
                if let Some(waiter) = self.choose(job, &mut open) {
                    self.offers.inc();
                    // If the request has just ended, dropping the offer starts another scan.
                    drop(waiter.offer.send(Offer {
                        job: job.id,
                        is_used: false,
                        waiting: Arc::clone(self),
                    }));
                }
            }
        }
        Ok(())
    }

    /// Removes the waiter that gets a job: of those that match, the one that has waited longest.
    fn choose(&self, job: &QueuedJob, open: &mut Vec<u64>) -> Option<Waiter> {
        let mut state = self.lock();
        let matches = |it: &Waiter| {
            !it.runner.is_disabled
                && it.runner.pause.is_none()
                && Profile::of(&it.runner, it.peer).matches(job)
        };
        let index = open
            .iter()
            .position(|number| state.waiters.get(number).is_some_and(matches))?;
        state
            .offered
            .insert(job.id)
            .then(|| state.waiters.remove(&open.remove(index)))?
    }

    /// Lets the candidates that got nothing rest until the queue changes.
    fn finish_scan(&self, candidates: &[u64]) {
        let mut state = self.lock();
        for number in candidates {
            let Some((key, is_brief)) = state.waiters.get(number).map(|it| (it.key(), it.is_brief))
            else {
                continue;
            };
            state.unmatched.insert(key);
            if is_brief {
                state.waiters.remove(number);
            }
        }
    }
}
