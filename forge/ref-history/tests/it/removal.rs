//! The expiry of entries, and the two kinds of purge.

use std::collections::HashSet;
use std::time::Duration;

use frontend_core::Module;
use frontend_core::content_purge::PurgedContent;
use frontend_ref_history::{FormerTips, RefHistoryModule};
use git_store::RefLog;
use platform_jobs::Progress;
use platform_testkit::{Browser, TestForge, api, manual_clock};
use runtime::Timestamp;
use serde_json::json;

use crate::frontend_ref_history::harness::Harness;

const DAY: Duration = Duration::from_secs(24 * 3600);

#[tokio::test(flavor = "multi_thread")]
async fn entries_expire_after_ninety_days() {
    let (runtime, clock) = manual_clock();
    let h = Harness::start_with(TestForge::builder().runtime(runtime)).await;
    h.overwrite_main().await;
    let forced = h.entries("").await.remove(0);
    h.forge.run_jobs().await;
    clock.advance(89 * DAY);
    h.commit("main", &[]).await;
    h.wait_for(4).await;
    assert_eq!(h.entries("").await.len(), 4);

    h.forge.run_jobs().await;
    clock.advance(2 * DAY);
    assert_eq!(h.lines("").await, ["main push alice"]);
    h.restore("bob", &forced, json!({}), 404).await;
    h.undo("bob", &forced, 404).await;
    h.forge.run_jobs().await;
    assert_eq!(h.count("1 = 1").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn maintenance_learns_when_a_restored_commit_was_last_overwritten() {
    let (runtime, clock) = manual_clock();
    let h = Harness::start_with(TestForge::builder().runtime(runtime)).await;
    let (lost, replacement) = h.overwrite_main().await;
    let forced = h.entries("").await.remove(0);
    h.restore("bob", &forced, json!({}), 200).await;
    h.wait_for(4).await;
    h.forge.run_jobs().await;
    clock.advance(DAY);
    h.push_as("bob", &[&format!("{replacement}:main")]).await;
    h.wait_for(5).await;
    let (log, now) = (FormerTips::new(&h.state), h.state.forge.db.now());
    let storage = h.repository().await.storage;
    let expected = (lost.parse().unwrap(), now);
    assert_eq!(log.former_tips(storage, now).await.unwrap(), [expected]);
    let all = log.former_tips(storage, Timestamp(0)).await.unwrap();
    assert!(all.len() == 3 && all.contains(&expected), "{all:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purged_commit_is_neither_shown_nor_offered() {
    let h = Harness::start().await;
    let first = h.branch("main").await;
    let (lost, replacement) = h.overwrite_main().await;
    let content = PurgedContent {
        repository: h.repository().await,
        commits: HashSet::from([lost.parse().unwrap()]),
        blobs: HashSet::new(),
    };
    let step = RefHistoryModule::new(&h.state)
        .content_purge_steps()
        .remove(0);
    let holders = step.holders(&content).await.unwrap();
    assert_eq!(holders[0].description, "2 entries of the Activity page");
    assert_eq!(step.remove(&content).await.unwrap(), Progress::Done);
    assert!(step.holders(&content).await.unwrap().is_empty());

    let bob = Browser::sign_in(&h.forge, "bob").await;
    let page = bob.page("/alice/project/activity").await;
    assert!(page.contains("purged") && !page.contains(&lost[..10]) && !page.contains("&gt;work"));
    let entries = h.entries("").await;
    assert!(entries[0]["old_sha"] == "" && entries[1]["new_sha"] == "");
    h.restore("bob", &entries[0], json!({}), 409).await;
    assert_eq!(h.undo("bob", &entries[0], 200).await["skipped_count"], 1);
    // The commit before the purged one can still be restored.
    h.restore("bob", &entries[1], json!({ "current": replacement }), 200)
        .await;
    assert_eq!(h.branch("main").await, first);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_history_outlasts_a_deletion_and_ends_with_the_purge_of_the_repository() {
    let h = Harness::start().await;
    let deleted = format!("/deleted/repos/{}", h.repository().await.key);
    h.call("alice", "DELETE ", 204).await;
    api::send(
        &h.forge,
        "alice",
        &format!("POST {deleted}/restore"),
        json!({}),
        200,
    )
    .await;
    assert_eq!(h.lines("").await, ["main creation alice"]);
    h.call("alice", "DELETE ", 204).await;
    api::call(&h.forge, "alice", &format!("DELETE {deleted}"), 204).await;
    h.forge.run_jobs().await;
    assert_eq!(h.count("1 = 1").await, 0);
}
