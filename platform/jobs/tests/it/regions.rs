//! Jobs stay in the home region.

use std::sync::Arc;

use platform_db::scope::{Location, Options, Reader, Readers};
use platform_jobs::{Config, Registry, Role, Worker};

use crate::world::{SECOND, Script, World, run_task, start};

#[derive(Debug)]
struct At(Location);

impl Readers for At {
    fn reader(&self, _: Options) -> Arc<dyn Reader> {
        unreachable!("jobs have no read scope")
    }

    fn is_offline(&self) -> bool {
        false
    }

    fn location(&self) -> Location {
        self.0
    }
}

fn worker(world: &World, location: Location, role: Role) -> (Arc<Worker>, Script) {
    let (mut registry, script) = (Registry::new(), Script::default());
    registry.register(script.clone(), run_task);
    let worker = Worker::new(world.db.clone(), registry, Config::default()).with_role(role);
    (
        Arc::new(worker.with_location(Some(Arc::new(At(location))))),
        script,
    )
}

#[tokio::test]
async fn a_remote_worker_runs_jobs_only_while_home_has_none_for_them() {
    let world = World::new().await;
    let (home, at_home) = worker(&world, Location::Home, Role::All);
    let (remote, abroad) = worker(&world, Location::Remote, Role::All);
    start(&worker(&world, Location::Home, Role::Scans).0);
    let (stop_home, _) = start(&home);
    world.pass(SECOND).await;
    start(&remote);
    stop_home.cancel();
    world.pass(SECOND).await;
    world.enqueue_now("first").await;
    world.pass(20 * SECOND).await;
    assert_eq!(world.states().await, ["queued"]);
    world.pass(20 * SECOND).await;
    assert_eq!(abroad.runs(), ["first"]);

    start(&home);
    world.pass(60 * SECOND).await;
    world.enqueue_now("second").await;
    world.pass(SECOND).await;
    assert_eq!([abroad.runs(), at_home.runs()], [["first"], ["second"]]);
}
