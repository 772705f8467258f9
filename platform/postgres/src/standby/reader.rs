//! The reads of one attempt at a request: SQL on the standby, and all else through the storage tier's reader.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use storage_node_api::metadata::{QueryError, Rows, Statement};
use storage_node_api::order::{Answer, Query, ReadError};
use storage_node_api::scope::{
    CONFIRMATION_LIFE, Location, Options, Reader, Readers, StaleQueries,
};
use storage_node_api::{Metadata, ReadPoint, Slot};

use super::{Bounds, Standby};

/// The position of a read on the primary. No standby reaches it, so the scope's later reads do not go backwards.
const PRIMARY: u64 = u64::MAX;

#[derive(Debug)]
pub(crate) struct StandbyReaders {
    pub(crate) standby: Arc<Standby>,
    pub(crate) tier: Arc<dyn Readers>,
}

impl Readers for StandbyReaders {
    fn reader(&self, options: Options) -> Arc<dyn Reader> {
        Arc::new(StandbyReader {
            standby: Arc::clone(&self.standby),
            tier: self.tier.reader(options),
            confirming: tokio::sync::Mutex::default(),
            stale: StaleQueries::default(),
            state: Mutex::new(State {
                max_age: options.max_age,
                ..State::default()
            }),
        })
    }

    fn is_offline(&self) -> bool {
        self.tier.is_offline()
    }

    fn location(&self) -> Location {
        self.tier.location()
    }
}

struct StandbyReader {
    standby: Arc<Standby>,
    tier: Arc<dyn Reader>,
    /// Lets concurrent queries share a confirmation.
    confirming: tokio::sync::Mutex<()>,
    stale: StaleQueries,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    max_age: Duration,
    /// The bound of the last confirmation, and the monotonic time until which it serves.
    confirmed: Option<(Duration, Duration)>,
    floor: u64,
    slots: BTreeSet<Slot>,
    /// The requests to the primary.
    rounds: u32,
}

impl StandbyReader {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Raises the floor to a confirmation within `max_age`, unless that was done recently.
    async fn confirm(&self, max_age: Duration) {
        let (_confirming, clock) = (self.confirming.lock().await, &self.standby.runtime.clock);
        if self
            .state()
            .confirmed
            .is_some_and(|(bound, until)| bound <= max_age && clock.monotonic() < until)
        {
            return;
        }
        self.tier.prepare();
        let position = self
            .standby
            .confirm(max_age)
            .await
            .map_or(PRIMARY, |it| it.position);
        let mut state = self.state();
        state.confirmed = Some((max_age, clock.monotonic() + CONFIRMATION_LIFE));
        state.floor = state.floor.max(position);
        state.rounds += 1;
    }

    async fn query_at(
        &self,
        statement: &Statement,
        least: u64,
    ) -> Result<(Rows, Bounds), QueryError> {
        if least != PRIMARY
            && let Some(found) = self.standby.query(statement, least).await
        {
            return Ok(found);
        }
        self.state().rounds += 1;
        Ok((
            self.standby
                .primary
                .query(ReadPoint::Linearizable, statement.clone())
                .await?,
            Bounds {
                lower: PRIMARY,
                upper: PRIMARY,
            },
        ))
    }
}

#[async_trait]
impl Reader for StandbyReader {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let max_age = self.state().max_age;
        self.confirm(max_age).await;
        let mut least = self
            .state()
            .floor
            .max(self.standby.written.load(Ordering::Relaxed));
        if matches!(point, ReadPoint::AtLeast(_)) {
            // A token is no position, but its batch was acknowledged before now.
            let confirmed = self.standby.confirm(Duration::ZERO).await;
            least = least.max(confirmed.map_or(PRIMARY, |it| it.position));
        }
        let (rows, Bounds { lower, upper }) = self.query_at(&statement, least).await?;
        let mut state = self.state();
        state.floor = state.floor.max(upper);
        if !max_age.is_zero() && lower != PRIMARY {
            self.stale.record(statement, &rows, lower);
        }
        Ok(rows)
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        self.state().slots.extend(query.stamped_slot());
        self.tier.read(slot, point, query).await
    }

    fn prepare(&self) {
        self.tier.prepare();
    }

    fn rounds(&self) -> u32 {
        self.state().rounds.max(self.tier.rounds())
    }

    fn is_stale(&self) -> bool {
        self.tier.is_stale()
    }

    fn offline_age(&self) -> Option<Duration> {
        self.tier.offline_age()
    }

    fn catch_up(&self) {
        let mut state = self.state();
        (state.max_age, state.confirmed) = (Duration::ZERO, None);
        self.tier.catch_up();
    }

    async fn is_ordered(&self) -> bool {
        let changed = self.standby.changes.last(&self.state().slots);
        let mut needed = self.state().floor;
        if let Some(time) = changed.filter(|_| !self.stale.is_empty()) {
            needed = needed.max(
                self.standby
                    .confirm_after(time)
                    .await
                    .map_or(PRIMARY, |it| it.position),
            );
        }
        let repeat =
            |statement| async move { Some(self.query_at(&statement, needed).await.ok()?.0) };
        self.stale.hold_at(needed, repeat).await
    }

    async fn has_missed_content(&self) -> bool {
        self.tier.has_missed_content().await
    }
}
