//! Topics and the SQL state hash on several replicas.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::{join, join_all};
use runtime::Survives;
use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::limits::MAX_WATCHERS;
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::metadata::{Batch, QueryError, Statement, WatchCursor};
use storage_node_api::node::{Node, NodeFailure, NodeStatus};
use storage_node_api::order::{Command, Request};
use storage_node_api::{NodeId, ReadPoint, RepositoryId, RequestId, Token};

use crate::world::World;

/// A timeout that no passing test reaches.
const LONG: Duration = Duration::from_secs(60);

async fn commit(world: &World, topic: &str) -> Token {
    let batch = Batch::new(RequestId::random(&*world.runtime.random), Vec::new());
    world
        .storage()
        .execute(batch.with_topics([topic]))
        .await
        .unwrap()
        .token
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_moves_to_another_node_when_its_node_stops() {
    let mut world = World::of(3).await;
    world.voting(&[NodeId(1), NodeId(2), NodeId(3)]).await;
    let storage = world.storage();
    let watch = storage.watch("jobs", WatchCursor::default(), LONG);
    let (woken, token) = join(watch, async {
        world.crash(NodeId(1), Survives::Everything).await;
        commit(&world, "jobs").await
    })
    .await;
    assert_eq!(woken, WatchCursor(token.index));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_of_a_data_group_wakes_the_watchers_of_the_feed_on_every_node() {
    let world = World::of(3).await;
    world.voting(&[NodeId(1), NodeId(2), NodeId(3)]).await;
    let now = world.runtime.clock.now();
    let before = WatchCursor(now.millis() * 1000);
    let request = Request {
        id: RequestId::random(&*world.runtime.random),
        time: now,
        command: Command::SealRepository(RepositoryId([1; 16])),
    };
    let storage = world.storage();
    // A later millisecond than the cursor's.
    world.runtime.clock.sleep(Duration::from_millis(2)).await;
    let slot = RepositoryId([1; 16]).slot();
    storage.propose(slot, request).await.unwrap();
    for node in world.links.running() {
        assert!(node.watch(FEED_TOPIC, before, LONG).await.unwrap() > before);
    }
    assert!(storage.watch(FEED_TOPIC, before, LONG).await > before);
}

#[tokio::test(flavor = "multi_thread")]
async fn watchers_are_bounded_and_leave_room_for_reads_and_writes() {
    let world = World::of(1).await;
    let node = &world.links.running()[0];
    let watch = || node.watch("jobs", WatchCursor::default(), LONG);
    let mut watchers: Vec<_> = (0..MAX_WATCHERS).map(|_| watch()).collect();
    for watcher in &mut watchers {
        assert!(futures_util::poll!(watcher).is_pending());
    }
    assert_eq!(
        watch().await,
        Err(NodeFailure::Failed(QueryError::Unavailable))
    );
    let select = Statement::new("SELECT 1", []);
    node.query(ReadPoint::Linearizable, select).await.unwrap();
    let position = WatchCursor(commit(&world, "jobs").await.index);
    assert!(
        join_all(watchers)
            .await
            .iter()
            .all(|woken| *woken == Ok(position))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sql_hash_is_computed_only_on_request_and_equal_on_all_replicas() {
    let world = World::of(3).await;
    let sql_state = |status: NodeStatus| {
        let mut groups = status.groups.into_iter();
        let group = groups.find(|group| group.group == METADATA_GROUP).unwrap();
        (group.applied, group.state_hash)
    };
    let mut hashes = BTreeSet::new();
    for round in 1..=2 {
        let token = commit(&world, "jobs").await;
        for node in world.links.running() {
            let select = Statement::new("SELECT 1", []);
            node.query(ReadPoint::AtLeast(token), select).await.unwrap();
            let (applied, hash) = sql_state(node.status().await.unwrap());
            assert!(applied >= token.index);
            assert_eq!(hash, [0; 32]);
            hashes.insert(sql_state(node.status_with_sql_hash().await.unwrap()).1);
        }
        assert_eq!(hashes.len(), round);
    }
}
