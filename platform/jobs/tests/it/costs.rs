//! The commits that jobs cost, the jobs that others wait behind, and the size of the backlog.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use platform_db::Batch;
use platform_jobs::limits::{COUNT_INTERVAL, MAX_PAYLOAD_BYTES};
use platform_jobs::{Backlog, Config, Event, Job, Lane, Progress, Registry, Worker};
use serde::{Deserialize, Serialize};

use crate::world::{Action, SECOND, Task, World, run_task, settle, start};

/// Is bulk if its text starts with `bulk`, and is not for the subscriber `d`.
#[derive(Serialize, Deserialize)]
struct Changed(String);

impl Event for Changed {
    const NAME: &'static str = "test.changed";
    const HAS_BULK: bool = true;

    fn skipped_subscribers(&self) -> Vec<&'static str> {
        vec!["d"]
    }

    fn is_bulk(&self) -> bool {
        self.0.starts_with("bulk")
    }
}

#[derive(Serialize, Deserialize)]
struct Mail;

impl Job for Mail {
    const NAME: &'static str = "test.mail";
    const IS_OUTBOUND: bool = true;
}

#[derive(Serialize, Deserialize)]
struct Parse;

impl Job for Parse {
    const NAME: &'static str = "test.parse";
    const LANE: Lane = Lane::Own(1);
}

async fn subscribed(world: &World, names: &[&str], concurrency: usize) -> Arc<Worker> {
    let mut registry = Registry::new();
    for name in names {
        registry.subscribe(name, world.script.clone(), |script, Changed(text)| {
            run_task(script, Task { text, key: None })
        });
    }
    let worker = Worker::new(world.db.clone(), registry, Config { concurrency });
    worker.install().await.unwrap();
    Arc::new(worker)
}

async fn publish(world: &World, text: &str) {
    let (event, mut batch) = (Changed(text.to_owned()), Batch::new());
    event.publish(&world.db, &mut batch).unwrap();
    world.db.execute(batch).await.unwrap();
}

async fn enqueue(world: &World, job: impl Job) {
    let mut batch = Batch::new();
    job.enqueue(&world.db, &mut batch).unwrap();
    world.db.execute(batch).await.unwrap();
}

#[tokio::test]
async fn the_deliveries_of_an_event_share_one_claim_and_one_completion() {
    let world = World::new().await;
    start(&subscribed(&world, &["a", "b", "c", "d"], 1).await);
    settle().await;
    world.storage.sql_writes.store(0, Ordering::Relaxed);
    let slow = world.script.then_wait();
    publish(&world, "x").await;
    settle().await;
    slow.send(Ok(Progress::Done)).unwrap();
    settle().await;
    assert_eq!(world.script.runs(), ["x"; 3]);
    assert!(world.states().await.is_empty());
    assert_eq!(world.storage.sql_writes.load(Ordering::Relaxed), 1 + 2);
}

#[tokio::test]
async fn a_slow_delivery_holds_back_the_outcomes_of_the_others_only_briefly() {
    let world = World::new().await;
    start(&subscribed(&world, &["a", "b", "c"], 1).await);
    let _slow = world.script.then_wait();
    publish(&world, "x").await;
    world.pass(SECOND).await;
    assert_eq!(world.states().await, ["running"]);
}

#[tokio::test]
async fn payloads_that_are_too_large_for_one_response_are_claimed_separately() {
    let world = World::new().await;
    start(&subscribed(&world, &["a", "b", "c"], 4).await);
    publish(&world, &"x".repeat(MAX_PAYLOAD_BYTES - 2)).await;
    settle().await;
    assert_eq!(world.script.runs().len(), 3);
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn an_event_does_not_wait_for_all_earlier_bulk_events() {
    let world = World::new().await;
    let worker = subscribed(&world, &["a"], 1).await;
    for _ in 0..40 {
        publish(&world, "bulk").await;
    }
    world.clock.advance(SECOND);
    publish(&world, "single").await;
    start(&worker);
    world.pass(SECOND).await;
    let runs = world.script.runs();
    let position = runs.iter().position(|text| text == "single");
    assert_eq!((runs.len(), position), (41, Some(16)));
}

#[tokio::test]
async fn serial_jobs_leave_the_other_workers_free() {
    let world = World::new().await;
    let first = world.script.then_wait();
    for _ in 0..5 {
        enqueue(&world, Parse).await;
    }
    start(&world.worker_with(|registry| {
        registry.register(world.script.clone(), run_task);
        registry.register(world.script.clone(), |script, Parse| {
            run_task(script, Task::default())
        });
    }));
    settle().await;
    world.enqueue_now("other").await;
    settle().await;
    assert_eq!(world.script.runs(), ["", "other"]);
    first.send(Ok(Progress::Done)).unwrap();
    settle().await;
    assert_eq!(world.script.runs().len(), 6);
}

#[tokio::test]
async fn the_backlog_has_only_jobs_that_wait_for_a_worker() {
    let (world, backlog) = (World::new().await, Backlog::new(2));
    let mut registry = Registry::new();
    registry.register(world.script.clone(), run_task);
    registry.register((), |(), Mail| async { Ok(Progress::Done) });
    let worker = Worker::new(world.db.clone(), registry, Config::default());
    let worker = Arc::new(worker.with_backlog(backlog.clone()));
    world.script.then([Action::Fail]);
    world.enqueue_now("retried").await;
    worker.run_until_idle().await.unwrap();
    world.clock.advance(60 * SECOND);
    world.enqueue("later", None, 3600 * SECOND).await;
    world.enqueue("keyed", Some("key"), Duration::ZERO).await;
    enqueue(&world, Mail).await;
    enqueue(&world, Parse).await;
    world.enqueue_now("due").await;
    assert_eq!(worker.count_backlog().await.unwrap(), 1);
    assert!(!backlog.is_full(&[]));

    world.enqueue_now("due").await;
    assert_eq!(worker.count_backlog().await.unwrap(), 2);
    assert!(backlog.is_full(&[]));
    start(&worker);
    world.pass(COUNT_INTERVAL).await;
    assert!(!backlog.is_full(&[]));
}

#[test]
fn only_a_full_part_of_a_push_without_branches_is_bulk() {
    let random = runtime::SeededRandom::new(1);
    let part = |tags: usize, branches: usize| {
        let tags = (0..tags).map(|number| format!("refs/tags/v{number}"));
        let branches = (0..branches).map(|number| format!("refs/heads/b{number}"));
        let updates = tags.chain(branches).map(|name| platform_jobs::RefUpdate {
            name,
            old: None,
            new: Some("1".repeat(40)),
        });
        platform_jobs::RefsPushed {
            repository: storage_node_api::RepositoryId::random(&random),
            number: 1,
            time: runtime::Timestamp(0),
            request: storage_node_api::RequestId::random(&random),
            actor: 1,
            updates: updates.collect(),
            options: Vec::new(),
            adjacent: platform_jobs::RefCounts::default(),
        }
    };
    assert!(part(128, 0).is_bulk());
    assert!(!part(127, 0).is_bulk());
    assert!(!part(127, 1).is_bulk());
}
