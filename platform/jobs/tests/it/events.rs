//! Routing and delivering events.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use platform_db::{Batch, Db, Guard, sql};
use platform_jobs::limits::{
    DELIVERY_TIME, LEASE, MAX_BACKOFF, MAX_PAYLOAD_BYTES, ROUTED_EVENTS, SHARED_ATTEMPTS,
};
use platform_jobs::{Backlog, Config, Event, JobError, Progress, Registry, Worker};
use platform_resources::{Class, Scheduler, TenantId, Work};
use serde::{Deserialize, Serialize};

use crate::world::{Action, Observed, SECOND, Script, Task, World, run_task, settle, start};

/// Has a subject and a text.
#[derive(Serialize, Deserialize)]
struct Happened(String, String);

impl Event for Happened {
    const NAME: &'static str = "test.happened";

    fn subject(&self) -> Option<String> {
        Some(self.0.clone())
    }
}

async fn publish(db: &Db, subject: &str, text: &str) {
    let (event, mut batch) = (Happened(subject.to_owned(), text.to_owned()), Batch::new());
    event.publish(db, &mut batch).unwrap();
    db.execute(batch).await.unwrap();
}

async fn run_script(script: Script, Happened(_, text): Happened) -> Result<Progress, JobError> {
    run_task(script, Task { text, key: None }).await
}

/// Counts the event in the table `seen`, which is not idempotent. The text `refused` gives a failing statement.
async fn count((): (), Happened(_, text): Happened) -> Result<Batch, JobError> {
    let insert = "INSERT INTO seen (label, times) VALUES ($1, 1) ON CONFLICT (label) DO UPDATE SET times = seen.times + 1";
    let rows = 1 + u64::from(text == "refused");
    Ok(sql!(insert, text).guarded(Guard::Rows(rows)).into())
}

fn add_consumer(registry: &mut Registry) {
    registry.consume("count", (), count);
}

fn scripted_worker(world: &World) -> Arc<Worker> {
    world.worker_with(|registry| {
        registry.subscribe("a", world.script.clone(), run_script);
    })
}

async fn world() -> World {
    const SCHEMA: platform_db::Schema = platform_db::Schema {
        module: "test",
        migrations: &[(
            "seen",
            "CREATE TABLE seen (label TEXT NOT NULL PRIMARY KEY, times BIGINT NOT NULL)",
        )],
    };
    let world = World::new().await;
    world.db.migrate(&SCHEMA).await.unwrap();
    world
}

async fn strings(world: &World, select: &str) -> Vec<String> {
    world.db.fetch_all(sql!(select)).await.unwrap()
}

async fn seen(world: &World) -> Vec<String> {
    let select = "SELECT label || ' ' || CAST(times AS TEXT) AS line FROM seen ORDER BY label";
    strings(world, select).await
}

async fn jobs(world: &World) -> Vec<String> {
    strings(world, "SELECT name FROM jobs ORDER BY name").await
}

/// Returns the number of batches that a running worker and one event cause.
async fn batches_of_an_event(world: &World, register: impl FnOnce(&mut Registry)) -> usize {
    start(&world.worker_with(register));
    settle().await;
    world.storage.sql_writes.store(0, Ordering::Relaxed);
    publish(&world.db, "a", "x").await;
    world.pass(SECOND).await;
    assert!(jobs(world).await.is_empty());
    let left = strings(world, "SELECT name FROM events WHERE position <= 0").await;
    assert!(left.is_empty());
    world.storage.sql_writes.load(Ordering::Relaxed)
}

#[tokio::test]
async fn consumers_and_subscribers_without_work_share_the_batch_of_the_router() {
    let world = world().await;
    let script = || world.script.clone();
    let batches = batches_of_an_event(&world, |registry| {
        registry.consume("a", (), count);
        registry.consume("b", (), count);
        registry
            .subscribe("c", script(), run_script)
            .when(|it| it.1 != "x");
        registry
            .subscribe("d", script(), run_script)
            .only_if(|_, _| async { Ok(false) });
    });
    assert_eq!(batches.await, 2);
    assert_eq!(seen(&world).await, ["x 2"]);
    assert!(world.script.runs().is_empty());
}

