use std::sync::{Mutex, PoisonError, TryLockError};
use std::time::Duration;

use runtime::Clock;
use storage_node_metadata::{Fault, Reader};

/// A hash that took longer is good for many times as long.
const QUICK: Duration = Duration::from_secs(1);
/// How many times as long.
const TIMES: u32 = 30;
/// A hash that is slower than this was delayed by a stall, not by the size of the database.
const SLOWEST_BYTES_PER_SECOND: u64 = 1 << 20;
/// How long a hash is good while nothing is applied: what changes then is damage, which is to be seen.
const IDLE: Duration = Duration::from_secs(60);

/// The cached hash of the SQL state, for comparing replicas. With millions of rows it takes minutes:
/// then it is that of an earlier index, and one is made at a time, however many ask.
#[derive(Debug, Default)]
pub(super) struct FactsHash {
    last: Mutex<Option<Hashed>>,
    running: Mutex<()>,
}

/// A hash and the index that it is of.
#[derive(Clone, Copy, Debug)]
struct Hashed {
    index: u64,
    hash: [u8; 32],
    /// See [`cost`].
    took: Duration,
    at: Duration,
}

/// Returns the part of a hash's time that the database's size can explain. Without this limit, one stall of ten
/// seconds would make the node report an old index for five minutes.
fn cost(elapsed: Duration, database_bytes: u64) -> Duration {
    let seconds = database_bytes.div_ceil(SLOWEST_BYTES_PER_SECOND);
    elapsed.min(QUICK + Duration::from_secs(seconds))
}

impl FactsHash {
    /// The hash, and the index that it is of. Blocks.
    pub(super) fn of(
        &self,
        facts: &Reader,
        applied: Option<u64>,
        clock: &dyn Clock,
    ) -> Result<(u64, [u8; 32]), Fault> {
        let good = |last: &Hashed| {
            let age = clock.monotonic().saturating_sub(last.at);
            let is_idle = Some(last.index) == applied && age < IDLE;
            is_idle || (last.took > QUICK && age < last.took * TIMES)
        };
        let last = self.last();
        if let Some(last) = last.filter(good) {
            return Ok((last.index, last.hash));
        }
        let _running = match self.running.try_lock() {
            Ok(running) => running,
            Err(TryLockError::Poisoned(running)) => running.into_inner(),
            Err(TryLockError::WouldBlock) => {
                if let Some(last) = last.filter(|last| last.took > QUICK) {
                    return Ok((last.index, last.hash));
                }
                self.running.lock().unwrap_or_else(PoisonError::into_inner)
            }
        };
        // Somebody may have made it meanwhile.
        if let Some(last) = self.last().filter(good) {
            return Ok((last.index, last.hash));
        }
        let began = clock.monotonic();
        let (marker, hash) = facts.state_hash()?;
        let index = marker.and_then(|marker| raft::rescue::applied(&marker).ok()?);
        let (index, at) = (index.unwrap_or(0), clock.monotonic());
        let took = cost(at.saturating_sub(began), facts.size()?);
        self.keep(Some(Hashed {
            index,
            hash,
            took,
            at,
        }));
        Ok((index, hash))
    }

    /// The facts are others now.
    pub(super) fn forget(&self) {
        self.keep(None);
    }

    fn last(&self) -> Option<Hashed> {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn keep(&self, hashed: Option<Hashed>) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = hashed;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::thread;
    use std::time::Duration;

    use futures_util::future::BoxFuture;
    use runtime::{Clock, Runtime, Timestamp};
    use storage_node_metadata::SqliteMachine;

    use super::{FactsHash, cost};

    /// A clock that advances by 100 seconds whenever it is read.
    #[derive(Debug, Default)]
    struct StallingClock(AtomicU64);

    impl Clock for StallingClock {
        fn now(&self) -> Timestamp {
            Timestamp(0)
        }

        fn monotonic(&self) -> Duration {
            Duration::from_secs(self.0.fetch_add(100, Ordering::Relaxed))
        }

        fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
            Box::pin(async {})
        }
    }

    #[test]
    fn a_stall_does_not_keep_the_hash_of_a_small_database_for_long() {
        let machine = SqliteMachine::in_memory().unwrap();
        let (hashes, clock) = (FactsHash::default(), StallingClock::default());
        let hashed_at = || {
            hashes.of(&machine.reader(), None, &clock).unwrap();
            hashes.last().unwrap().at
        };
        let first = hashed_at();
        assert!(hashed_at() > first);

        let minute = Duration::from_secs(60);
        assert_eq!(cost(minute, 1 << 30), minute);
    }

    #[test]
    fn many_who_ask_at_once_are_all_answered_alike() {
        let machine = SqliteMachine::in_memory().unwrap();
        let (facts, hashes, runtime) = (machine.reader(), FactsHash::default(), Runtime::real());
        let ask = || hashes.of(&facts, None, &*runtime.clock).unwrap();
        let first = ask();
        thread::scope(|scope| {
            let asking: Vec<_> = (0..8)
                .map(|_| scope.spawn(|| (0..50).map(|_| ask()).collect::<Vec<_>>()))
                .collect();
            for asked in asking {
                assert!(asked.join().unwrap().iter().all(|answer| *answer == first));
            }
        });
        hashes.forget();
        assert_eq!(ask(), first);
    }
}
