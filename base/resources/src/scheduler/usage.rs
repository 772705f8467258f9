//! One tenant's usage.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Class;
use super::pacing::Line;

/// The time constant of [`TenantUsage::recent_time`], in seconds.
const RECENT_SECONDS: f64 = 60.0;

/// The time constant of the current load, in seconds.
const LOAD_SECONDS: f64 = 2.0;

/// The part of all processors from which a tenant is heavy.
const HEAVY_SHARE: f64 = 0.2;

/// A tenant's usage of one frontend. The totals count from the frontend's start.
#[derive(Clone, Copy, Debug, Default)]
pub struct TenantUsage {
    /// The time that was charged in about the last minute. Older charges fade exponentially.
    pub recent_time: Duration,
    /// All time that was charged.
    pub time: Duration,
    /// The most memory that one page or API request has held, in bytes.
    pub peak_bytes: u64,
    /// The number of requests.
    pub requests: u64,
    /// The number of requests that were refused.
    pub refused: u64,
    /// The number of runs of background jobs.
    pub jobs: u64,
}

#[derive(Debug, Default)]
pub(super) struct Ledger {
    pub(super) totals: TenantUsage,
    pub(super) lines: BTreeMap<Class, Line>,
    /// Seconds that fade with [`RECENT_SECONDS`].
    recent: f64,
    /// CPU seconds at normal priority that fade with [`LOAD_SECONDS`].
    load: f64,
    faded_at: Duration,
}

impl Ledger {
    pub(super) fn charge(&mut self, now: Duration, time: Duration, is_load: bool) {
        self.fade(now);
        self.totals.time += time;
        self.recent += time.as_secs_f64();
        if is_load {
            self.load += time.as_secs_f64();
        }
    }

    pub(super) fn recent_time(&mut self, now: Duration) -> Duration {
        self.fade(now);
        Duration::from_secs_f64(self.recent)
    }

    pub(super) fn is_heavy(&mut self, now: Duration, cores: u32) -> bool {
        self.fade(now);
        self.load / LOAD_SECONDS >= HEAVY_SHARE * f64::from(cores)
    }

    pub(super) fn usage(&mut self, now: Duration) -> TenantUsage {
        TenantUsage {
            recent_time: self.recent_time(now),
            ..self.totals
        }
    }

    fn fade(&mut self, now: Duration) {
        let seconds = now.saturating_sub(self.faded_at).as_secs_f64();
        self.faded_at = self.faded_at.max(now);
        self.recent *= (-seconds / RECENT_SECONDS).exp();
        self.load *= (-seconds / LOAD_SECONDS).exp();
    }
}
