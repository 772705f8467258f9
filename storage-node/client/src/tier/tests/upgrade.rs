//! The client while a cluster is upgraded.

use std::time::Duration;

use storage_node_api::metadata::{Batch, Migration, WatchCursor};
use storage_node_api::{Metadata, RequestId};

use super::fake::{Call, Do};
use super::world::World;

/// The scripted nodes do not serve watches.
#[tokio::test]
async fn a_watch_that_no_node_serves_lasts_its_timeout() {
    let world = World::new(3);
    let (after, timeout) = (WatchCursor(7), Duration::from_millis(12_500));
    let watch = world.client.watch("t", after, timeout);
    assert_eq!(world.run(watch).await, (after, timeout));
}

#[tokio::test]
async fn only_slow_migrations_on_several_nodes_are_followed_by_a_pause() {
    let migration = Migration {
        number: 1,
        name: "step".to_owned(),
        sql: "SQL".to_owned(),
    };
    let (migration, other) = (
        migration.into_batch(),
        Batch::new(RequestId([1; 16]), Vec::new()),
    );
    for (nodes, batch, millis, is_paused) in [
        (3, &migration, 300, true),
        (3, &migration, 50, false),
        (1, &migration, 300, false),
        (3, &other, 300, false),
    ] {
        let (world, delay) = (World::new(nodes), Duration::from_millis(millis));
        for node in &world.nodes {
            node.always(&[Call::Execute], Do::After(delay));
        }
        // The client learns who leads.
        world
            .run(world.client.execute(other.clone()))
            .await
            .0
            .unwrap();
        let (result, time) = world.run(world.client.execute(batch.clone())).await;
        result.unwrap();
        assert_eq!(time >= 2 * delay, is_paused, "{nodes} nodes, {millis} ms");
    }
}
