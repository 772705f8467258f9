use std::sync::Arc;

use platform_db::{Batch, Slice};
use platform_jobs::limits::LEASE;
use platform_jobs::{Config, DeadJobs, Job, Progress, Registry, Role, Worker};

use crate::world::{SECOND, Task, World, run_task, settle, start};

#[tokio::test]
async fn enqueueing_wakes_workers_and_each_job_runs_once() {
    let world = World::new().await;
    start(&world.worker());
    start(&world.worker());
    settle().await;
    let texts = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];
    for text in texts {
        world.enqueue_now(text).await;
    }
    // The clock stands still, so no poll finds the jobs.
    settle().await;
    let mut runs = world.script.runs();
    runs.sort();
    assert_eq!(runs, texts);
}

#[tokio::test]
async fn a_worker_runs_no_more_jobs_at_once_than_its_limit() {
    let world = World::new().await;
    let limit = Config::default().concurrency;
    let mut results: Vec<_> = (0..limit + 2).map(|_| world.script.then_wait()).collect();
    for _ in 0..limit + 2 {
        world.enqueue_now("a").await;
    }
    start(&world.worker());
    world.pass(SECOND).await;
    assert_eq!(world.script.runs().len(), limit);
    results.remove(0).send(Ok(Progress::Done)).unwrap();
    settle().await;
    assert_eq!(world.script.runs().len(), limit + 1);
}

#[derive(serde::Serialize, serde::Deserialize)]
struct UrgentTask(Task);

impl Job for UrgentTask {
    const NAME: &'static str = "test.urgent";
}

#[tokio::test]
async fn an_urgent_job_does_not_wait_for_a_backlog() {
    let world = World::new().await;
    let limit = Config::default().concurrency;
    let _results: Vec<_> = (0..limit).map(|_| world.script.then_wait()).collect();
    for _ in 0..2 * limit {
        world.enqueue_now("ordinary").await;
    }
    start(&world.worker_with(|registry| {
        registry.urgent(|registry| {
            registry.register(world.script.clone(), |script, job: UrgentTask| {
                run_task(script, job.0)
            });
        });
        registry.register(world.script.clone(), run_task);
    }));
    world.pass(SECOND).await;
    let (text, mut batch) = ("urgent".to_owned(), Batch::new());
    let job = UrgentTask(Task { text, key: None });
    job.enqueue(&world.db, &mut batch).unwrap();
    world.db.execute(batch).await.unwrap();
    settle().await;
    assert_eq!(world.script.runs()[limit..], ["urgent"]);
}

#[tokio::test]
async fn a_backlog_of_one_name_does_not_delay_another_name_in_its_lane() {
    let world = World::new().await;
    let limit = Config::default().concurrency;
    let mut results: Vec<_> = (0..=limit).map(|_| world.script.then_wait()).collect();
    for _ in 0..5 * limit {
        world.enqueue_now("backlog").await;
    }
    start(&world.worker_with(|registry| {
        registry.register(world.script.clone(), run_task);
        registry.register(world.script.clone(), |script, job: UrgentTask| {
            run_task(script, job.0)
        });
    }));
    world.pass(SECOND).await;
    let (text, mut batch) = ("other".to_owned(), Batch::new());
    let job = UrgentTask(Task { text, key: None });
    job.enqueue(&world.db, &mut batch).unwrap();
    world.db.execute(batch).await.unwrap();
    results.remove(0).send(Ok(Progress::Done)).unwrap();
    settle().await;
    assert_eq!(world.script.runs()[limit..], ["other"]);

    for result in results {
        result.send(Ok(Progress::Done)).unwrap();
    }
    world.pass(5 * SECOND).await;
    assert_eq!(world.script.runs().len(), 5 * limit + 1);
}

