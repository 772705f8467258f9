//! The runtime itself and its production parts.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::runtime::{Handle, RuntimeFlavor};

use crate::random::SystemRandom;
use crate::simulated::{ManualClock, SimulatedTasks};
use crate::{BoxFuture, Clock, Random, SeededRandom, TaskHandle, Tasks, Timestamp};

/// Time, randomness and tasks, passed to whoever needs them. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Runtime {
    /// Where time comes from.
    pub clock: Arc<dyn Clock>,
    /// Where random bytes come from.
    pub random: Arc<dyn Random>,
    /// Where work runs.
    pub tasks: Arc<dyn Tasks>,
}

impl Runtime {
    /// The operating system's clock and randomness, and the tokio runtime that the caller is in.
    pub fn real() -> Self {
        Self {
            clock: Arc::new(SystemClock::start()),
            random: Arc::new(SystemRandom),
            tasks: Arc::new(TokioTasks),
        }
    }

    /// A runtime that is a function of `seed` and of the calls made to it and to the returned
    /// clock, provided it is used inside a current-thread tokio runtime: time moves only when
    /// the clock is advanced, randomness follows the seed, and blocking calls run in turn on the
    /// one thread, in the order in which they were started.
    pub fn simulated(seed: u64) -> (Self, ManualClock) {
        let clock = ManualClock::new();
        let runtime = Self {
            clock: Arc::new(clock.clone()),
            random: Arc::new(SeededRandom::new(seed)),
            tasks: Arc::new(SimulatedTasks),
        };
        (runtime, clock)
    }
}

/// The operating system's clocks and tokio's timer.
#[derive(Debug)]
struct SystemClock {
    started: Instant,
}

impl SystemClock {
    #[expect(
        clippy::disallowed_methods,
        reason = "this is the seam behind which the system's clock is read"
    )]
    fn start() -> Self {
        Self {
            started: Instant::now(),
        }
    }
}

impl Clock for SystemClock {
    #[expect(
        clippy::disallowed_methods,
        reason = "this is the seam behind which the system's clock is read"
    )]
    fn now(&self) -> Timestamp {
        let since = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or(Duration::ZERO);
        Timestamp(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    fn monotonic(&self) -> Duration {
        self.started.elapsed()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(duration))
    }
}

/// Tasks of the surrounding tokio runtime.
#[derive(Debug)]
struct TokioTasks;

impl Tasks for TokioTasks {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        TaskHandle::new(name, tokio::spawn(task))
    }

    fn blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) -> TaskHandle {
        TaskHandle::new(name, tokio::task::spawn_blocking(call))
    }

    fn in_place(&self, call: &mut dyn FnMut()) -> bool {
        let flavor = Handle::try_current().map(|handle| handle.runtime_flavor());
        if !matches!(flavor, Ok(RuntimeFlavor::MultiThread)) {
            return false;
        }
        let _place = Place;
        if IN_PLACE.fetch_add(1, Ordering::Relaxed) >= MAX_IN_PLACE {
            return false;
        }
        tokio::task::block_in_place(call);
        true
    }

    fn briefly(&self, call: &mut dyn FnMut()) -> bool {
        let others = Handle::try_current().is_ok_and(|handle| {
            handle.runtime_flavor() == RuntimeFlavor::MultiThread
                && handle.metrics().num_workers() > 1
        });
        if !others {
            return self.in_place(call);
        }
        // This thread may be the one that watches sockets and timers. Of two new tasks one is left to others: whoever
        // sleeps wakes for it, and then watches them.
        for _ in 0..2 {
            drop(tokio::spawn(async {}));
        }
        call();
        true
    }
}

/// Calls that block a thread which ran tasks. Each costs another thread, and those have an end: where the
/// disks hang, the others wait in the queue of blocking calls, and tasks go on.
static IN_PLACE: AtomicUsize = AtomicUsize::new(0);

/// The most of them.
const MAX_IN_PLACE: usize = 32;

