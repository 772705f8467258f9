//! Auto-merge.

use platform_jobs::Role;
use platform_testkit::TestForge;
use review_merge::limits::RECHECK_INTERVAL;
use serde_json::{Value, json};

use crate::review_merge::World;

fn auto() -> Value {
    json!({"do": "squash", "merge_title_field": "Automatic", "merge_when_checks_succeed": true})
}

async fn start() -> World {
    let world = World::start().await;
    world
        .protect(json!({"enable_status_check": true, "status_check_contexts": ["ci"]}))
        .await;
    world
}

#[tokio::test]
async fn it_follows_pushes_of_writers_and_merges_when_the_checks_pass() {
    let world = start().await;
    let (number, old) = world.propose("a").await;
    world.merge("bob", number, auto(), 201).await;
    world.merge("bob", number, auto(), 409).await;
    assert_eq!(
        world.get("/pulls/1/merge/requirements").await["auto_merge"],
        true
    );
    let head = world.commit("a", &[("a", "fixed")]).await;
    world.report(&old, "success").await;
    world.report(&head, "failure").await;
    assert!(!world.is_merged(number).await);
    world.report(&head, "success").await;
    assert!(world.is_merged(number).await);
    assert_eq!(world.log("%cn %s", 1).await, "bob Automatic");
    assert_eq!(world.take_reasons().await, [""; 0]);
}

#[tokio::test]
async fn it_ends_if_the_pushes_cannot_be_attributed() {
    let mut world = Box::pin(World::start_as(TestForge::builder(), Role::Scans)).await;
    let rule = json!({"enable_status_check": true, "status_check_contexts": ["ci"]});
    world.protect(rule).await;
    let (number, _) = world.propose("a").await;
    world.merge("bob", number, auto(), 201).await;
    // This frontend runs only scans until it restarts, so the pushes become one revision.
    for user in ["bob", "alice"] {
        world.commit_here(&[]).await;
        let url = world.forge.url(user, "alice/project.git");
        world.git(&["push", "-q", &url, "HEAD:a"]).await;
    }
    world.project.forge.restart("all-jobs").await;
    let head = world.git(&["rev-parse", "HEAD"]).await;
    world.wait_for_head(number, &head).await;
    assert_eq!(
        world.take_reasons().await,
        ["the new commits cannot be attributed to a user with write access"]
    );
}

#[tokio::test]
async fn without_a_rule_it_waits_for_the_reported_checks() {
    let world = World::start().await;
    let (number, head) = world.propose("a").await;
    world.report(&head, "failure").await;
    world.merge("bob", number, auto(), 201).await;
    let head = world.commit("a", &[("a", "untested")]).await;
    world.wait_for_head(number, &head).await;
    assert!(!world.is_merged(number).await);
    world.report(&head, "pending").await;
    assert!(!world.is_merged(number).await);
    world.report(&head, "success").await;
    assert!(world.is_merged(number).await);
    let (number, _) = world.propose("b").await;
    world.merge("bob", number, auto(), 200).await;
}

#[tokio::test]
async fn it_notices_a_changed_rule() {
    let world = start().await;
    let (number, _) = world.propose("a").await;
    world.merge("bob", number, auto(), 201).await;
    assert!(!world.is_merged(number).await);
    world
        .call("alice", "DELETE /branch_protections/main", 204)
        .await;
    world.clock.advance(RECHECK_INTERVAL);
    assert!(world.is_merged(number).await);
}

#[tokio::test]
async fn it_ends_with_a_reason() {
    let world = start().await;
    world.fork("carol").await;
    world.commit("carol:a", &[("a", "harmless")]).await;
    let number = world.open("carol", "carol:a").await;
    world.merge("bob", number, auto(), 201).await;
    world.call("carol", "DELETE /pulls/1/merge", 403).await;
    world.call("alice", "DELETE /pulls/1/merge", 204).await;
    assert_eq!(world.take_reasons().await, [""]);

    world.merge("bob", number, auto(), 201).await;
    let head = world.commit("carol:a", &[("a", "unseen")]).await;
    world.wait_for_head(number, &head).await;
    assert_eq!(
        world.take_reasons().await,
        ["a user without write access pushed to the branch"]
    );

    for (change, undo, reason) in [
        (
            json!({"state": "closed"}),
            json!({"state": "open"}),
            "the pull request was closed",
        ),
        (
            json!({"title": "WIP: a"}),
            json!({"title": "a"}),
            "the pull request became a draft",
        ),
    ] {
        world.merge("bob", number, auto(), 201).await;
        world.send("carol", "PATCH /pulls/1", change, 201).await;
        assert_eq!(world.take_reasons().await, [reason]);
        world.send("carol", "PATCH /pulls/1", undo, 201).await;
    }

    world.merge("bob", number, auto(), 201).await;
    // The first attempt must end here: one that overlaps the removal gives the branch rule as its reason.
    assert!(world.take_reasons().await.is_empty());
    let (forge, repository) = (&world.forge.forge, world.repository().await);
    let bob = forge.accounts.by_name("bob").await.unwrap().unwrap();
    let removal = forge.repositories.remove_collaborator(&repository, &bob);
    removal.await.unwrap();
    world.report(&head, "success").await;
    assert_eq!(
        world.take_reasons().await,
        ["the user who asked for it may no longer merge"]
    );
    assert!(!world.is_merged(number).await);
}
