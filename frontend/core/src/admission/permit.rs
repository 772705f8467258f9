use std::collections::HashMap;
use std::future::Future;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use hyper::body::Body as _;
use runtime::{Clock, Runtime};
use tokio::sync::oneshot;

use super::held::Held;
use super::queue::{Queue, Ticket};
use super::{AdmissionError, Claim, Cost, KindMetrics, Limits, Tenant};
use crate::limits::{LONG_QUEUE, QUEUE_TIMEOUT, SLOW_AFTER, SMALL_ANSWER_BYTES};

/// Lets requests of one kind work when it is their turn. Clones share it.
#[derive(Clone, Debug)]
pub struct Admission {
    state: Arc<Mutex<State>>,
    metrics: KindMetrics,
    clock: Arc<dyn Clock>,
    patience: Duration,
}

#[derive(Debug)]
struct State {
    queue: Queue,
    /// How those who wait are told.
    calls: HashMap<Ticket, oneshot::Sender<()>>,
}

/// A turn; ends when dropped.
#[derive(Debug)]
pub struct Permit {
    admission: Admission,
    claim: Claim,
    /// Its client is slower than the server, so that others may work beside it.
    is_resting: bool,
}

/// A place among those who wait, given up when dropped.
struct Place<'a> {
    admission: &'a Admission,
    claim: Claim,
    ticket: Ticket,
    /// Whether the ticket was used or given back.
    is_over: bool,
}

impl Admission {
    pub(crate) fn new(limits: Limits, metrics: KindMetrics, clock: Arc<dyn Clock>) -> Self {
        let state = State {
            queue: Queue::new(limits),
            calls: HashMap::new(),
        };
        Self {
            state: Arc::new(Mutex::new(state)),
            metrics,
            clock,
            patience: QUEUE_TIMEOUT,
        }
    }

    /// The same, where a request waits so long for its turn.
    pub(crate) fn with_timeout(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Waits for a turn, and not for ever.
    pub async fn enter(&self, tenant: Tenant, cost: Cost) -> Result<Permit, AdmissionError> {
        self.admit(tenant.asks(cost)).await
    }

    /// The same for a request that may be about a repository.
    pub async fn admit(&self, claim: Claim) -> Result<Permit, AdmissionError> {
        let entered = self.enter_within(claim, self.patience).await;
        if let Err(refused) = &entered {
            self.metrics.refused(*refused);
        }
        entered
    }

    /// Refuses a request that only announces one of this kind, if those before it
    /// wait for long. Git comes back when it is refused here, and gives up when it
    /// is refused later.
    pub fn check_capacity(&self, claim: Claim) -> Result<(), AdmissionError> {
        let now = self.clock.monotonic();
        let foreseen = self.lock().queue.check_capacity(claim, now, LONG_QUEUE);
        foreseen.map_or(Ok(()), |refused| {
            self.metrics.refused(refused);
            Err(refused)
        })
    }

    async fn enter_within(
        &self,
        claim: Claim,
        patience: Duration,
    ) -> Result<Permit, AdmissionError> {
        let (call, called) = oneshot::channel();
        let mut place = {
            let mut state = self.lock();
            let claim = state.queue.counted(claim);
            let ticket = state.queue.arrive(claim, self.clock.monotonic());
            state.calls.insert(ticket, call);
            state.admit();
            if let Some(refused) = state.queue.turn_away(claim.tenant, ticket) {
                state.calls.remove(&ticket);
                return Err(refused);
            }
            self.metrics.waiting.inc();
            Place {
                admission: self,
                claim,
                ticket,
                is_over: false,
            }
        };
        let in_time = tokio::select! {
            biased;
            _ = called => true,
            () = self.clock.sleep(patience) => false,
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
            if let Some(call) = self.calls.remove(&ticket) {
                // Whoever does not listen any more gives the turn back.
                let _gone = call.send(());
            }
        }
    }
}

impl Permit {
    /// Does the work of a turn. While `is_behind` says that the client takes less
    /// than there is for it, or sends less than is waited for, others work as
    /// well: a hundred slow connections are no work.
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
                () = clock.sleep(SLOW_AFTER) => self.set_resting(is_behind()),
            }
        }
    }

    /// Keeps the turn until the client has taken a large answer, which is in memory
    /// as long, and counts it by its length.
    pub fn hold_until_sent(mut self, answer: Response) -> Response {
        let bytes = answer.body().size_hint().lower();
        if bytes <= SMALL_ANSWER_BYTES {
            return answer;
        }
        let cost = Cost::of_memory(bytes);
        let mut state = self.admission.lock();
        self.claim = state.queue.weigh(self.claim, cost);
        // It may be less than was thought.
        state.admit();
        drop(state);
        answer.map(|body| Body::new(Held::new(body, self)))
    }

    /// Lasts as long as an answer that is made while it is taken.
    pub fn hold_while_streaming(self, runtime: &Runtime, answer: Body) -> Body {
        let (held, dropped) = oneshot::channel::<()>();
        let answer = Held::new(answer, held);
        let is_behind = answer.watch();
        let lasting = async move {
            let _dropped = self.during(dropped, is_behind).await;
        };
        runtime.tasks.spawn("turn", Box::pin(lasting));
        Body::new(answer)
    }

    fn set_resting(&mut self, is_resting: bool) {
        if is_resting == self.is_resting {
            return;
        }
        let mut state = self.admission.lock();
        if is_resting {
            self.is_resting = state.queue.rest(self.claim);
            state.admit();
        } else {
            state.queue.resume(self.claim);
            self.is_resting = false;
        }
    }
}

