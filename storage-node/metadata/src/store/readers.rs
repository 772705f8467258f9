//! A bounded pool of reading connections.
//!
//! Each connection parses the schema into several megabytes of its own, and quick queries gain nothing
//! from more connections than cores. The pool therefore grows only when slow queries hold all of it.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::available_parallelism;
use std::time::Duration;

use super::Reading;
use crate::limits::MAX_READERS;

/// The fewest connections that a pool allows.
const MIN_READERS: usize = 3;

/// The time without a finished query after which a full pool grows.
const STALL: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(super) struct Readers {
    pool: Mutex<Pool>,
    returned: Condvar,
    stall: Duration,
}

#[derive(Debug, Default)]
struct Pool {
    /// The number of connections that may be in use.
    size: usize,
    busy: usize,
    /// Counts the times that a connection became available.
    vacancies: u64,
    idle: Vec<Reading>,
}

impl Default for Readers {
    fn default() -> Self {
        let cores = available_parallelism().map_or(MIN_READERS, usize::from);
        Self::new(cores.clamp(MIN_READERS, MAX_READERS), STALL)
    }
}

/// The right to use one connection. Dropping it gives the right back.
pub(super) struct Slot<'a>(&'a Readers);

impl Readers {
    fn new(size: usize, stall: Duration) -> Self {
        let pool = Mutex::new(Pool {
            size,
            ..Pool::default()
        });
        Self {
            pool,
            returned: Condvar::new(),
            stall,
        }
    }

    /// Waits until a connection is available. At most [`MAX_READERS`] are in use.
    pub(super) fn wait(&self) -> Slot<'_> {
        let mut pool = self.lock();
        while pool.busy == pool.size {
            let before = pool.vacancies;
            let waited = self.returned.wait_timeout(pool, self.stall);
            let (locked, wait) = waited.unwrap_or_else(PoisonError::into_inner);
            pool = locked;
            if wait.timed_out() && pool.vacancies == before && pool.size < MAX_READERS {
                pool.size += 1;
                pool.vacancies += 1;
            }
        }
        pool.busy += 1;
        Slot(self)
    }

    /// Closes the idle connections: they read a database that was replaced.
    pub(super) fn forget(&self) {
        self.lock().idle.clear();
    }

    fn lock(&self) -> MutexGuard<'_, Pool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Slot<'_> {
    /// An idle connection to the state of this number.
    pub(super) fn take_idle(&self, number: u64) -> Option<Reading> {
        let mut pool = self.0.lock();
        pool.idle.retain(|reading| reading.number == number);
        pool.idle.pop()
    }

    /// Keeps a connection for the next reader.
    pub(super) fn put_back(self, reading: Reading) {
        self.0.lock().idle.push(reading);
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        let mut pool = self.0.lock();
        pool.busy -= 1;
        pool.vacancies += 1;
        drop(pool);
        self.0.returned.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::Duration;

    use super::{MAX_READERS, Readers};

    #[test]
    fn quick_queries_share_the_first_connections() {
        let readers = Readers::new(2, Duration::from_secs(3600));
        let query = || {
            let _slot = readers.wait();
            thread::yield_now();
            assert!(readers.lock().busy <= 2);
        };
        thread::scope(|scope| {
            for _ in 0..MAX_READERS {
                scope.spawn(|| (0..50).for_each(|_| query()));
            }
        });
        assert_eq!(readers.lock().size, 2);
    }

    #[test]
    fn slow_queries_make_the_pool_grow() {
        let readers = Readers::new(2, Duration::from_millis(1));
        let held = Vec::from_iter((0..MAX_READERS).map(|_| readers.wait()));
        assert_eq!(readers.lock().size, held.len());
    }
}
