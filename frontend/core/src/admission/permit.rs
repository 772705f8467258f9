use std::collections::HashMap;
use std::future::Future;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use hyper::body::Body as _;
use platform_resources::{Scheduler, Work};
use runtime::{Clock, Runtime};
use tokio::sync::oneshot;

use super::held::Held;
use super::queue::{Queue, Ticket};
use super::{AdmissionError, Claim, Cost, KindMetrics, Limits, Tenant};
use crate::limits::{
    GIT_QUEUE_TIMEOUT, LONG_QUEUE, QUEUE_TIMEOUT, SLOW_AFTER, SMALL_RESPONSE_BYTES,
};

/// Admission control for one kind of request. Clones share the queue.
#[derive(Clone, Debug)]
pub struct Admission {
    state: Arc<Mutex<State>>,
    metrics: KindMetrics,
    clock: Arc<dyn Clock>,
    timeout: Duration,
    is_for_transfers: bool,
}

#[derive(Debug)]
struct State {
    queue: Queue,
    /// Wakes each queued request.
    wakers: HashMap<Ticket, oneshot::Sender<()>>,
}

/// Permission to run, released on drop.
#[derive(Debug)]
pub struct Permit {
    admission: Admission,
    claim: Claim,
    /// The client is slower than the server, so the capacity is lent to others.
    is_lent: bool,
}

/// A request's entry in the queue, removed on drop.
struct QueueEntry<'a> {
    admission: &'a Admission,
    claim: Claim,
    ticket: Ticket,
    /// Whether the ticket was used or withdrawn.
    is_over: bool,
}

impl Admission {
    pub(crate) fn new(limits: Limits, metrics: KindMetrics, clock: Arc<dyn Clock>) -> Self {
        let state = State {
            queue: Queue::new(limits),
            wakers: HashMap::new(),
        };
        Self {
            state: Arc::new(Mutex::new(state)),
            metrics,
            clock,
            timeout: QUEUE_TIMEOUT,
            is_for_transfers: false,
        }
    }

    /// Creates a pool for an expensive step that belongs to no frontend. Others come from [`crate::AppState::workers`].
    pub fn standalone(workers: u32, runtime: &Runtime) -> Self {
        let metrics = super::AdmissionMetrics::default().of("standalone");
        Self::new(
            Limits::of_workers(workers),
            metrics,
            Arc::clone(&runtime.clock),
        )
    }

    /// Orders the queue by the scheduler's measurements.
    pub(crate) fn with_scheduler(self, scheduler: &Scheduler) -> Self {
        self.lock().queue.scheduler = Some(scheduler.clone());
        self
    }

    /// Makes it a pool of clones, pushes, downloads or uploads.
    pub(crate) fn for_transfers(self) -> Self {
        Self {
            is_for_transfers: true,
            ..self.with_timeout(GIT_QUEUE_TIMEOUT)
        }
    }

    /// Returns whether no request has a permit.
    pub fn is_idle(&self) -> bool {
        self.metrics.working.get() == 0
    }

    /// Sets how long a request may wait in the queue.
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Waits for a permit, up to the timeout.
    #[boxed::future]
    pub async fn enter(&self, tenant: Tenant, cost: Cost) -> Result<Permit, AdmissionError> {
        self.admit(tenant.asks(cost)).await
    }

    /// Like [`enter`](Self::enter), for a claim that may name a repository.
    #[boxed::future]
    pub async fn admit(&self, claim: Claim) -> Result<Permit, AdmissionError> {
        let permit = self.enter_within(claim, self.timeout).await;
        let permit = permit.map_err(|reason| self.refuse(claim.tenant, reason))?;
        if let Some(work) =
            Work::current().filter(|it| claim.tenant.assign(it, self.is_for_transfers))
        {
            // Git cannot retry at this point, so a transfer is only delayed.
            let longest = if self.is_for_transfers {
                LONG_QUEUE
            } else {
                self.timeout
            };
            tokio::select! {
                biased;
                () = work.pace() => {}
                () = async { self.clock.sleep(longest).await } => if !self.is_for_transfers {
                    return Err(self.refuse(claim.tenant, AdmissionError::Share));
                }
            }
        }
        Ok(permit)
    }

