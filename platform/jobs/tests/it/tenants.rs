//! A tenant with many or long jobs delays only itself, in every lane.

use platform_db::Batch;
use platform_jobs::{Backlog, Config, Lane, Registry, Worker};
use platform_resources::{Class, Scheduler, TenantId, Work};
use serde::{Deserialize, Serialize};

use crate::world::{SECOND, Task, World, run_task, start};

/// Enqueues jobs as a request of the tenant would. Their text is the tenant's number.
async fn enqueue(world: &World, tenant: i64, count: usize) {
    let work = Work::new(&Scheduler::new(world.db.runtime().clock.clone(), 1, None));
    work.assign(TenantId(tenant), Class::Automated, 0);
    for _ in 0..count {
        work.clone()
            .run(Box::pin(world.enqueue_now(&tenant.to_string())))
            .await;
    }
}

#[tokio::test]
async fn another_tenant_passes_a_backlog_that_holds_every_worker() {
    for (lane, workers) in [
        (Lane::Ordinary, 4),
        (Lane::Urgent, 4),
        (Lane::Bulk, 2),
        (Lane::Own(1), 1),
    ] {
        let world = World::new().await;
        let _endless = Vec::from_iter((0..workers).map(|_| world.script.then_wait()));
        enqueue(&world, 5, 30).await;
        start(&world.worker_with(|registry| {
            registry.register(world.script.clone(), run_task);
            registry.set_lane::<Task>(lane);
        }));
        world.pass(SECOND).await;
        enqueue(&world, 9, 1).await;
        enqueue(&world, 2, 1).await;
        world.pass(SECOND).await;
        let mut runs = world.script.runs();
        runs[workers..].sort();
        assert_eq!(
            runs,
            [vec!["5"; workers], vec!["2", "9"]].concat(),
            "{lane:?}"
        );
    }
}

#[derive(Serialize, Deserialize)]
struct Endless;

impl platform_jobs::Job for Endless {
    const NAME: &'static str = "test.endless";
    const LANE: Lane = Lane::Bulk;
}

#[tokio::test]
async fn a_tenants_backlog_in_another_lane_does_not_hide_its_urgent_job() {
    let (world, mut batch) = (World::new().await, Batch::new());
    (0..60).for_each(|_| platform_jobs::Job::enqueue(&Endless, &world.db, &mut batch).unwrap());
    world.db.execute(batch).await.unwrap();
    let _endless = Vec::from_iter((0..4).map(|_| world.script.then_wait()));
    enqueue(&world, 5, 60).await;
    start(&world.worker_with(|registry| {
        registry.register((), |(), Endless| std::future::pending());
        registry.register(world.script.clone(), run_task);
        registry.set_lane::<Task>(Lane::Urgent);
    }));
    world.pass(SECOND).await;
    world.enqueue_now("site").await;
    world.pass(2 * SECOND).await;
    assert_eq!(world.script.runs(), ["5", "5", "5", "5", "site"]);
}

#[tokio::test]
async fn a_full_backlog_holds_back_only_the_tenant_that_caused_it() {
    let (world, backlog, mut registry) = (World::new().await, Backlog::new(8), Registry::new());
    registry.register(world.script.clone(), run_task);
    let worker =
        Worker::new(world.db.clone(), registry, Config::default()).with_backlog(backlog.clone());
    enqueue(&world, 2, 1).await;
    for _ in 0..3 {
        enqueue(&world, 1, 8).await;
        worker.count_backlog().await.unwrap();
        assert_eq!(
            [1, 2, 3].map(|it| backlog.is_full(&[TenantId(it)])),
            [true, false, false]
        );
    }
    // The first tenant's jobs alone are more than one count reads.
    enqueue(&world, 3, 8).await;
    assert_eq!(worker.count_backlog().await.unwrap(), 16);
    assert_eq!(
        [1, 2, 3].map(|it| backlog.is_full(&[TenantId(it)])),
        [true, false, true]
    );
}
