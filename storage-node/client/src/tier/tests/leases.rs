use std::time::Duration;

use storage_node_api::Content;
use storage_node_api::limits::LEASE_RENEWAL;

use super::fake::Call;
use super::world::World;

const HOUR: Duration = Duration::from_secs(3600);

/// Skips some time, and returns how many nodes then get a renewal.
async fn renewed_after(world: &World, skipped: Duration) -> usize {
    let count = || {
        let nodes = world.nodes.iter();
        nodes.filter(|it| it.take_calls(Call::Presence) > 0).count()
    };
    world.clock.advance(skipped);
    world.pass(LEASE_RENEWAL).await;
    count();
    world.pass(LEASE_RENEWAL * 2).await;
    count()
}

#[tokio::test]
async fn a_lease_is_renewed_until_its_last_upload_ends() {
    let world = World::new(3);
    let session = world.session().await;
    let (first, second) = (world.client.lease(&session), world.client.lease(&session));
    drop(first);
    assert_eq!(renewed_after(&world, Duration::ZERO).await, 3);
    drop(second);
    assert_eq!(renewed_after(&world, Duration::ZERO).await, 0);
}

#[tokio::test]
async fn a_lease_ends_a_day_after_its_latest_upload_began() {
    let world = World::new(3);
    let session = world.session().await;
    let _stalled = world.client.lease(&session);
    assert_eq!(renewed_after(&world, HOUR * 23).await, 3);
    assert_eq!(renewed_after(&world, HOUR).await, 0);

    let _new = world.client.lease(&session);
    assert_eq!(renewed_after(&world, HOUR * 23).await, 3);
    assert_eq!(renewed_after(&world, HOUR).await, 0);
}
