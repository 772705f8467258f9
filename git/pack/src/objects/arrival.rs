use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};

use crate::Defect;

/// How much of a file is there that is read while it is written, from its beginning on.
///
/// One writes and tells; any number read, each on a thread that waits for what it needs. It is never
/// waited for longer than somebody writes: who gives up says so.
#[derive(Debug)]
pub struct Arrival {
    length: u64,
    there: AtomicU64,
    /// Whether the rest will never come. Locked by who tells and who waits, so that no word is missed.
    given_up: Mutex<bool>,
    changed: Condvar,
    is_lost: AtomicBool,
}

/// A pack that is opened before all of it is there. Its index is.
#[derive(Clone, Debug)]
pub struct ArrivingPack {
    /// The `.pack` that it will be; the `.idx` is beside it.
    pub path: PathBuf,
    /// Where its bytes are until then: a file of its full length that has the header at least.
    pub bytes: PathBuf,
    /// How much of it is there.
    pub arrival: Arc<Arrival>,
}

impl Arrival {
    /// Nothing is there yet of a file of that length.
    pub const fn new(length: u64) -> Self {
        Self {
            length,
            there: AtomicU64::new(0),
            given_up: Mutex::new(false),
            changed: Condvar::new(),
            is_lost: AtomicBool::new(false),
        }
    }

    /// The bytes up to here are there and will not change.
    pub fn advance(&self, to: u64) {
        let given_up = self.given_up.lock().unwrap_or_else(PoisonError::into_inner);
        self.there.fetch_max(to.min(self.length), Ordering::Release);
        drop(given_up);
        self.changed.notify_all();
    }

    /// The rest will not come, if any was missing: who waits for it fails.
    pub fn give_up(&self) {
        *self.given_up.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.changed.notify_all();
    }

    /// Like [`Self::give_up`], if a retry would not help either.
    pub fn give_up_as_lost(&self) {
        self.is_lost.store(true, Ordering::Relaxed);
        self.give_up();
    }

    /// Returns why a wait has failed.
    pub(crate) fn defect(&self) -> Defect {
        match self.is_lost.load(Ordering::Relaxed) {
            true => Defect::Lost,
            false => Defect::NotArrived,
        }
    }

    /// How many bytes are there.
    pub fn there(&self) -> u64 {
        self.there.load(Ordering::Acquire)
    }

    pub(crate) fn is_whole(&self) -> bool {
        self.there() == self.length
    }

    /// Waits until the bytes up to there have come; whether they have. Blocks.
    pub(crate) fn wait(&self, to: u64) -> bool {
        if self.there() >= to {
            return true;
        }
        let mut given_up = self.given_up.lock().unwrap_or_else(PoisonError::into_inner);
        while self.there() < to && !*given_up {
            let waited = self.changed.wait(given_up);
            given_up = waited.unwrap_or_else(PoisonError::into_inner);
        }
        self.there() >= to
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::thread;

    use super::Arrival;

    #[test]
    fn who_waits_is_told_of_what_comes_and_of_what_does_not() {
        let arrival = Arc::new(Arrival::new(100));
        let wait = |to| {
            let arrival = Arc::clone(&arrival);
            thread::spawn(move || arrival.wait(to))
        };
        let (soon, never) = (wait(40), wait(90));
        arrival.advance(50);
        assert!(soon.join().unwrap());
        assert!(!arrival.is_whole());
        arrival.give_up();
        assert!(!never.join().unwrap());
        assert!(arrival.wait(50), "what is there stays");
        arrival.advance(1_000);
        assert!(arrival.is_whole());
    }
}
