//! How a frontend of a cluster runs requests in [read scopes](platform_db::scope).

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use platform_db::scope::{self, Location, Options, ReadOnly, Readers, Scope};
use runtime::{BoxFuture, Clock};

/// The most markers that are remembered.
const MARKERS: usize = 100_000;

/// The bound of reads after a write. Nodes confirm more often by themselves, so these wait for nothing.
const AFTER_WRITE_BOUND: Duration = Duration::from_secs(20);

/// Evidence that a client may know of a write through another frontend.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WriteMarker {
    /// The cookie that a browser got with its last write.
    Browser(u64),
    /// The id of a CI job's token.
    Job(i64),
}

/// The read scopes of a frontend. A single server has none, because its reads need no quorum.
#[derive(Debug)]
pub struct Reads {
    readers: OnceLock<Arc<dyn Readers>>,
    max_age: Duration,
    clock: Arc<dyn Clock>,
    first_seen: Mutex<HashMap<WriteMarker, Duration>>,
}

impl Reads {
    pub(crate) fn new(max_age: Duration, clock: Arc<dyn Clock>) -> Self {
        Self {
            readers: OnceLock::new(),
            max_age,
            clock,
            first_seen: Mutex::default(),
        }
    }

    /// Turns scopes on. Call it before the modules are mounted.
    pub fn enable(&self, readers: Arc<dyn Readers>) {
        self.readers.get_or_init(|| readers);
    }

    /// Returns the source of readers, if scopes are on.
    pub fn readers(&self) -> Option<&Arc<dyn Readers>> {
        self.readers.get()
    }

    /// Returns whether the frontend is read-only for want of a quorum.
    pub fn is_offline(&self) -> bool {
        self.readers().is_some_and(|it| it.is_offline())
    }

    /// Returns whether the frontend is outside its cluster's home region.
    pub fn is_remote(&self) -> bool {
        self.readers()
            .is_some_and(|it| it.location() == Location::Remote)
    }

    /// Runs the queries for the response to a request that has committed a batch. A remote frontend reads them in
    /// its region, from a state that includes the batch and so all earlier ones. The work must not read refs.
    pub fn after_write<'a, T: 'a>(&self, work: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
        let Some(readers) = self.readers().filter(|_| self.is_remote()) else {
            return work;
        };
        let reader = readers.reader(Options {
            max_age: AFTER_WRITE_BOUND,
            ..Options::default()
        });
        scope::enter(Some(Scope::until_first_write(reader)), work)
    }

    /// Returns the greatest age of a request's data, which includes all that preceded the first sight of its marker.
    pub fn max_age(&self, marker: Option<WriteMarker>) -> Duration {
        let Some(marker) = marker.filter(|_| !self.max_age.is_zero()) else {
            return self.max_age;
        };
        let mut seen = self
            .first_seen
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if seen.len() >= MARKERS {
            seen.clear();
        }
        let now = self.clock.monotonic();
        now.saturating_sub(*seen.entry(marker).or_insert(now))
            .min(self.max_age)
    }

    /// Runs reading work as [`scope::run`] does.
    pub async fn run<'a, T: 'a>(
        &self,
        attempt: &(dyn Fn() -> BoxFuture<'a, T> + Sync),
        is_miss: &(dyn Fn(&T) -> bool + Sync),
    ) -> Result<(T, Option<Arc<Scope>>), ReadOnly> {
        let options = Options {
            max_age: self.max_age,
            ..Options::default()
        };
        match self.readers() {
            Some(readers) => scope::run(&**readers, options, attempt, is_miss).await,
            None => Ok((attempt().await, None)),
        }
    }
}

/// Returns the notice for people whose request is read offline.
pub fn offline_notice() -> Option<String> {
    let age = match scope::offline_age()?.as_secs() + 1 {
        seconds @ ..120 => format!("{} seconds", seconds.max(2)),
        seconds @ ..7200 => format!("{} minutes", seconds.div_ceil(60)),
        seconds => format!("{} hours", seconds.div_ceil(3600)),
    };
    Some(format!(
        "This server cannot reach a quorum of its cluster and is read-only. Changes from the last {age} may be missing."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_never_older_than_the_first_sight_of_a_marker() {
        let ((runtime, clock), bound) = (runtime::Runtime::simulated(1), Duration::from_secs(2));
        let reads = Reads::new(bound, runtime.clock);
        let markers = [
            None,
            Some(WriteMarker::Browser(1)),
            Some(WriteMarker::Job(1)),
        ];
        for expected in [Duration::ZERO, bound / 2, bound, bound] {
            assert_eq!(
                markers.map(|it| reads.max_age(it)),
                [bound, expected, expected]
            );
            clock.advance(bound / 2);
        }
        assert_eq!(reads.max_age(Some(WriteMarker::Browser(2))), Duration::ZERO);
    }
}