#[tokio::test]
async fn a_killed_workers_job_runs_elsewhere_when_its_lease_ends() {
    let world = World::new().await;
    let _result = world.script.then_wait();
    world.enqueue_now("a").await;
    let (_, killed) = start(&world.worker());
    settle().await;
    killed.abort();
    start(&world.worker());
    world.pass(LEASE - SECOND).await;
    assert_eq!(world.script.runs(), ["a"]);
    world.pass(SECOND).await;
    assert_eq!(world.script.runs(), ["a", "a"]);
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn a_job_that_keeps_killing_its_worker_ends_up_dead() {
    let world = World::new().await;
    world.enqueue_now("a").await;
    for _ in 0..Task::MAX_ATTEMPTS {
        let _result = world.script.then_wait();
        let (_, killed) = start(&world.worker());
        settle().await;
        killed.abort();
        world.pass(LEASE).await;
    }
    world.worker().run_until_idle().await.unwrap();
    assert_eq!(world.script.runs().len(), 3);
    let (limit, offset) = (1, 0);
    let dead = DeadJobs(&world.db);
    let job = &dead.list(Slice { limit, offset }).await.unwrap().items[0];
    assert!(job.last_error.contains("worker stopped"), "{job:?}");
    assert_eq!(dead.delete(job.id, vec![]).await, Ok(true));
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn a_long_job_keeps_its_lease_until_it_times_out() {
    let world = World::new().await;
    let result = world.script.then_wait();
    world.enqueue_now("a").await;
    start(&world.worker());
    start(&world.worker());
    world.pass(Task::TIMEOUT - SECOND).await;
    assert_eq!(world.script.runs(), ["a"]);
    assert!(!result.is_closed());
    world.pass(10 * SECOND).await;
    assert!(result.is_closed());
    assert_eq!(world.script.runs(), ["a", "a"]);
}

#[tokio::test]
async fn a_worker_that_lost_its_lease_cannot_change_the_job() {
    let late_results = [
        Some(Ok(Progress::Done)),
        Some(Ok(Progress::More)),
        Some(Err("late".into())),
        None,
    ];
    for late_result in late_results {
        let world = World::new().await;
        let (late, current) = (world.script.then_wait(), world.script.then_wait());
        world.enqueue_now("a").await;
        // The first worker freezes: its future is not polled while the second takes over.
        let worker = world.worker();
        let mut frozen = Box::pin(worker.run_until_idle());
        tokio::select! {
            _ = &mut frozen => unreachable!("the job is waiting"),
            () = settle() => {}
        }
        world.clock.advance(LEASE);
        start(&world.worker());
        settle().await;
        assert_eq!(world.script.runs(), ["a", "a"]);
        // Without a result, it learns of the loss when it tries to renew.
        if let Some(result) = late_result {
            late.send(result).unwrap();
        }
        assert_eq!(frozen.await.unwrap(), 1);
        assert_eq!(world.states().await, ["running"]);
        current.send(Ok(Progress::Done)).unwrap();
        settle().await;
        assert!(world.states().await.is_empty());
    }
}

#[tokio::test]
async fn a_stopping_worker_releases_its_jobs_at_once() {
    let world = World::new().await;
    let _result = world.script.then_wait();
    world.enqueue_now("a").await;
    let (shutdown, stopping) = start(&world.worker());
    settle().await;
    start(&world.worker());
    settle().await;
    shutdown.cancel();
    stopping.await.unwrap();
    settle().await;
    assert_eq!(world.script.runs(), ["a", "a"]);
}

#[derive(serde::Serialize, serde::Deserialize)]
struct ScanTask(Task);

impl Job for ScanTask {
    const NAME: &'static str = "test.scan";
    const IS_SCAN: bool = true;
}

#[tokio::test]
async fn a_role_selects_scans_or_all_other_jobs() {
    for (role, expected) in [(Role::Scans, "scan"), (Role::General, "ordinary")] {
        let (world, mut registry) = (World::new().await, Registry::new());
        registry.register(world.script.clone(), run_task);
        registry.register(world.script.clone(), |script, job: ScanTask| {
            run_task(script, job.0)
        });
        let (text, mut batch) = ("scan".to_owned(), Batch::new());
        ScanTask(Task { text, key: None })
            .enqueue(&world.db, &mut batch)
            .unwrap();
        world.db.execute(batch).await.unwrap();
        world.enqueue_now("ordinary").await;
        let worker = Worker::new(world.db.clone(), registry, Config::default());
        start(&Arc::new(worker.with_role(role)));
        world.pass(SECOND).await;
        assert_eq!(world.script.runs(), [expected]);
        assert_eq!(world.states().await, ["queued"]);
    }
}
