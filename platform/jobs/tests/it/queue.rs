use std::time::Duration;

use platform_db::{Batch, Guard, Slice, sql};
use platform_jobs::limits::{MAX_BACKOFF, MAX_PAYLOAD_BYTES, MIN_BACKOFF};
use platform_jobs::{DeadJobs, Job};

use crate::world::{Action, SECOND, Task, World, settle, start};

const ALL: Slice = Slice {
    limit: 10,
    offset: 0,
};

#[tokio::test]
async fn a_job_exists_only_if_its_batch_commits() {
    let world = World::new().await;
    let mut batch = Batch::new();
    Task::default().enqueue(&world.db, &mut batch).unwrap();
    batch.push(sql!("SELECT 1").guarded(Guard::Rows(0)));
    world.db.execute(batch).await.unwrap_err();
    world.enqueue_now("committed").await;
    world.worker().run_until_idle().await.unwrap();
    assert_eq!(world.script.runs(), ["committed"]);
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn a_delayed_job_waits_and_only_a_worker_with_its_handler_claims_it() {
    let world = World::new().await;
    let worker = world.worker();
    world.enqueue("a", None, 10 * SECOND).await;
    world.clock.advance(9 * SECOND);
    assert_eq!(worker.run_until_idle().await.unwrap(), 0);
    world.clock.advance(SECOND);
    let older = world.worker_with(|_| {});
    assert_eq!(older.run_until_idle().await.unwrap(), 0);
    assert_eq!(worker.run_until_idle().await.unwrap(), 1);
}

#[tokio::test]
async fn payloads_are_accepted_up_to_the_limit() {
    let world = World::new().await;
    let mut task = Task {
        text: "x".repeat(MAX_PAYLOAD_BYTES),
        key: None,
    };
    let error = task.enqueue(&world.db, &mut Batch::new()).unwrap_err();
    assert!(error.to_string().contains("test.task has"), "{error}");
    task.text.truncate(MAX_PAYLOAD_BYTES - 30);
    world.enqueue_now(&task.text).await;
    world.worker().run_until_idle().await.unwrap();
    assert!(world.script.runs() == [task.text]);
}

#[tokio::test]
async fn more_runs_again_without_using_attempts() {
    let world = World::new().await;
    world.script.then((0..5).map(|_| Action::More));
    world.script.then([Action::Fail]);
    world.enqueue_now("a").await;
    assert_eq!(world.worker().run_until_idle().await.unwrap(), 6);
    assert_eq!(world.states().await, ["queued"]);
}

#[tokio::test]
async fn failures_back_off_until_the_job_is_dead_and_it_can_be_retried() {
    let world = World::new().await;
    let (worker, dead) = (world.worker(), DeadJobs(&world.db));
    world
        .script
        .then([Action::Fail, Action::Panic, Action::Fail]);
    world.enqueue_now("a").await;
    assert_eq!(worker.run_until_idle().await.unwrap(), 1);
    for delay in [MIN_BACKOFF, 2 * MIN_BACKOFF] {
        world.clock.advance(delay - SECOND);
        assert_eq!(worker.run_until_idle().await.unwrap(), 0);
        world.clock.advance(delay / 4 + SECOND);
        assert_eq!(worker.run_until_idle().await.unwrap(), 1);
    }
    world.clock.advance(MAX_BACKOFF);
    assert_eq!(worker.run_until_idle().await.unwrap(), 0);
    let job = dead.list(ALL).await.unwrap().items.remove(0);
    assert_eq!((job.attempts, &*job.last_error), (3, "scripted failure"));

    let mut metrics = prometheus_client::registry::Registry::default();
    worker.register_metrics(&mut metrics);
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, &metrics).unwrap();
    for line in [
        r#"jobs_runs_total{job="test.task",outcome="failed"} 2"#,
        r#"jobs_runs_total{job="test.task",outcome="dead"} 1"#,
        r#"jobs_run_seconds_count{job="test.task"} 3"#,
        r#"jobs_depth{job="test.task",state="dead"} 1"#,
    ] {
        assert!(text.contains(line), "{text}");
    }

    assert_eq!(dead.retry(job.id, vec![]).await, Ok(true));
    assert_eq!(dead.delete(job.id, vec![]).await, Ok(false), "it is queued");
    assert_eq!(worker.run_until_idle().await.unwrap(), 1);
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn duplicates_merge_into_the_earliest_run_with_the_latest_payload() {
    let world = World::new().await;
    world.enqueue("late", Some("k"), 10 * SECOND).await;
    world.enqueue("now", Some("k"), Duration::ZERO).await;
    world.enqueue("latest", Some("k"), 20 * SECOND).await;
    world.enqueue("other key", Some("l"), SECOND).await;
    world.worker().run_until_idle().await.unwrap();
    assert_eq!(world.script.runs(), ["latest"]);
    assert_eq!(world.states().await, ["queued"]);
}

#[tokio::test]
async fn a_duplicate_of_a_running_job_runs_after_it() {
    let world = World::new().await;
    let first = world.script.then_wait();
    world.enqueue("first", Some("k"), Duration::ZERO).await;
    start(&world.worker());
    settle().await;
    world.enqueue("second", Some("k"), Duration::ZERO).await;
    world.pass(SECOND).await;
    assert_eq!(world.script.runs(), ["first"]);
    first.send(Ok(platform_jobs::Progress::Done)).unwrap();
    settle().await;
    assert_eq!(world.script.runs(), ["first", "second"]);
    assert!(world.states().await.is_empty());
}

#[tokio::test]
async fn a_duplicate_revives_a_dead_job() {
    let world = World::new().await;
    let worker = world.worker();
    world.script.then((0..3).map(|_| Action::Fail));
    world.enqueue("a", Some("k"), Duration::ZERO).await;
    for _ in 0..3 {
        worker.run_until_idle().await.unwrap();
        world.clock.advance(MAX_BACKOFF);
    }
    assert_eq!(world.states().await, ["dead"]);
    world.enqueue("b", Some("k"), Duration::ZERO).await;
    assert_eq!(worker.run_until_idle().await.unwrap(), 1);
    assert!(world.states().await.is_empty());
}