    /// Waits for a permit for a step of the running request or job.
    #[boxed::future]
    pub async fn enter_step(&self) -> Result<Permit, AdmissionError> {
        let tenant = Tenant::current();
        let permit = self
            .enter_within(tenant.asks(Cost::ONE), self.timeout)
            .await;
        permit.map_err(|reason| self.refuse(tenant, reason))
    }

    /// Admits a claim at once if its tenant holds less than is free. Nothing may wait in such a pool.
    pub(super) fn try_enter(&self, claim: Claim) -> Option<Permit> {
        let mut state = self.lock();
        if !state.queue.holds_less_than_is_free(claim.tenant) {
            return None;
        }
        let ticket = state.queue.arrive(claim, self.clock.monotonic());
        state.admit();
        state
            .queue
            .give_up(claim.tenant, ticket)
            .is_none()
            .then(|| self.permit(claim))
    }

    fn permit(&self, claim: Claim) -> Permit {
        self.metrics.working.inc();
        Permit {
            admission: self.clone(),
            claim,
            is_lent: false,
        }
    }

    fn refuse(&self, tenant: Tenant, reason: AdmissionError) -> AdmissionError {
        self.metrics.refused(reason);
        if let Some(scheduler) = &self.lock().queue.scheduler {
            scheduler.count_refusal(tenant.id());
        }
        reason
    }

    /// Refuses a request that precedes one of this kind if the queue is already slow. Git retries
    /// when its first request is refused, but gives up on a later one.
    pub fn check_capacity(&self, claim: Claim) -> Result<(), AdmissionError> {
        let now = self.clock.monotonic();
        let blocked = self.lock().queue.check_capacity(claim, now, LONG_QUEUE);
        blocked.map_or(Ok(()), |refused| {
            self.metrics.refused(refused);
            Err(refused)
        })
    }

