//! A subscriber that has fallen behind gets several deliveries per claim.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use platform_db::Batch;
use platform_jobs::limits::{BACKLOG_DELAY, BACKLOG_TURN, LEASE, MAX_FOLLOWER_CHARS};
use platform_jobs::{Config, Event, Progress, Registry, Worker};
use serde::{Deserialize, Serialize};

use crate::world::{Action, SECOND, Task, World, run_task, settle, start};

#[derive(Serialize, Deserialize)]
struct Happened(String);

impl Event for Happened {
    const NAME: &'static str = "test.happened";
}

fn worker(world: &World) -> Arc<Worker> {
    let mut registry = Registry::new();
    registry.subscribe("test", world.script.clone(), |script, Happened(text)| {
        run_task(script, Task { text, key: None })
    });
    let config = Config { concurrency: 1 };
    Arc::new(Worker::new(world.db.clone(), registry, config))
}

/// Returns a world in which the deliveries of these events are late.
async fn with_backlog(texts: &[String]) -> World {
    let world = World::new().await;
    worker(&world).install().await.unwrap();
    for text in texts {
        let (event, mut batch) = (Happened(text.clone()), Batch::new());
        event.publish(&world.db, &mut batch).unwrap();
        world.db.execute(batch).await.unwrap();
        world.clock.advance(SECOND);
    }
    world.clock.advance(BACKLOG_DELAY);
    world
}

fn numbers(count: usize) -> Vec<String> {
    (0..count).map(|number| number.to_string()).collect()
}

#[tokio::test]
async fn a_backlog_runs_in_order_with_few_writes_and_a_failure_affects_one_delivery() {
    let world = with_backlog(&numbers(32)).await;
    world.script.then([Action::Fail]);
    let worker = worker(&world);
    worker.install().await.unwrap();
    world.storage.sql_writes.store(0, Ordering::Relaxed);
    start(&worker);
    world.pass(SECOND).await;
    assert_eq!(world.script.runs(), numbers(32));
    assert_eq!(world.storage.sql_writes.load(Ordering::Relaxed), 4);
    assert_eq!(world.states().await, ["queued"]);
    world.pass(10 * SECOND).await;
    assert_eq!(world.script.runs()[32..], ["0"]);
}

#[tokio::test]
async fn a_slow_delivery_neither_holds_back_nor_repeats_the_others() {
    let world = with_backlog(&numbers(4)).await;
    world.script.then_wait().send(Ok(Progress::Done)).unwrap();
    let slow = world.script.then_wait();
    start(&worker(&world));
    settle().await;
    assert_eq!(world.states().await, ["running"; 4]);
    world.pass(BACKLOG_TURN).await;
    assert_eq!(world.states().await, ["queued", "queued", "running"]);
    start(&worker(&world));
    world.pass(2 * LEASE).await;
    slow.send(Ok(Progress::Done)).unwrap();
    settle().await;
    assert_eq!(world.script.runs(), numbers(4));
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn a_large_delivery_is_claimed_alone_and_a_stopping_worker_releases_its_claims() {
    let mut texts = numbers(3);
    texts.push("x".repeat(MAX_FOLLOWER_CHARS));
    let world = with_backlog(&texts).await;
    let _result = world.script.then_wait();
    let (shutdown, stopped) = start(&worker(&world));
    settle().await;
    let states = world.states().await;
    assert_eq!(states, ["queued", "running", "running", "running"]);
    shutdown.cancel();
    stopped.await.unwrap();
    assert_eq!(world.states().await, ["queued"; 4]);
    assert_eq!(worker(&world).run_until_idle().await.unwrap(), 4);
}
