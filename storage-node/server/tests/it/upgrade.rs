//! A cluster whose data is of a release before 1.1.0.

use storage_node_api::map::MACHINE_VERSION;
use storage_node_api::metadata::{Batch, Statement};
use storage_node_api::node::Node;
use storage_node_api::{Incarnation, NodeId, RequestId};
use storage_node_server::directory::NodeRecord;
use storage_node_server::start::StartError;

use crate::world::World;

const STEP: &str = "stop all nodes and frontends, then start them with this release";

#[tokio::test(flavor = "multi_thread")]
async fn a_node_neither_starts_nor_keeps_running_beside_a_release_before_1_1() {
    let mut world = World::at_version(15).await;
    world.links.pretend_release(NodeId(3), 15);
    let error = world.try_launch(NodeId(2)).await.unwrap_err();
    assert!(
        matches!(&error, StartError::Older(older) if older.node == NodeId(3)),
        "{error}"
    );
    assert!(error.to_string().contains(STEP), "{error}");
    let record = NodeRecord::load(&world.disks[&NodeId(2)].files).unwrap();
    assert_eq!(record.unwrap().incarnation, Incarnation(0));

    let first = world.links.running().remove(0);
    let reason = first.ended().await;
    assert!(reason.contains(STEP), "{reason}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_version_rises_once_every_node_runs_this_release_and_sql_waits_for_that() {
    let batch = || Batch::new(RequestId([1; 16]), vec![Statement::new("SELECT 1", [])]);
    for version in [13, 15] {
        let mut world = World::at_version(version).await;
        world.launch(NodeId(2)).await;
        let has_started = |world: &World| world.map().nodes[1].incarnation.0 > 0;
        world.wait_until("the second node", has_started).await;
        assert_eq!(world.map().machine_version, version);
        for node in world.links.running() {
            assert!(node.execute(batch()).await.is_err());
        }

        world.launch(NodeId(3)).await;
        let has_risen = |world: &World| world.map().machine_version == MACHINE_VERSION;
        world.wait_until("the version", has_risen).await;
        world.storage().execute(batch()).await.unwrap();
    }
}