#[tokio::test]
async fn the_subscribers_of_an_event_share_one_claim_and_one_completion() {
    let world = world().await;
    let script = || world.script.clone();
    let batches = batches_of_an_event(&world, |registry| {
        registry.consume("a", (), count).in_job();
        registry.subscribe("b", script(), run_script);
        registry
            .subscribe("c", script(), run_script)
            .only_if(|_, _| async { Ok(true) });
        registry
            .subscribe("d", script(), run_script)
            .only_if(|_, _| async { Err("failed".into()) });
    });
    assert_eq!(batches.await, 2 + 2);
    assert_eq!(seen(&world).await, ["x 1"]);
    assert_eq!(world.script.runs(), ["x"; 3]);
}

#[tokio::test]
async fn a_subscriber_that_does_not_finish_gets_a_job_of_its_own_and_holds_nothing_back() {
    let (_sender, never) = tokio::sync::oneshot::channel();
    for action in [
        Action::Fail,
        Action::Panic,
        Action::More,
        Action::Wait(never),
    ] {
        let (world, other) = (world().await, Script::default());
        world.script.then([action]);
        publish(&world.db, "a", "1").await;
        publish(&world.db, "a", "2").await;
        start(&world.worker_with(|registry| {
            registry.subscribe("troubled", world.script.clone(), run_script);
            registry.subscribe("other", other.clone(), run_script);
        }));
        world.pass(DELIVERY_TIME + SECOND).await;
        let mut runs = world.script.runs();
        runs.sort();
        assert_eq!(runs, ["1", "1", "2"]);
        assert_eq!(other.runs(), ["1", "2"]);
        assert!(jobs(&world).await.is_empty());
    }
}

#[tokio::test]
async fn statements_that_fail_end_in_a_job_and_the_others_apply_once() {
    let world = world().await;
    for text in ["before", "refused", "then"] {
        publish(&world.db, text, text).await;
    }
    let worker = world.worker_with(add_consumer);
    worker.run_until_idle().await.unwrap();
    assert_eq!(seen(&world).await, ["before 1", "then 1"]);
    let failed = "SELECT name FROM jobs WHERE last_error IS NOT NULL";
    assert_eq!(strings(&world, failed).await, ["test.happened/count"]);
}

#[tokio::test]
async fn a_consumer_that_hangs_delays_the_router_only_briefly() {
    let world = world().await;
    start(&world.worker_with(|registry| {
        registry.consume("count", (), |(), event: Happened| async move {
            if event.1 == "hangs" {
                std::future::pending::<()>().await;
            }
            count((), event).await
        });
    }));
    publish(&world.db, "a", "hangs").await;
    settle().await;
    publish(&world.db, "b", "next").await;
    world.pass(SECOND).await;
    assert_eq!(seen(&world).await, ["next 1"]);
}

#[tokio::test]
async fn overlapping_routers_store_the_statements_of_a_consumer_once() {
    let world = world().await;
    let worker = |db: Db| {
        let mut registry = Registry::new();
        registry.consume("count", (), count);
        Arc::new(Worker::new(db, registry, Config::default()))
    };
    let storage = Observed::new(world.storage.inner.clone(), world.db.runtime().clone());
    let slow = worker(Db::new(storage.clone(), world.db.runtime().clone()));
    slow.install().await.unwrap();
    publish(&world.db, "a", "x").await;
    let stall = storage.stall.write().await;
    let slow = tokio::spawn(async move { slow.run_until_idle().await.unwrap() });
    settle().await;
    worker(world.db.clone()).run_until_idle().await.unwrap();
    drop(stall);
    assert_eq!(slow.await.unwrap(), 0);
    assert_eq!(storage.sql_writes.load(Ordering::Relaxed), 2);
    assert_eq!(seen(&world).await, ["x 1"]);
}

#[tokio::test]
async fn a_router_that_stands_by_takes_over_from_one_that_has_stopped() {
    let world = world().await;
    let worker = || world.worker_with(add_consumer);
    let mut running = [worker(), worker()].map(|it| start(&it).1);
    for (times, task) in [2, 4].into_iter().zip(&mut running) {
        publish(&world.db, "a", "x").await;
        world.pass(SECOND).await;
        task.abort();
        publish(&world.db, "a", "x").await;
        world.pass(SECOND).await;
        assert_eq!(seen(&world).await, [format!("x {times}")]);
        *task = start(&worker()).1;
    }
}

