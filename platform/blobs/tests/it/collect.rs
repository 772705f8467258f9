//! Collection, and its races with uploads and new references.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use platform_blobs::limits::{COLLECT_BATCH, SHORT_GRACE};
use platform_blobs::{BlobError, Config};
use platform_db::Commits;
use platform_jobs::{Registry, Schedule, Worker};
use storage_node_api::order::Command;
use storage_node_api::{Order, OwnerId};

use crate::probe::Step;
use crate::world::{World, content, holder};

#[tokio::test]
async fn a_blob_goes_a_grace_period_after_its_last_reference() {
    let world = World::new().await;
    let content = content(1, 1000);
    let blob = world.store(&content, "a").await.unwrap();
    for _ in 0..2 {
        let link = world.blobs.link(&blob, &holder("b"));
        world.db.execute(link).await.unwrap();
    }
    world.unlink(&blob, "a").await;
    assert_eq!(world.collect_after_grace().await, 0);
    assert_eq!(world.fetch(&blob).await, Ok(content));
    world.take_counts();
    assert_eq!(world.collect_after_grace().await, 0);
    assert_eq!(world.take_counts()[1], 0, "an idle pass writes nothing");

    world.unlink(&blob, "b").await;
    world.clock.advance(Config::default().grace / 2);
    assert_eq!(world.blobs.collect().await.unwrap().blobs, 0);
    assert_eq!(world.collect_after_grace().await, 1);
    world.assert_empty().await;
    assert_eq!(world.fetch(&blob).await, Err(BlobError::NotFound));
    let late = world
        .db
        .execute(world.blobs.link(&blob, &holder("c")))
        .await;
    assert_eq!(late.unwrap_err().failed_guard(), Some(0));
}

#[tokio::test]
async fn more_blobs_than_a_batch_are_released_and_collected() {
    let world = World::new().await;
    let count = u64::from(COLLECT_BATCH) + 3;
    for seed in 0..count {
        world.store(&content(seed, 20), "many").await.unwrap();
    }
    let kept = world.store(&content(0, 20), "kept").await.unwrap();
    let release = world.blobs.release("test", "$1", ["many".into()]);
    world.db.execute(release).await.unwrap();
    assert_eq!(world.collect_after_grace().await, count - 1);
    assert_eq!(world.fetch(&kept).await, Ok(content(0, 20)));
}

#[tokio::test]
async fn a_crash_at_any_write_of_an_upload_leaves_nothing() {
    for writes in 0..3 {
        let world = World::new().await;
        world.storage.write_limit.store(writes, SeqCst);
        world.store(&content(1, 1000), "a").await.unwrap_err();
        world.storage.write_limit.store(u64::MAX, SeqCst);
        world.collect_after_grace().await;
        world.assert_empty().await;
    }
}

#[tokio::test]
async fn the_next_pass_finishes_one_that_crashed() {
    for writes in 0..3 {
        let world = World::new().await;
        world.stage(&content(1, 1000)).await.unwrap();
        world.clock.advance(Config::default().grace);
        world.take_counts();
        world.storage.write_limit.store(writes, SeqCst);
        world.blobs.collect().await.unwrap_err();
        world.storage.write_limit.store(u64::MAX, SeqCst);
        assert_eq!(world.blobs.collect().await.unwrap().blobs, 1);
        world.assert_empty().await;
    }
}

#[tokio::test]
async fn an_upload_during_collection_of_the_same_content_survives() {
    for step in [Step::Batch, Step::RemoveOwner] {
        let world = World::new().await;
        let content = content(1, 1000);
        let blob = world.store(&content, "a").await.unwrap();
        world.unlink(&blob, "a").await;
        let (collect, upload) = (world.collect_after_grace(), world.store(&content, "b"));
        let (_, stored) = world.storage.interleave(step, collect, upload).await;
        assert_eq!(stored, Ok(blob));
        world.collect_after_grace().await;
        assert_eq!(world.owner_records().await, 1, "{step:?}");
        assert_eq!(world.fetch(&blob).await, Ok(content));
    }
}

