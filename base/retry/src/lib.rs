//! How long a failed call to another server is repeated. Every limit is a time, not a number of attempts.
//!
//! `platform-outbound` applies these policies to HTTP. They have their own crate because the storage tier's object
//! stores follow them too.

use std::time::Duration;

/// Delays that double, until a time has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryPolicy {
    /// The delay after the first failure.
    pub first_delay: Duration,
    /// The longest delay.
    pub max_delay: Duration,
    /// The time since the first failure after which a failure is final.
    pub limit: Duration,
    /// The longest total wait for pauses that the server demands.
    pub max_pause: Duration,
}

impl RetryPolicy {
    /// For a caller that has an alternative, such as a cached copy.
    pub const BRIEF: Self = Self::from_millis(20, 50, 30, 2000);
    /// For a client that waits. pip gives up after 15 seconds.
    pub const INTERACTIVE: Self = Self::from_millis(50, 1000, 5000, 12_000);
    /// For one request of a job. It outlasts a quota that is counted per minute.
    pub const BACKGROUND: Self = Self::from_millis(500, 15_000, 90_000, 120_000);
    /// For a long transfer that is expensive to start again, such as a backup.
    pub const TRANSFER: Self = Self::from_millis(100, 15_000, 1_200_000, 1_200_000);
    /// For work that stores its state and runs again later. No service has a rate limit of more than an hour.
    pub const RESCHEDULED: Self = Self::from_millis(5000, 900_000, 1_200_000, 3_660_000);

    const fn from_millis(first_delay: u64, max_delay: u64, limit: u64, max_pause: u64) -> Self {
        Self {
            first_delay: Duration::from_millis(first_delay),
            max_delay: Duration::from_millis(max_delay),
            limit: Duration::from_millis(limit),
            max_pause: Duration::from_millis(max_pause),
        }
    }

    /// Returns the delay after a failure that followed `earlier` ones.
    pub fn delay(&self, earlier: u32) -> Duration {
        self.first_delay
            .saturating_mul(2_u32.saturating_pow(earlier))
            .min(self.max_delay)
    }

    /// Like [`delay`](Self::delay), but `None` once the earlier delays have used up the limit.
    pub fn next_delay(&self, earlier: u32) -> Option<Duration> {
        let waited: Duration = (0..earlier).map(|it| self.delay(it)).sum();
        (waited < self.limit).then(|| self.delay(earlier))
    }
}
