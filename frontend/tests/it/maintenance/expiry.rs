//! What no reference reaches is kept for a while, and then no more.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::DbError;
use git_id::ObjectId;
use git_store::RefLog;
use runtime::{ManualClock, Runtime};
use storage_node_api::order::Refusal;
use storage_node_api::{RepositoryId, Timestamp};

use super::held::{Call, HeldStorage};
use super::races::leave_unreached;
use super::{
    PATIENCE, ask, begun, cached, clone, maintain, objects, packs, push_often, wait_for_artefacts,
    wait_for_other,
};
use crate::clone_and_push::{NULL, push_request};
use crate::forge::TestForge;
use crate::git::{fails, git};
use crate::site;

const DAY: Duration = Duration::from_secs(24 * 3600);

/// A forge whose project has three commits and one that nothing reaches, which maintenance has seen:
/// the time of the forge passes as the test says.
async fn with_cruft(automatic: u32) -> (TestForge, Arc<HeldStorage>, ManualClock, String) {
    let storage = HeldStorage::new();
    let (forge, clock) = TestForge::start_on_with_manual_clock(storage.clone(), |config| {
        config.maintenance_packs = automatic;
        config.unreachable_hours = 14 * 24;
    })
    .await;
    begun(&forge).await;
    // The project was created by the real clock, and the times of its pushes never go back.
    let real = Runtime::real().clock.now();
    let manual = forge.frontend().state().runtime.clock.now();
    clock.advance(Duration::from_millis(real.millis() - manual.millis()));
    push_often(&forge, 0..3).await;
    let left = leave_unreached(&forge).await;
    assert_eq!(maintain(&forge, "full").await.len(), 2);
    let listed = wait_for_artefacts(&forge).await;
    let mut names = listed.files.iter().map(|file| &file.name);
    assert!(names.any(|name| name.ends_with(".mtimes")));
    (forge, storage, clock, left)
}

/// Waits until the packs have so many objects.
async fn wait_for_objects(forge: &TestForge, expected: u32) {
    let dropped = async {
        while objects(&packs(forge).await) != expected {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let dropped = tokio::time::timeout(PATIENCE, dropped).await;
    dropped.expect("nothing is dropped");
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_that_nothing_reaches_are_kept_as_long_as_is_configured() {
    let (forge, storage, clock, left) = with_cruft(0).await;
    let before = clone(&forge, "alice", "before").await;
    assert_eq!(objects(&packs(&forge).await), 12);
    // Another frontend looks at them later: it has the times from the first.
    clock.advance(13 * DAY);
    push_often(&forge, 3..4).await;
    maintain(&forge, "full").await;
    wait_for_artefacts(&forge).await;
    assert_eq!(objects(&packs(&forge).await), 15);
    clock.advance(2 * DAY);
    ask(&forge, "full").await;
    wait_for_objects(&forge, 12).await;
    let cold = site::start_on(storage.clone(), |_| {}).await;
    assert_ne!(clone(&cold, "alice", "after").await, before);
    fails(&cached(&cold.cache()), &["cat-file", "-e", &left]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_opens_a_repository_in_which_something_expires_has_it_dropped() {
    let (forge, _storage, clock, _) = with_cruft(100).await;
    let before = packs(&forge).await;
    clone(&forge, "alice", "early").await;
    clock.advance(15 * DAY);
    // What is open is opened anew when something is pushed.
    push_often(&forge, 3..4).await;
    wait_for_objects(&forge, 12).await;
    assert_eq!(
        objects(&before),
        12,
        "three commits and the one that is gone"
    );
    clone(&forge, "alice", "after").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_that_leans_on_what_expires_is_refused_whole_or_keeps_it() {
    for push_is_late in [true, false] {
        let (forge, storage, clock, left) = with_cruft(0).await;
        let command = [format!("{NULL} {left} refs/heads/again")];
        let push = || forge.send(push_request(&command, "report-status"));
        clock.advance(15 * DAY);
        if push_is_late {
            let held = storage.hold(Call::Push);
            let expire = async {
                held.reached.await.unwrap();
                ask(&forge, "full").await;
                wait_for_objects(&forge, 9).await;
                held.go.send(()).unwrap();
            };
            let (answer, ()) = tokio::join!(push(), expire);
            let said = answer.text();
            assert!(said.contains("ng refs/heads/again objects"), "{said}");
        } else {
            let before = packs(&forge).await;
            let held = storage.hold(Call::Replace);
            ask(&forge, "full").await;
            held.reached.await.unwrap();
            let said = push().await.text();
            assert!(said.contains("ok refs/heads/again"), "{said}");
            held.go.send(()).unwrap();
            // It is looked again what nothing reaches, after a pause.
            let tick = async {
                loop {
                    clock.advance(Duration::from_secs(1));
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            };
            tokio::select! {
                _ = wait_for_other(&forge, &before) => {}
                () = tick => {}
            }
            let refusals = storage.refusals();
            let changed = |refusal: &Refusal| matches!(refusal, Refusal::VersionChanged { .. });
            assert!(refusals.iter().any(changed), "{refusals:?}");
        }
        let (refs, objects) = clone(&forge, "alice", "after").await;
        assert_eq!(refs.contains(&left), !push_is_late);
        assert_eq!(objects.contains(&left), !push_is_late);
        git(&forge.path("after"), &["fsck", "--strict"]).await;
    }
}

/// Pushes a commit, runs full maintenance, and waits until it has ended.
async fn maintain_fully(forge: &TestForge) {
    push_often(forge, 3..4).await;
    maintain(forge, "full").await;
    wait_for_artefacts(forge).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_was_restored_and_deleted_again_is_kept_from_the_second_time() {
    let (forge, _storage, clock, left) = with_cruft(0).await;
    let retention = forge
        .frontend()
        .state()
        .git
        .config
        .unreachable_kept
        .unwrap();
    clock.advance(retention / 2);
    // A restore brings no pack, whose objects would count as new.
    let restore = [format!("{NULL} {left} refs/heads/again")];
    forge.send(push_request(&restore, "report-status")).await;
    git(&forge.path("work"), &["push", "-q", "origin", ":again"]).await;
    clock.advance(retention / 2 + DAY);
    maintain_fully(&forge).await;
    assert_eq!(objects(&packs(&forge).await), 15);
    clock.advance(retention / 2);
    ask(&forge, "full").await;
    wait_for_objects(&forge, 12).await;
}

/// A log in which a ref left one object at the start of any period.
#[derive(Debug)]
struct OneTip(ObjectId);

#[async_trait]
impl RefLog for OneTip {
    async fn former_tips(
        &self,
        _: RepositoryId,
        since: Timestamp,
    ) -> Result<Vec<(ObjectId, Timestamp)>, DbError> {
        Ok(vec![(self.0, since)])
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_the_log_of_refs_names_is_kept() {
    let (forge, _storage, clock, left) = with_cruft(0).await;
    let store = &forge.frontend().state().git;
    store.set_ref_log(Arc::new(OneTip(left.parse().unwrap())));
    clock.advance(store.config.unreachable_kept.unwrap() + DAY);
    maintain_fully(&forge).await;
    assert_eq!(objects(&packs(&forge).await), 15);
}
