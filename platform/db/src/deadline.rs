//! Deadlines of batches, which are times on the database's clock.

use std::sync::atomic::{AtomicI64, Ordering};

use runtime::{Clock, Timestamp};
use storage_node_api::limits::BATCH_LIFETIME;

/// The milliseconds by which the database's clock is ahead of this machine's, according to its last refusal.
#[derive(Debug, Default)]
pub(crate) struct Skew(AtomicI64);

impl Skew {
    /// Returns the deadline of a batch that is sent now.
    pub(crate) fn deadline(&self, clock: &dyn Clock) -> Timestamp {
        let now = clock
            .now()
            .0
            .wrapping_add_signed(self.0.load(Ordering::Relaxed));
        Timestamp(now).plus(BATCH_LIFETIME)
    }

    /// Takes note of the database's time.
    pub(crate) fn learn(&self, clock: &dyn Clock, database: Timestamp) {
        let skew = database.0.wrapping_sub(clock.now().0).cast_signed();
        self.0.store(skew, Ordering::Relaxed);
    }
}