#[tokio::test]
async fn a_collector_that_resumes_late_spares_new_references_and_new_uploads() {
    let world = World::new().await;
    let (linked, restaged) = (content(1, 1000), content(2, 1000));
    let blob = world.store(&linked, "a").await.unwrap();
    world.unlink(&blob, "a").await;
    world.stage(&restaged).await.unwrap();
    let meanwhile = async {
        let link = world.blobs.link(&blob, &holder("b"));
        world.db.execute(link).await.unwrap();
        world.stage(&restaged).await.unwrap()
    };
    let collect = world.collect_after_grace();
    let raced = world.storage.interleave(Step::Batch, collect, meanwhile);
    let (collected, staged) = raced.await;
    assert_eq!(collected, 0);
    let other = world.attach(&staged, "c").await.unwrap();
    assert_eq!(world.fetch(&blob).await, Ok(linked));
    assert_eq!(world.fetch(&other).await, Ok(restaged));
}

#[tokio::test]
async fn an_owner_record_written_after_collection_does_not_leak() {
    let world = World::new().await;
    let content = content(1, 1000);
    let (upload, collect) = (world.store(&content, "a"), world.collect_after_grace());
    let raced = world.storage.interleave(Step::PutBlob, upload, collect);
    let (stored, collected) = raced.await;
    assert_eq!(collected, 1);
    assert_eq!(world.collect_after_grace().await, 1);
    assert_eq!(world.owner_records().await, 1);
    assert_eq!(world.fetch(&stored.unwrap()).await, Ok(content));
}

#[tokio::test]
async fn a_commit_after_collection_is_refused() {
    let world = World::new().await;
    let staged = world.stage(&content(1, 1000)).await.unwrap();
    assert_eq!(world.collect_after_grace().await, 1);
    assert_eq!(world.attach(&staged, "a").await, Err(BlobError::Expired));
    world.assert_empty().await;
}

#[tokio::test]
async fn collection_waits_for_a_backup() {
    let world = World::new().await;
    world.stage(&content(1, 1000)).await.unwrap();
    world.clock.advance(Config::default().grace);
    let commits = Commits::new(world.storage.clone(), world.db.runtime().clone());
    for group in world.storage.map().await.unwrap().groups {
        let hold = Command::Hold {
            holder: OwnerId([1; 16]),
            until: world.db.now().plus(Duration::from_secs(60)),
        };
        commits.commit(group.first, hold).await.unwrap();
    }
    assert_eq!(world.blobs.collect().await.unwrap().blobs, 0);
    assert!(!world.blobs.finish_discards().await.unwrap());
    assert_eq!(world.owner_records().await, 1);
    assert_eq!(world.collect_after_grace().await, 1);
    assert!(world.blobs.finish_discards().await.unwrap());
    world.assert_empty().await;
}

#[tokio::test]
async fn the_cron_job_collects_on_the_configured_schedule() {
    let world = World::new().await;
    let second = Duration::from_secs(1);
    let (blobs, metrics) = world.instance(Config {
        grace: second,
        collect_schedule: Schedule::every(second),
        ..Config::default()
    });
    let mut registry = Registry::new();
    blobs.register_jobs(&mut registry);
    let worker = Worker::new(world.db.clone(), registry, Default::default());
    worker.run_until_idle().await.unwrap();
    world.stage(&content(1, 1000)).await.unwrap();
    world.clock.advance(2 * second);
    worker.run_until_idle().await.unwrap();
    assert_eq!(metrics.collected.get(), 1);
    world.assert_empty().await;
}

#[tokio::test]
async fn an_urgent_collection_spares_a_released_blob_that_is_uploaded_again() {
    let (world, again) = (World::new().await, content(1, 1000));
    for content in [&again, &content(2, 1000)] {
        let blob = world.store(content, "a").await.unwrap();
        world.unlink(&blob, "a").await;
    }
    let staged = world.stage(&again).await.unwrap();
    world.clock.advance(2 * SHORT_GRACE);
    let collected = world.blobs.collect_released(SHORT_GRACE).await;
    assert_eq!(collected.unwrap().blobs, 1);
    world.db.execute(staged.attach(&holder("b"))).await.unwrap();
    assert_eq!(world.fetch(&staged.blob).await, Ok(again));
}
