//! The jobs that others wait behind, and the size of the backlog.

use std::sync::Arc;
use std::time::Duration;

use platform_db::Batch;
use platform_jobs::limits::COUNT_INTERVAL;
use platform_jobs::{Backlog, Config, Event, Job, Lane, Progress, Registry, Worker};
use platform_resources::TenantId;
use serde::{Deserialize, Serialize};

use crate::world::{Action, SECOND, Task, World, run_task, settle, start};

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

async fn enqueue(world: &World, job: impl Job) {
    let mut batch = Batch::new();
    job.enqueue(&world.db, &mut batch).unwrap();
    world.db.execute(batch).await.unwrap();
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
    assert!(!backlog.is_full(&[TenantId::SITE]));

    world.enqueue_now("due").await;
    assert_eq!(worker.count_backlog().await.unwrap(), 2);
    assert!(backlog.is_full(&[TenantId::SITE]));
    start(&worker);
    world.pass(COUNT_INTERVAL).await;
    assert!(!backlog.is_full(&[TenantId::SITE]));
}

#[test]
fn only_a_full_part_of_a_push_without_branches_has_a_subject_of_its_own() {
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
    assert!(part(128, 0).subject().unwrap().ends_with(".bulk"));
    assert!(!part(127, 0).subject().unwrap().ends_with(".bulk"));
    assert!(!part(127, 1).subject().unwrap().ends_with(".bulk"));
}
