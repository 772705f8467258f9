//! The client before and after the machine version rises to that of modules.

use std::time::Duration;

use storage_node_api::map::{MACHINE_VERSION, MODULES_VERSION};
use storage_node_api::metadata::{Batch, MigrateError, Migration, WatchCursor};
use storage_node_api::{Metadata, RequestId};

use super::world::World;

fn set_version(world: &World, version: u32) {
    world.remap(|map| {
        map.machine_version = version;
        map.epoch.0 += 1;
    });
}

#[tokio::test]
async fn modules_and_topics_reach_no_node_until_the_version_rises() {
    let world = World::new(3);
    let steps = [Migration {
        number: 1,
        name: "step".to_owned(),
        sql: "SQL".to_owned(),
    }];
    let migrate = async || world.run(world.client.migrate_module("m", &steps)).await.0;
    let sent = || world.agreed.lock().unwrap().last_batch.take();
    let sent_topics = async |id| {
        let batch = Batch::new(RequestId([id; 16]), Vec::new()).with_topics(["t"]);
        world.run(world.client.execute(batch)).await.0.unwrap();
        sent().unwrap().topics
    };

    set_version(&world, MODULES_VERSION - 1);
    assert_eq!(migrate().await, Err(MigrateError::UpgradePending));
    assert_eq!(sent(), None);
    assert!(sent_topics(1).await.is_empty());

    set_version(&world, MODULES_VERSION);
    world.pass(Duration::from_millis(200)).await;
    assert_eq!(migrate().await, Ok(()));
    assert_eq!(sent().unwrap().module.as_deref(), Some("m"));
    assert_eq!(sent_topics(2).await, ["t"]);
}

/// The scripted nodes do not serve watches.
#[tokio::test]
async fn a_watch_that_no_node_serves_lasts_its_timeout() {
    for version in [MODULES_VERSION - 1, MODULES_VERSION] {
        let world = World::new(3);
        set_version(&world, version);
        let (after, timeout) = (WatchCursor(7), Duration::from_millis(12_500));
        let watch = world.client.watch("t", after, timeout);
        assert_eq!(world.run(watch).await, (after, timeout));
    }
}

#[tokio::test]
async fn only_migrations_of_a_rolling_upgrade_are_followed_by_a_pause() {
    let (old, new) = (MACHINE_VERSION - 1, MACHINE_VERSION);
    for (nodes, version, seconds) in [(3, old, 1), (3, new, 0), (1, old, 0)] {
        let world = World::new(nodes);
        set_version(&world, version);
        let migration = Migration {
            number: 1,
            name: "step".to_owned(),
            sql: "SQL".to_owned(),
        };
        for (batch, seconds) in [
            (migration.into_batch(), seconds),
            (Batch::new(RequestId([1; 16]), Vec::new()), 0),
        ] {
            let (result, time) = world.run(world.client.execute(batch)).await;
            result.unwrap();
            assert_eq!(
                time.as_secs(),
                seconds,
                "{nodes} nodes at version {version}"
            );
        }
    }
}
