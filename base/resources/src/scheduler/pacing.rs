//! Decides whether a request may go on, from the measurements of its tenant's earlier requests.
//!
//! Only earlier requests that are active count. The first never waits, and one that waits for a client, a lock or
//! another server soon stops counting, so pacing cannot deadlock.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;

/// The time without a step after which a request counts as waiting for something else.
pub(super) const IDLE_AFTER: Duration = Duration::from_millis(100);

/// The running time after which a request takes only a quarter of a slot, so that short ones can pass it.
const LONG_AFTER: Duration = Duration::from_secs(2);

/// The assumed CPU time of a tenant's first requests.
const FIRST_ESTIMATE: Duration = Duration::from_millis(20);

/// The memory of a tenant's active requests from which its later ones wait.
pub(super) const MEMORY_BYTES: i64 = 48 << 20;

/// The work that a tenant may have in progress: this many requests, or more if together they need less than `time`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub(super) slots: u32,
    pub(super) time: Duration,
}

/// A request's position in a [`Line`]: its round, and its number of arrival.
pub(super) type Position = (u64, u64);

/// One tenant's requests of one class.
#[derive(Debug, Default)]
pub(super) struct Line {
    pub(super) entries: BTreeMap<Position, Entry>,
    arrivals: u64,
    /// The moving average of the CPU time of finished requests.
    average: Option<Duration>,
}

#[derive(Debug, Default)]
pub(super) struct Entry {
    source: u64,
    pub(super) cpu: Duration,
    /// Bytes allocated, less those freed.
    pub(super) bytes: i64,
    /// The polls and blocking calls that are running.
    pub(super) steps: u32,
    /// When the running steps began, or else when the last one ended.
    pub(super) changed: Duration,
    /// When it last stopped waiting.
    pub(super) resumed: Duration,
    pub(super) waiters: u32,
    pub(super) wake: Arc<Notify>,
}

impl Line {
    /// Adds a request. The sources of a tenant, such as anonymous addresses, take turns.
    pub(super) fn push(&mut self, source: u64, now: Duration) -> Position {
        let head = self.first_waiting().or(self.entries.last_key_value());
        let own = self.entries.iter().rfind(|(_, it)| it.source == source);
        let round = head
            .map_or(0, |(at, _)| at.0)
            .max(own.map_or(0, |(at, _)| at.0 + 1));
        self.arrivals += 1;
        let entry = Entry {
            source,
            changed: now,
            resumed: now,
            ..Entry::default()
        };
        self.entries.insert((round, self.arrivals), entry);
        (round, self.arrivals)
    }

    pub(super) fn remove(&mut self, position: Position) {
        if let Some(entry) = self.entries.remove(&position) {
            self.average = Some((self.average.unwrap_or(FIRST_ESTIMATE) * 7 + entry.cpu) / 8);
        }
        self.wake_first();
    }

    pub(super) fn first_waiting(&self) -> Option<(&Position, &Entry)> {
        self.entries.iter().find(|(_, it)| it.waiters > 0)
    }

    pub(super) fn wake_first(&self) {
        if let Some((_, entry)) = self.first_waiting() {
            entry.wake.notify_one();
        }
    }

    pub(super) fn has_room(&self, position: Position, window: Window, now: Duration) -> bool {
        let average = self.average.unwrap_or(FIRST_ESTIMATE);
        let (mut quarters, mut time, mut bytes) = (0, Duration::ZERO, 0);
        for (_, entry) in self.entries.range(..position) {
            let elapsed = now.saturating_sub(entry.changed);
            if entry.steps == 0 && entry.waiters == 0 && elapsed >= IDLE_AFTER {
                continue;
            }
            let is_long = entry.waiters == 0 && now >= entry.resumed + LONG_AFTER;
            quarters += if is_long { 1 } else { 4 };
            time += average.max(entry.cpu + elapsed * entry.steps.min(1));
            bytes += entry.bytes.max(0);
            if bytes >= MEMORY_BYTES || quarters >= 4 * window.slots && time >= window.time {
                return false;
            }
        }
        true
    }
}
