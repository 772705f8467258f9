//! How fresh each replica is: its newest confirmation by a quorum, and its lag.

pub(super) mod probe;
pub(super) mod save;

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use raft::Group;
use runtime::{Clock, Files, Timestamp};
use storage_node_api::GroupId;
use storage_node_api::freshness::{Bound, Confirmation, MAX_LAG, Stamp};
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::order::Command;

use super::StorageNode;
use crate::directory::SavedConfirmations;

/// How long after a bounded read a group is kept confirmed.
const DEMAND_LIFE: Duration = Duration::from_secs(600);
/// The smallest bound for which that is done.
const LEAST_DEMAND: Duration = Duration::from_secs(1);

/// A time on both clocks, because the monotonic one omits suspension.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Moment {
    monotonic: Duration,
    wall: Timestamp,
}

impl Moment {
    fn now(clock: &dyn Clock) -> Self {
        Self {
            monotonic: clock.monotonic(),
            wall: clock.now(),
        }
    }

    fn since(self, earlier: Self) -> Duration {
        self.monotonic
            .saturating_sub(earlier.monotonic)
            .max(self.wall.since(earlier.wall))
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct ReplicaState {
    /// The start and the index of the newest confirmation.
    confirmed: Option<(Moment, u64)>,
    /// The start of the first failed probe since the last confirmation.
    failing_since: Option<Duration>,
    /// The smallest bound of recent reads, and the time until which it counts.
    demand: Option<(Duration, Duration)>,
}

/// The freshness of a node's replicas.
#[derive(Debug)]
pub(super) struct Freshness {
    replicas: Mutex<BTreeMap<GroupId, ReplicaState>>,
    /// The confirmations of earlier runs.
    restored: SavedConfirmations,
}

impl Freshness {
    pub(super) fn load(files: &dyn Files) -> Self {
        Self {
            replicas: Mutex::default(),
            restored: SavedConfirmations::load(files),
        }
    }

    fn replicas(&self) -> MutexGuard<'_, BTreeMap<GroupId, ReplicaState>> {
        self.replicas.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn of(&self, group: GroupId) -> ReplicaState {
        self.replicas().get(&group).copied().unwrap_or_default()
    }

    fn record(&self, group: GroupId, began: Moment, index: u64) {
        let mut replicas = self.replicas();
        let state = replicas.entry(group).or_default();
        state.confirmed = state.confirmed.max(Some((began, index)));
        state.failing_since = None;
    }

    fn demand(&self, group: GroupId, bound: Duration, now: Duration) {
        let mut replicas = self.replicas();
        let demand = &mut replicas.entry(group).or_default().demand;
        if demand.is_none_or(|(least, until)| bound <= least || until < now) {
            *demand = Some((bound, now + DEMAND_LIFE));
        }
    }
}

impl StorageNode {
    fn moment(&self) -> Moment {
        Moment::now(&*self.parts.runtime.clock)
    }

    pub(super) fn recoveries(&self) -> u32 {
        self.current_map().map_or(0, |map| map.members.recoveries)
    }

    fn has_peers(&self) -> bool {
        self.current_map().is_some_and(|map| map.nodes.len() > 1)
    }

    /// Returns for how long a replica has failed to catch up with a quorum.
    pub(super) fn lag(&self, group: GroupId) -> Duration {
        let since = self
            .freshness
            .of(group)
            .failing_since
            .filter(|_| self.has_peers());
        since.map_or(Duration::ZERO, |since| {
            self.moment().monotonic.saturating_sub(since)
        })
    }

    /// Returns whether a replica has caught up since the start, and does not lag.
    pub(super) fn has_caught_up(&self, group: GroupId) -> bool {
        !self.has_peers()
            || (self.freshness.of(group).confirmed.is_some() && self.lag(group) < MAX_LAG)
    }

    /// Waits until the replica has every write that was acknowledged before this call.
    pub(super) async fn confirm_now(
        &self,
        group: GroupId,
        replica: &Group,
    ) -> Option<Confirmation> {
        let began = self.moment();
        let index = replica.read_index().await.ok()?;
        self.freshness.record(group, began, index);
        Some(Confirmation {
            index,
            age: Duration::ZERO,
        })
    }

    /// Returns a confirmation from this run that is at most so old.
    pub(super) fn confirmed_within(
        &self,
        group: GroupId,
        replica: &Group,
        max_age: Duration,
    ) -> Option<Confirmation> {
        let (began, index) = self.freshness.of(group).confirmed?;
        let age = self.moment().since(began);
        (age < max_age && index <= replica.applied_index()).then_some(Confirmation { index, age })
    }

    /// Returns a confirmation from an earlier run that is at most so old, unless the clock has gone back.
    fn restored_within(
        &self,
        group: GroupId,
        replica: &Group,
        max_age: Duration,
    ) -> Option<Confirmation> {
        let (saved, now) = (&self.freshness.restored, self.moment().wall);
        let &(began, index) = saved.groups.get(&group)?;
        let age = now.since(began).max(self.lag(group));
        let is_valid =
            saved.recoveries == self.recoveries() && saved.groups.values().all(|it| it.0 <= now);
        (is_valid && age < max_age && index <= replica.applied_index())
            .then_some(Confirmation { index, age })
    }

    /// Serves a client's request. A lagging replica refuses at once, so that the client asks another.
    pub(super) async fn confirm_for_client(
        &self,
        group: GroupId,
        bound: Bound,
    ) -> Option<Confirmation> {
        let replica = self.group(group)?;
        let known = match bound {
            Bound::Exact => None,
            Bound::Within(max_age) => {
                self.freshness
                    .demand(group, max_age.max(LEAST_DEMAND), self.moment().monotonic);
                self.confirmed_within(group, &replica, max_age)
            }
            Bound::Offline(max_age) => {
                let known = self.confirmed_within(group, &replica, max_age);
                return known.or_else(|| self.restored_within(group, &replica, max_age));
            }
        };
        if known.is_some() || self.lag(group) >= MAX_LAG {
            return known;
        }
        self.confirm_now(group, &replica).await
    }

    /// Stamps the command of a client that had no map yet, or has missed a recovery.
    pub(super) async fn ensure_stamp(&self, command: Command) -> Option<Command> {
        let recoveries = self.recoveries();
        let command = match command {
            Command::Stamped { stamp, command } if stamp.recoveries < recoveries => *command,
            command => command,
        };
        if command.stamped_slot().is_none() {
            return Some(command);
        }
        let index = self
            .confirm_now(METADATA_GROUP, &self.group(METADATA_GROUP)?)
            .await?
            .index;
        Some(command.stamped(Stamp { recoveries, index }))
    }
}
