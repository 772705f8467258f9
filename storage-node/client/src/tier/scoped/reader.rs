//! The reads of one attempt at a request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared, join_all};
use runtime::TaskHandle;
use storage_node_api::freshness::Bound;
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, METADATA_GROUP};
use storage_node_api::metadata::{QueryError, Rows, Statement};
use storage_node_api::order::{Answer, Query, ReadError};
use storage_node_api::scope::{CONFIRMATION_LIFE, Options, Reader, StaleQueries};
use storage_node_api::{GroupId, NodeId, ReadPoint, Slot, Token};

use super::{Confirmed, OFFLINE_AFTER, OFFLINE_TIMEOUT, ScopedReads};
use crate::tier::positions::Position;

/// The most data groups that are all confirmed in advance.
const EARLY_GROUPS: usize = 16;

type Confirming = Shared<BoxFuture<'static, Option<Confirmed>>>;

#[derive(Default)]
struct State {
    options: Options,
    confirmations: BTreeMap<GroupId, Confirming>,
    /// The highest index that was seen of each group, and a node that has it.
    floors: BTreeMap<GroupId, (u64, NodeId)>,
    /// The lowest index at which each group's repositories were read.
    repository_reads: BTreeMap<GroupId, u64>,
    slots: BTreeSet<Slot>,
    /// The round of each group's confirmation, and the last round that a read has waited for.
    rounds: BTreeMap<GroupId, u32>,
    last_round: u32,
    offline_age: Option<Duration>,
    early_confirmations: Option<TaskHandle>,
}

impl State {
    fn raise_floor(&mut self, group: GroupId, index: u64, node: NodeId) {
        let floor = self.floors.entry(group).or_insert((index, node));
        if index >= floor.0 {
            *floor = (index, node);
        }
    }

    fn floor(&self, group: GroupId) -> (u64, Option<NodeId>) {
        self.floors
            .get(&group)
            .map_or((0, None), |it| (it.0, Some(it.1)))
    }
}

pub(super) struct ScopedReader {
    reads: ScopedReads,
    stale: StaleQueries,
    state: Mutex<State>,
}