/// One of them, until it is dropped.
struct Place;

impl Drop for Place {
    fn drop(&mut self) {
        IN_PLACE.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;
    use crate::{TaskFailed, run_blocking, run_briefly, run_in_place};

    #[tokio::test]
    async fn blocking_calls_return_their_value_and_report_panics() {
        let runtime = Runtime::real();
        let value = run_blocking(&*runtime.tasks, "add", || 40 + 2).await;
        assert_eq!(value, Ok(42));
        let failed = run_blocking(&*runtime.tasks, "bad", || -> u8 { panic!("on purpose") }).await;
        assert_eq!(failed, Err(TaskFailed::Panicked { name: "bad" }));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_short_call_stays_on_its_thread_and_may_panic() {
        let tasks = Runtime::real().tasks;
        let asked = tokio::spawn(async move {
            let here = std::thread::current().id();
            let ran = run_in_place(&*tasks, "look", || std::thread::current().id()).await;
            assert_eq!(ran, Ok(here));
            run_in_place(&*tasks, "bad", || -> u8 { panic!("on purpose") }).await
        });
        let failed = asked.await.unwrap();
        assert_eq!(failed, Err(TaskFailed::Panicked { name: "bad" }));
    }

    #[tokio::test]
    async fn a_short_call_leaves_the_only_thread_to_others() {
        let tasks = Runtime::real().tasks;
        let here = std::thread::current().id();
        let ran = run_in_place(&*tasks, "look", || std::thread::current().id()).await;
        assert_ne!(ran, Ok(here));
        let ran = run_briefly(&*tasks, "look", || std::thread::current().id()).await;
        assert_ne!(ran, Ok(here));
    }

    /// Whatever the disk does, sockets and timers are seen to.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_brief_call_that_is_not_brief_holds_up_no_socket_and_no_timer() {
        let (ours, mut theirs) = tokio::net::UnixStream::pair().unwrap();
        let (heard, mut hears) = std::sync::mpsc::sync_channel(1);
        let listening = tokio::spawn(async move {
            for _ in 0..100 {
                let byte = theirs.read_u8().await.unwrap();
                tokio::time::sleep(Duration::from_millis(1)).await;
                heard.send(byte).unwrap();
            }
        });
        let asking = tokio::spawn(async move {
            let tasks = Runtime::real().tasks;
            let ours = Arc::new(ours);
            for byte in 0..100 {
                // Woken by the timer, this thread is the one that has watched.
                tokio::time::sleep(Duration::from_millis(1)).await;
                let sender = Arc::clone(&ours);
                let wait = hears;
                let call = move || {
                    let here = std::thread::current().id();
                    assert_eq!(sender.try_write(&[byte]).unwrap(), 1);
                    let heard = wait.recv_timeout(Duration::from_secs(20));
                    (wait, heard, here)
                };
                let here = std::thread::current().id();
                let (back, heard, ran) = run_briefly(&*tasks, "wait", call).await.unwrap();
                hears = back;
                assert_eq!((heard, ran), (Ok(byte), here));
            }
        });
        asking.await.unwrap();
        listening.await.unwrap();
    }

    #[tokio::test]
    async fn an_aborted_task_ends_and_says_so() {
        let runtime = Runtime::real();
        let handle = runtime
            .tasks
            .spawn("forever", Box::pin(std::future::pending()));
        handle.abort();
        assert_eq!(
            handle.join().await,
            Err(TaskFailed::Aborted { name: "forever" })
        );
        assert!(handle.is_finished());
        assert_eq!(handle.join().await, Ok(()));
    }

    #[tokio::test]
    async fn the_real_clock_moves_and_sleeps() {
        let clock = Runtime::real().clock;
        let before = clock.monotonic();
        clock.sleep(Duration::from_millis(5)).await;
        assert!(clock.monotonic() - before >= Duration::from_millis(5));
        assert!(clock.now().seconds() > 1_600_000_000);
    }
}
