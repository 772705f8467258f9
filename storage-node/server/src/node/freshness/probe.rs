//! Confirms each replica in the background, which measures its lag and keeps bounded reads local.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use raft::Group;
use storage_node_api::GroupId;

use super::{Moment, ReplicaState, StorageNode};

const TICK: Duration = Duration::from_millis(250);
/// The interval for a group without bounded reads.
const INTERVAL: Duration = Duration::from_secs(5);
/// With many groups, that interval is this long for each of them.
const INTERVAL_PER_GROUP: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the smallest bound of recent reads.
fn demand(state: ReplicaState, now: Moment) -> Option<Duration> {
    let (bound, until) = state.demand?;
    (now.monotonic < until).then_some(bound)
}

fn is_due(state: ReplicaState, idle_interval: Duration, now: Moment) -> bool {
    let interval = demand(state, now).map_or(idle_interval, |bound| idle_interval.min(bound / 4));
    state
        .confirmed
        .is_none_or(|(began, _)| now.since(began) >= interval)
}

pub(in crate::node) async fn run(node: Weak<StorageNode>) {
    let (mut running, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
    while let Some(strong) = node.upgrade() {
        let groups = if strong.has_peers() {
            strong.groups()
        } else {
            Vec::new()
        };
        let count = u32::try_from(groups.len()).unwrap_or(u32::MAX);
        let (interval, now) = (INTERVAL.max(INTERVAL_PER_GROUP * count), strong.moment());
        let mut is_urgent = false;
        for (group, replica) in groups {
            let state = strong.freshness.of(group);
            is_urgent |= state.failing_since.is_some() || demand(state, now).is_some();
            if is_due(state, interval, now) && busy.insert(group) {
                running.push(probe(Arc::clone(&strong), group, replica));
            }
        }
        let mut tick = match is_urgent {
            true => strong.parts.runtime.clock.sleep(TICK),
            false => strong.parts.raft.pause(TICK),
        };
        drop(strong);
        loop {
            tokio::select! {
                biased;
                Some(group) = running.next() => busy.remove(&group),
                () = &mut tick => break,
            };
        }
    }
}

async fn probe(node: Arc<StorageNode>, group: GroupId, replica: Group) -> GroupId {
    let (freshness, began, lag) = (Arc::clone(&node.freshness), node.moment(), node.lag(group));
    let timeout = node.parts.runtime.clock.sleep(TIMEOUT);
    drop(node);
    let confirm = async {
        match lag < TIMEOUT {
            true => replica.read_index_quietly().await,
            // A quorum's logs can end in an entry that never commits, which only the leader can tell.
            false => replica.read_index().await.ok(),
        }
    };
    let index = tokio::select! {
        biased;
        index = confirm => index,
        () = timeout => None,
    };
    if let Some(index) = index {
        freshness.record(group, began, index);
    } else {
        let mut replicas = freshness.replicas();
        let state = replicas.entry(group).or_default();
        if state.confirmed.is_none_or(|(newest, _)| newest < began) {
            state.failing_since.get_or_insert(began.monotonic);
        }
    }
    group
}
