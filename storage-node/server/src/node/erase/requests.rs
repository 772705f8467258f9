//! The erasures that were requested of this node since its start.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use storage_node_api::Timestamp;
use storage_node_api::erase::ErasureStep;
use tokio::sync::Notify;

use crate::start::Config;

/// The most keys that are remembered. Asking for a forgotten one starts another round.
const MAX_KEYS: usize = 4096;

/// Assigns each requested erasure to a round that begins after the request. Concurrent requests share a round.
#[derive(Debug)]
pub(crate) struct Erasures {
    pub(super) interval: Duration,
    state: Mutex<State>,
    requested: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// Each key with its round, the least recently polled first.
    keys: VecDeque<(Timestamp, u64)>,
    /// The last round that began, and its step.
    round: u64,
    step: ErasureStep,
    /// Each copy of chunks from other nodes holds a clone.
    copies: Arc<()>,
}

impl Erasures {
    pub(crate) fn new(config: &Config) -> Self {
        Self {
            interval: Duration::from_secs(config.erase_interval_seconds),
            state: Mutex::default(),
            requested: Notify::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the step of the erasure with this key, and requests it if the key is new.
    pub(in crate::node) fn request(&self, key: Timestamp) -> ErasureStep {
        let mut state = self.lock();
        let known = state.keys.iter().rposition(|(known, _)| *known == key);
        let known = known.and_then(|position| state.keys.remove(position));
        let round = known.map_or(state.round + 1, |(_, round)| round);
        if state.keys.len() >= MAX_KEYS {
            state.keys.pop_front();
        }
        state.keys.push_back((key, round));
        if round > state.round {
            self.requested.notify_one();
            return ErasureStep::Queued;
        }
        match round == state.round {
            true => state.step,
            false => ErasureStep::Done,
        }
    }

    /// Waits until another round is requested, and begins it.
    pub(super) async fn next_round(&self) {
        while !self.begin_round() {
            self.requested.notified().await;
        }
    }

    fn begin_round(&self) -> bool {
        let mut state = self.lock();
        let is_requested = state.keys.iter().any(|(_, round)| *round > state.round);
        if is_requested {
            state.round += 1;
            state.step = ErasureStep::CatchingUp;
        }
        is_requested
    }

    pub(super) fn enter(&self, step: ErasureStep) {
        self.lock().step = step;
    }

    /// Returns a guard to hold from before chunks are listed for copying until they are copied.
    pub(in crate::node) fn begin_copy(&self) -> Arc<()> {
        Arc::clone(&self.lock().copies)
    }

    /// Returns a handle that has no strong reference once the present guards are dropped.
    pub(super) fn earlier_copies(&self) -> Weak<()> {
        Arc::downgrade(&std::mem::replace(&mut self.lock().copies, Arc::new(())))
    }
}

#[cfg(test)]
mod tests {
    use super::{Config, ErasureStep, Erasures, Timestamp};

    #[test]
    fn a_request_is_served_only_by_a_round_that_begins_after_it() {
        let erasures = Erasures::new(&Config::default());
        let step = |key| erasures.request(Timestamp(key));
        assert!(!erasures.begin_round());
        assert_eq!([step(7), step(8)], [ErasureStep::Queued; 2]);
        assert!(erasures.begin_round());
        // An earlier time is another key, because clocks differ.
        assert_eq!(step(6), ErasureStep::Queued);
        erasures.enter(ErasureStep::Done);
        assert_eq!([step(7), step(8)], [ErasureStep::Done; 2]);
        assert!(erasures.begin_round());
        assert_eq!(
            [step(6), step(7)],
            [ErasureStep::CatchingUp, ErasureStep::Done]
        );
    }
}