#[tokio::test]
async fn the_events_of_a_subject_keep_their_order_across_clocks_pages_and_a_crash() {
    let world = world().await;
    world.clock.advance(MAX_BACKOFF);
    // This frontend's clock is an hour behind.
    let behind = Db::new(world.storage.clone(), runtime::Runtime::simulated(2).0);
    let texts = Vec::from_iter((0..3 * ROUTED_EVENTS).map(|number| number.to_string()));
    for (text, db) in texts.iter().zip([&world.db, &behind].into_iter().cycle()) {
        publish(db, "a", text).await;
    }
    let worker = || scripted_worker(&world);
    for _ in 0..20 {
        world.script.then_wait().send(Ok(Progress::Done)).unwrap();
    }
    let _hangs = world.script.then_wait();
    let (_, killed) = start(&worker());
    world.pass(SECOND).await;
    killed.abort();
    let before = world.script.runs();
    assert_eq!(before, texts[..21]);
    start(&worker());
    world.pass(LEASE + SECOND).await;
    let after = world.script.runs().split_off(21);
    assert!(texts.ends_with(&after) && after.len() >= texts.len() - 20);
}

#[tokio::test]
async fn a_subscriber_that_keeps_ending_the_process_leaves_the_shared_job() {
    let world = world().await;
    let worker = || scripted_worker(&world);
    publish(&world.db, "a", "x").await;
    for _ in 0..=SHARED_ATTEMPTS {
        let _hangs = world.script.then_wait();
        let (_, killed) = start(&worker());
        world.pass(SECOND).await;
        killed.abort();
        world.pass(LEASE).await;
    }
    assert_eq!(jobs(&world).await, ["test.happened/a"]);
}

#[tokio::test]
async fn the_largest_payloads_are_delivered() {
    let world = world().await;
    let text = "x".repeat(MAX_PAYLOAD_BYTES - 10);
    for _ in 0..3 {
        publish(&world.db, "a", &text).await;
    }
    world.script.then([Action::Fail, Action::Fail]);
    let worker = world.worker_with(|registry| {
        for name in ["a", "b"] {
            registry.subscribe(name, world.script.clone(), run_script);
        }
    });
    worker.run_until_idle().await.unwrap();
    assert_eq!(world.script.runs().len(), 3 * 2 + 2);
    assert!(jobs(&world).await.is_empty());
}

#[tokio::test]
async fn deliveries_that_release_1_1_enqueued_are_still_done() {
    let world = world().await;
    let insert = "INSERT INTO jobs (id, name, run_at, created, payload) VALUES ($1, $2, 0, 0, $3)";
    for (id, name) in [(1, "test.happened/count"), (2, "test.happened/script")] {
        world
            .db
            .execute(sql!(insert, id, name, r#"["a","x"]"#))
            .await
            .unwrap();
    }
    let worker = world.worker_with(|registry| {
        registry.consume("count", (), count);
        registry.subscribe("script", world.script.clone(), run_script);
    });
    assert_eq!(worker.run_until_idle().await.unwrap(), 2);
    assert_eq!(seen(&world).await, ["x 1"]);
    assert_eq!(world.script.runs(), ["x"]);
}

#[tokio::test]
async fn undelivered_events_hold_back_only_the_tenant_that_published_them() {
    let (world, backlog) = (world().await, Backlog::new(4));
    let worker = Worker::new(world.db.clone(), Registry::new(), Config::default());
    let worker = worker.with_backlog(backlog.clone());
    let scheduler = Scheduler::new(Arc::clone(&world.db.runtime().clock), 1, None);
    for tenant in [2, 1, 1, 1, 1, 1, 1] {
        let work = Work::new(&scheduler);
        work.assign(TenantId(tenant), Class::Job, 0);
        work.run(Box::pin(publish(&world.db, "a", "x"))).await;
    }
    assert_eq!(worker.count_backlog().await.unwrap(), 7);
    assert_eq!(
        [1, 2].map(|it| backlog.is_full(&[TenantId(it)])),
        [true, false]
    );
}