    async fn enter_within(
        &self,
        claim: Claim,
        timeout: Duration,
    ) -> Result<Permit, AdmissionError> {
        let (waker, woken) = oneshot::channel();
        let mut place = {
            let mut state = self.lock();
            let claim = state.queue.capped(claim);
            let ticket = state.queue.arrive(claim, self.clock.monotonic());
            state.wakers.insert(ticket, waker);
            state.admit();
            if let Some(refused) = state.queue.reject_if_full(claim.tenant, ticket) {
                state.wakers.remove(&ticket);
                return Err(refused);
            }
            self.metrics.waiting.inc();
            QueueEntry {
                admission: self,
                claim,
                ticket,
                is_over: false,
            }
        };
        let in_time = tokio::select! {
            biased;
            _ = woken => true,
            () = self.clock.sleep(timeout) => false,
        };
        if in_time {
            Ok(place.permit())
        } else {
            place.give_up()
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn admit(&mut self) {
        for ticket in self.queue.admit() {
            if let Some(waker) = self.wakers.remove(&ticket) {
                // If the request is gone, dropping its entry releases the permit.
                let _gone = waker.send(());
            }
        }
    }
}

impl Permit {
    /// Runs `work` under the permit. While `is_behind` reports that the client reads or sends
    /// slowly, the capacity is lent to others: slow connections cost no work.
    pub async fn during<T>(
        mut self,
        work: impl Future<Output = T> + Send,
        is_behind: impl Fn() -> bool + Send,
    ) -> T {
        let mut work = pin!(work);
        let clock = Arc::clone(&self.admission.clock);
        loop {
            tokio::select! {
                biased;
                done = &mut work => return done,
                () = clock.sleep(SLOW_AFTER) => self.set_lent(is_behind()),
            }
        }
    }

    /// Holds the permit, weighted by size, until a large in-memory response has been sent.
    pub fn hold_until_sent(mut self, response: Response) -> Response {
        let bytes = response.body().size_hint().lower();
        if bytes <= SMALL_RESPONSE_BYTES {
            return response;
        }
        let cost = Cost::of_memory(bytes);
        let mut state = self.admission.lock();
        self.claim = state.queue.set_cost(self.claim, cost);
        // The real cost may be lower than the estimate.
        state.admit();
        drop(state);
        response.map(|body| Body::new(Held::new(body, self)))
    }

    /// Holds the permit for as long as a streamed body lives.
    pub fn hold_while_streaming(self, runtime: &Runtime, response: Body) -> Body {
        let (held, dropped) = oneshot::channel::<()>();
        let response = Held::new(response, held);
        let is_behind = response.watch();
        let lasting = async move {
            let _dropped = self.during(dropped, is_behind).await;
        };
        runtime.tasks.spawn("turn", Box::pin(lasting));
        Body::new(response)
    }

    fn set_lent(&mut self, is_lent: bool) {
        if is_lent == self.is_lent {
            return;
        }
        let mut state = self.admission.lock();
        if is_lent {
            self.is_lent = state.queue.lend(self.claim);
            state.admit();
        } else {
            state.queue.resume(self.claim);
            self.is_lent = false;
        }
    }
}

impl QueueEntry<'_> {
    /// Turns the entry into a permit.
    fn permit(&mut self) -> Permit {
        self.is_over = true;
        self.admission.permit(self.claim)
    }

    /// Leaves the queue, unless the request has just been admitted.
    fn give_up(&mut self) -> Result<Permit, AdmissionError> {
        let refused = {
            let mut state = self.admission.lock();
            let refused = state.queue.give_up(self.claim.tenant, self.ticket);
            if refused.is_some() {
                state.wakers.remove(&self.ticket);
                // The next one may be one that fits where this did not.
                state.admit();
            }
            refused
        };
        match refused {
            None => Ok(self.permit()),
            Some(refused) => {
                self.is_over = true;
                Err(refused)
            }
        }
    }
}

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        self.admission.metrics.waiting.dec();
        if !self.is_over {
            // The client is gone. A permit that was just granted is released.
            let _permit = self.give_up();
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.admission.metrics.working.dec();
        let mut state = self.admission.lock();
        state.queue.leave(self.claim, self.is_lent);
        state.admit();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::Duration;

    use axum::body::Body;
    use axum::response::Response;
    use futures_util::FutureExt;
    use runtime::Runtime;
    use tokio::sync::oneshot;

    use super::{Admission, AdmissionError};
    use crate::admission::{AdmissionMetrics, Claim, Cost, Limits, Tenant};
    use crate::limits::{LONG_QUEUE, SLOW_AFTER, SMALL_RESPONSE_BYTES};

    const LIMITS: Limits = Limits {
        working: 2,
        share: 1,
        repository: 2,
        programs: 2,
        lent: 2,
        waiting: 8,
        waiting_of_tenant: 8,
    };
    const SOON: Duration = Duration::from_millis(5);
    const LATE: Duration = Duration::from_secs(600);

    fn claim(number: u8) -> Claim {
        Tenant::numbered(number).asks(Cost::ONE)
    }

    #[tokio::test]
    async fn a_timeout_reports_the_blocking_limit() {
        let metrics = AdmissionMetrics::default().of("fetch");
        let admission = Admission::new(LIMITS, metrics.clone(), Runtime::real().clock);
        let enter = |number| admission.enter_within(claim(number), SOON);
        let first = enter(1).await.unwrap();
        assert_eq!(enter(1).await.err(), Some(AdmissionError::Share));
        let second = enter(2).await.unwrap();
        assert_eq!(metrics.working.get(), 2);
        assert_eq!(enter(3).await.err(), Some(AdmissionError::Overloaded));
        drop(first);
        assert!(enter(3).await.is_ok());
        drop(second);
        assert_eq!(metrics.working.get(), 0);
    }

    #[tokio::test]
    async fn a_client_that_goes_away_while_it_waits_leaves_its_place() {
        let metrics = AdmissionMetrics::default().of("fetch");
        let admission = Admission::new(LIMITS, metrics.clone(), Runtime::real().clock);
        let first = admission.admit(claim(1)).await.unwrap();
        let mut second = Box::pin(admission.enter_within(claim(1), LATE));
        assert!(second.as_mut().now_or_never().is_none());
        let third = admission.enter_within(claim(1), LATE);
        let mut third = Box::pin(third);
        assert!(third.as_mut().now_or_never().is_none());
        // The request is dropped after it was admitted, but before it has noticed.
        drop(first);
        drop(second);
        assert!(third.await.is_ok());
        assert_eq!(metrics.working.get(), 0);
        assert!(admission.lock().wakers.is_empty());
    }

    #[tokio::test]
    async fn others_work_while_a_client_is_slow() {
        let (runtime, clock) = Runtime::simulated(1);
        let metrics = AdmissionMetrics::default().of("fetch");
        let admission = Admission::new(LIMITS, metrics, runtime.clock);
        let slow = Arc::new(AtomicBool::new(true));
        let (done, end) = oneshot::channel::<()>();
        let first = admission.admit(claim(1)).await.unwrap();
        let is_slow = Arc::clone(&slow);
        let working = tokio::spawn(first.during(end, move || is_slow.load(Ordering::Relaxed)));
        let mut second = Box::pin(admission.enter_within(claim(1), LATE));
        assert!(second.as_mut().now_or_never().is_none(), "it has its share");
        tokio::task::yield_now().await;
        clock.advance(SLOW_AFTER);
        tokio::task::yield_now().await;
        let second = second.await.unwrap();
        slow.store(false, Ordering::Relaxed);
        clock.advance(SLOW_AFTER);
        tokio::task::yield_now().await;
        drop(second);
        let third = admission.enter_within(claim(1), LATE).now_or_never();
        assert!(third.is_none(), "the first works again");
        done.send(()).unwrap();
        working.await.unwrap().unwrap();
        assert!(admission.admit(claim(1)).await.is_ok());
    }

    #[tokio::test]
    async fn a_response_below_its_estimate_frees_capacity() {
        let metrics = AdmissionMetrics::default().of("pages");
        let limits = Limits { share: 2, ..LIMITS };
        let admission = Admission::new(limits, metrics, Runtime::real().clock);
        let large = Tenant::numbered(1).asks(Cost::of_memory(4 << 20));
        let first = admission.admit(large).await.unwrap();
        let mut second = Box::pin(admission.enter_within(claim(2), LATE));
        assert!(second.as_mut().now_or_never().is_none());
        let bytes = usize::try_from(SMALL_RESPONSE_BYTES).unwrap() + 1;
        let _answer = first.hold_until_sent(Response::new(Body::from(vec![0; bytes])));
        assert!(second.now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_slow_queue_refuses_the_first_request() {
        let (runtime, clock) = Runtime::simulated(1);
        let metrics = AdmissionMetrics::default().of("fetch");
        let admission = Admission::new(LIMITS, metrics, runtime.clock);
        let _first = admission.admit(claim(1)).await.unwrap();
        let mut second = Box::pin(admission.enter_within(claim(1), LATE));
        assert!(second.as_mut().now_or_never().is_none());
        assert_eq!(admission.check_capacity(claim(1)), Ok(()));
        clock.advance(LONG_QUEUE);
        assert_eq!(
            admission.check_capacity(claim(1)),
            Err(AdmissionError::Share)
        );
        assert_eq!(admission.check_capacity(claim(2)), Ok(()));
    }
}
