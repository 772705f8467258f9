//! The pace of a run's clients, and the amount that they have written.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::background::lock;

/// The factor with which a paced run begins, and its bounds.
const FIRST_STRETCH: f64 = 30.0;
const MAX_STRETCH: f64 = 400.0;
/// The greatest factor during a fault. With longer pauses, clients would sleep through it and seem to be stalled.
const MAX_STRETCH_IN_FAULT: f64 = 30.0;
/// The greatest factor for the time between two faults.
const MAX_FAULT_STRETCH: f64 = 8.0;
/// The longest that a fault waits for the run to get back within its CPU budget.
const MAX_FAULT_DELAY: Duration = Duration::from_secs(60);
/// The range of milliseconds between waking the clients and a fault.
const HEAD_START_MS: std::ops::Range<u64> = 20..300;

/// The state that all clients of a cluster share. By default they work at full speed.
#[derive(Debug, Default)]
pub(crate) struct Load {
    state: Mutex<State>,
    woken: Condvar,
    written: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    /// The factor by which pauses are lengthened, if the run is paced.
    stretch: Option<f64>,
    is_over_budget: bool,
    /// Whether the run is waiting for its next fault.
    is_calm: bool,
    wakeups: u64,
}

impl State {
    fn lengthen(&self, pause: Duration) -> Duration {
        let stretch = self.stretch.unwrap_or(1.0);
        pause.mul_f64(match self.is_calm {
            true => stretch,
            false => stretch.min(MAX_STRETCH_IN_FAULT),
        })
    }
}

impl Load {
    /// Begins to lengthen the clients' pauses.
    pub(super) fn slow_down(&self) {
        lock(&self.state).stretch = Some(FIRST_STRETCH);
    }

    /// Returns to full speed, and ends all pauses.
    pub(super) fn release(&self) {
        lock(&self.state).stretch = None;
        self.wake();
    }

    /// Returns the factor by which pauses are lengthened, if the run is paced.
    pub(super) fn stretch(&self) -> Option<f64> {
        lock(&self.state).stretch
    }

    /// Returns whether the run is paced and a fault is in effect or about to begin.
    pub(super) fn is_in_paced_fault(&self) -> bool {
        let state = lock(&self.state);
        state.stretch.is_some() && !state.is_calm
    }

    /// Adjusts the pace to the shares of the CPU budget that were used lately and since the start.
    pub(super) fn adjust(&self, lately: f64, overall: f64) {
        let mut state = lock(&self.state);
        let step = lately.clamp(0.5, 2.0).powf(0.25);
        state.stretch = state.stretch.map(|it| (it * step).clamp(1.0, MAX_STRETCH));
        state.is_over_budget = overall > 1.0;
    }

    /// Pauses a client between two rounds.
    pub(super) fn rest(&self, pause: Duration) {
        let state = lock(&self.state);
        let (pause, wakeups) = (state.lengthen(pause), state.wakeups);
        let waited = (self.woken).wait_timeout_while(state, pause, |it| it.wakeups == wakeups);
        drop(waited.unwrap_or_else(PoisonError::into_inner));
    }

    /// Waits between two faults, but in a paced run not beyond `end`. Such a run then wakes all
    /// clients, so that the next fault meets requests in flight.
    pub(super) fn wait_for_fault(&self, calm: Duration, end: Instant) {
        let Some(stretch) = self.stretch() else {
            return thread::sleep(calm);
        };
        lock(&self.state).is_calm = true;
        let left = end.saturating_duration_since(Instant::now());
        let stretched = calm.mul_f64(stretch.min(MAX_FAULT_STRETCH));
        thread::sleep(stretched.min(left).max(calm));
        let latest = end.min(Instant::now() + MAX_FAULT_DELAY);
        while lock(&self.state).is_over_budget && Instant::now() < latest {
            thread::sleep(Duration::from_secs(1));
        }
        lock(&self.state).is_calm = false;
        self.wake();
        thread::sleep(Duration::from_millis(rand::random_range(HEAD_START_MS)));
    }

    /// Counts the bytes of an acknowledged write.
    pub(super) fn add_written(&self, bytes: usize) {
        self.written.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Returns the bytes of all acknowledged writes.
    pub(super) fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    fn wake(&self) {
        lock(&self.state).wakeups += 1;
        self.woken.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::{Duration, Instant};

    use super::{Load, lock};

    #[test]
    fn the_longest_pauses_apply_only_between_faults() {
        let load = Load::default();
        load.slow_down();
        for _ in 0..100 {
            load.adjust(2.0, 2.0);
        }
        let pause = || lock(&load.state).lengthen(Duration::from_secs(1)).as_secs();
        let end = Instant::now() + Duration::from_secs(60);
        thread::scope(|scope| {
            // The next fault waits while the run is over budget.
            let calm = scope.spawn(|| load.wait_for_fault(Duration::ZERO, end));
            while pause() != 400 {
                assert!(!calm.is_finished());
                thread::yield_now();
            }
            assert!(!load.is_in_paced_fault());
            load.adjust(1.0, 1.0);
        });
        assert_eq!(pause(), 30);
        assert!(load.is_in_paced_fault());
        load.release();
        assert!(!load.is_in_paced_fault());
    }

    #[test]
    fn the_pace_settles_where_the_budget_is_met() {
        let load = Load::default();
        load.adjust(2.0, 2.0);
        assert_eq!(load.stretch(), None);
        load.slow_down();
        // The servers use half of the budget when idle, and clients at full speed five budgets.
        for _ in 0..100 {
            load.adjust(0.5 + 5.0 / load.stretch().unwrap(), 1.0);
        }
        assert!((load.stretch().unwrap() - 10.0).abs() < 0.1);
    }
}
