//! The database's clock, against which deadlines are checked.
//!
//! It follows the times that leaders write into entries, so it is the same on every replica, and it never runs
//! backwards. When those times jump back, it goes on from where it is, at their pace. A wrong clock can therefore put it
//! ahead for good, which is harmless: only deadlines use it, and their senders learn it from a refusal.

use storage_node_api::Timestamp;

use crate::limits::CLOCK_TOLERANCE;

/// The time of the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Clock {
    pub(super) now: Timestamp,
    /// The milliseconds by which it is ahead of the leader's clock.
    pub(super) ahead: u64,
}

impl Clock {
    /// Moves on to an entry that the leader proposed at this time.
    pub(super) fn follow(&mut self, proposed: Timestamp) {
        let time = Timestamp(proposed.0.saturating_add(self.ahead));
        // Concurrent proposals reach the log slightly out of order.
        if self.now.since(time) > CLOCK_TOLERANCE {
            self.ahead = self.now.0 - proposed.0;
        }
        self.now = self.now.max(time);
    }

    /// Moves past a deadline, so that no batch with it runs any more.
    pub(super) fn pass(&mut self, deadline: Timestamp) {
        self.now = self.now.max(Timestamp(deadline.0.saturating_add(1)));
    }
}