impl ScopedReader {
    pub(super) fn new(reads: ScopedReads, options: Options) -> Self {
        Self {
            reads,
            stale: StaleQueries::default(),
            state: Mutex::new(State {
                options,
                ..State::default()
            }),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the confirmation of a group, which concurrent reads share.
    fn confirming(&self, group: GroupId) -> Confirming {
        let (mut state, now) = (self.state(), self.reads.client.runtime.clock.monotonic());
        let is_usable = |known: &&Confirming| {
            known
                .peek()
                .is_none_or(|done| done.is_some_and(|it| now < it.received + CONFIRMATION_LIFE))
        };
        if let Some(known) = state.confirmations.get(&group).filter(is_usable) {
            return known.clone();
        }
        let bound = match state.options.max_age {
            Duration::ZERO => Bound::Exact,
            max_age => Bound::Within(max_age),
        };
        let new = self.reads.clone().confirm(group, bound).boxed().shared();
        state.confirmations.insert(group, new.clone());
        let round = state.last_round + 1;
        state.rounds.insert(group, round);
        new
    }

    /// Starts to confirm the data groups, so that they share the metadata's round trip.
    fn confirm_early(&self, map: &ClusterMap) {
        let is_expected = std::mem::take(&mut self.state().options.expects_repositories);
        if !is_expected || self.is_stale() || !self.reads.crosses_regions(map) {
            return;
        }
        let groups = map.data_groups();
        if groups.len() <= EARLY_GROUPS {
            let all = join_all(groups.into_iter().map(|group| self.confirming(group)));
            let task = self
                .reads
                .client
                .runtime
                .tasks
                .spawn("confirm groups", all.map(drop).boxed());
            self.state().early_confirmations = Some(task);
        }
    }

    /// Returns the point at which a read runs in this scope, and the node to ask first.
    async fn resolve(
        &self,
        map: &ClusterMap,
        group: GroupId,
        point: ReadPoint,
    ) -> Option<(ReadPoint, Option<NodeId>)> {
        let least = match point {
            ReadPoint::Stale => 0,
            ReadPoint::AtLeast(token) if token.group == group => token.index,
            ReadPoint::AtLeast(_) => return Some((point, None)),
            ReadPoint::Recent(_) if !self.is_stale() => return Some((point, None)),
            ReadPoint::Linearizable | ReadPoint::Recent(_) => {
                self.confirm_early(map);
                let Confirmed {
                    confirmation,
                    bound,
                    node,
                    ..
                } = self.confirming(group).await?;
                let mut state = self.state();
                state.last_round = state.last_round.max(state.rounds[&group]);
                if state.floor(group).0 < confirmation.index {
                    state.raise_floor(group, confirmation.index, node);
                }
                if let Bound::Offline(_) = bound {
                    state.offline_age = state.offline_age.max(Some(confirmation.age));
                    0
                } else {
                    self.reads
                        .client
                        .positions
                        .get(map, Position::Written(group))
                }
            }
        };
        let (floor, node) = self.state().floor(group);
        Some((
            ReadPoint::AtLeast(Token {
                group,
                index: floor.max(least),
            }),
            node,
        ))
    }

    /// Runs a statement again, at an index of the metadata.
    async fn repeat(&self, map: &ClusterMap, statement: Statement, index: u64) -> Option<Rows> {
        let (client, group) = (&self.reads.client, METADATA_GROUP);
        let (node, point) = (
            self.state().floor(group).1,
            ReadPoint::AtLeast(Token { group, index }),
        );
        let timeout = if client.is_offline(group) {
            OFFLINE_TIMEOUT
        } else {
            Duration::MAX
        };
        let repeat = client.query_indexed(map, node, point, &statement);
        let repeated = client.deadline().within(timeout, repeat).await;
        Some(repeated?.ok()?.0.value)
    }
}

impl Drop for ScopedReader {
    fn drop(&mut self) {
        if let Some(task) = &self.state().early_confirmations {
            task.abort();
        }
    }
}

#[async_trait]
impl Reader for ScopedReader {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let (client, was_stale) = (&self.reads.client, self.is_stale());
        let map = client.maps.cached().ok_or(QueryError::Unavailable)?;
        let (point, node) = self
            .resolve(&map, METADATA_GROUP, point)
            .await
            .ok_or(QueryError::Unavailable)?;
        let (rows, node) = self.reads.query(&map, node, point, &statement).await?;
        self.state().raise_floor(METADATA_GROUP, rows.last, node);
        if was_stale || self.is_stale() {
            self.stale.record(statement, &rows.value, rows.first);
        }
        Ok(rows.value)
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        let client = &self.reads.client;
        let map = client.maps.cached().ok_or(ReadError::Unavailable {
            group: CLUSTER_GROUP,
        })?;
        let group = map.group_of(slot);
        let (point, node) = self
            .resolve(&map, group, point)
            .await
            .ok_or(ReadError::Unavailable { group })?;
        let (answer, group, node) = client.read_indexed(&map, node, slot, point, &query).await?;
        let mut state = self.state();
        state.raise_floor(group, answer.last, node);
        if let Some(slot) = query.stamped_slot() {
            state.slots.insert(slot);
            let lowest = state.repository_reads.entry(group).or_insert(answer.first);
            *lowest = answer.first.min(*lowest);
        }
        Ok(answer.value)
    }

    fn prepare(&self) {
        if let Some(map) = self.reads.client.maps.cached() {
            self.confirm_early(&map);
        }
    }

    fn rounds(&self) -> u32 {
        self.state().last_round
    }

    fn is_stale(&self) -> bool {
        let is_offline = self.reads.client.is_offline(METADATA_GROUP);
        let state = self.state();
        is_offline || state.offline_age.is_some() || !state.options.max_age.is_zero()
    }

    fn offline_age(&self) -> Option<Duration> {
        self.state().offline_age
    }

    fn catch_up(&self) {
        let mut state = self.state();
        state.options.max_age = Duration::ZERO;
        state.confirmations.clear();
    }

    async fn is_ordered(&self) -> bool {
        let client = &self.reads.client;
        let Some(map) = client.maps.cached() else {
            // Nothing can have been read.
            return true;
        };
        let needed = {
            let state = self.state();
            let stamps = state
                .slots
                .iter()
                .map(|slot| client.positions.get(&map, Position::Stamp(*slot)));
            stamps.fold(state.floor(METADATA_GROUP).0, u64::max)
        };
        self.stale
            .hold_at(needed, |statement| self.repeat(&map, statement, needed))
            .await
    }

    async fn has_missed_content(&self) -> bool {
        let groups = self.state().repository_reads.clone();
        let checks = groups.into_iter().map(|(group, read)| async move {
            let confirmed = self.reads.request(group, Bound::Exact, OFFLINE_AFTER).await;
            confirmed.is_none_or(|it| it.confirmation.index > read)
        });
        join_all(checks).await.contains(&true)
    }
}