impl Place<'_> {
    /// It is this one's turn.
    fn permit(&mut self) -> Permit {
        self.is_over = true;
        self.admission.metrics.working.inc();
        Permit {
            admission: self.admission.clone(),
            claim: self.claim,
            is_resting: false,
        }
    }

    /// Waits no longer, unless the turn came just now.
    fn give_up(&mut self) -> Result<Permit, AdmissionError> {
        let refused = {
            let mut state = self.admission.lock();
            let refused = state.queue.give_up(self.claim.tenant, self.ticket);
            if refused.is_some() {
                state.calls.remove(&self.ticket);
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

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.admission.metrics.waiting.dec();
        if !self.is_over {
            // The client is gone. A turn that came just now ends at once.
            let _permit = self.give_up();
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.admission.metrics.working.dec();
        let mut state = self.admission.lock();
        state.queue.leave(self.claim, self.is_resting);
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
    use crate::limits::{LONG_QUEUE, SLOW_AFTER, SMALL_ANSWER_BYTES};

    const LIMITS: Limits = Limits {
        working: 2,
        share: 1,
        repository: 2,
        programs: 2,
        resting: 2,
        waiting: 8,
        waiting_of_tenant: 8,
    };
    const SOON: Duration = Duration::from_millis(5);
    const LATE: Duration = Duration::from_secs(600);

    fn claim(number: u8) -> Claim {
        Tenant::numbered(number).asks(Cost::ONE)
    }

    #[tokio::test]
    async fn who_waits_too_long_is_turned_away_with_the_reason() {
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
        // It goes after its turn has come, but before it has seen that.
        drop(first);
        drop(second);
        assert!(third.await.is_ok());
        assert_eq!(metrics.working.get(), 0);
        assert!(admission.lock().calls.is_empty());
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
    async fn an_answer_that_is_less_than_was_thought_makes_room() {
        let metrics = AdmissionMetrics::default().of("pages");
        let limits = Limits { share: 2, ..LIMITS };
        let admission = Admission::new(limits, metrics, Runtime::real().clock);
        let large = Tenant::numbered(1).asks(Cost::of_memory(4 << 20));
        let first = admission.admit(large).await.unwrap();
        let mut second = Box::pin(admission.enter_within(claim(2), LATE));
        assert!(second.as_mut().now_or_never().is_none());
        let bytes = usize::try_from(SMALL_ANSWER_BYTES).unwrap() + 1;
        let _answer = first.hold_until_sent(Response::new(Body::from(vec![0; bytes])));
        assert!(second.now_or_never().is_some());
    }

    #[tokio::test]
    async fn who_announces_what_would_wait_for_long_is_told_so() {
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
