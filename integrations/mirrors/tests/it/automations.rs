//! Mirrors whose responsible user leaves.

use domain::automations::Kind;
use domain::permissions::AccessLevel;
use platform_testkit::api;
use platform_testkit::automations::{all, assert_recovered, set_level, take_over};
use serde_json::json;

use crate::integrations_mirrors::{PULL, PUSH, World, with};

#[tokio::test]
async fn a_push_mirror_pauses_with_its_user_and_catches_up_when_taken_over() {
    let world = World::start().await;
    let forge = &world.forge;
    forge.user("bob").await;
    set_level(forge, "alice/source", "bob", AccessLevel::Admin).await;
    let body = with(world.remote("copy"), json!({ "sync_on_commit": true }));
    api::send(forge, "bob", &format!("POST {PUSH}"), body, 200).await;
    world.settle().await;
    assert_recovered(forge, Kind::PushMirror, "bob").await;

    set_level(forge, "alice/source", "bob", AccessLevel::None).await;
    let started = async || {
        let query = platform_db::sql!("SELECT fence FROM mirrors");
        forge.forge.db.fetch_one::<i64>(query).await.unwrap()
    };
    let before = started().await;
    world.change("later").await;
    forge.run_jobs().await;
    assert_eq!(started().await, before);
    assert_eq!(world.get(PUSH).await[0]["status"], "paused");
    assert!(!world.are_same("source", "copy").await);

    take_over(forge, Kind::PushMirror, "alice").await;
    world.settle().await;
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn a_paused_pull_mirror_refuses_a_sync_and_says_why() {
    let world = World::start().await;
    let forge = &world.forge;
    forge.user("bob").await;
    set_level(forge, "alice/copy", "bob", AccessLevel::Admin).await;
    api::send(
        forge,
        "bob",
        &format!("PUT {PULL}"),
        world.remote("source"),
        200,
    )
    .await;
    world.synced(PULL).await;
    assert_recovered(forge, Kind::PullMirror, "bob").await;
    set_level(forge, "alice/copy", "bob", AccessLevel::None).await;
    let edited = world.set_pull_mirror(json!({ "interval": "1h" })).await;
    assert_eq!(edited["paused_reason"], "access_lost");
    let refusal = world
        .api("POST /repos/alice/copy/mirror-sync", json!({}), 409)
        .await;
    assert!(refusal.to_string().contains("take it over"), "{refusal}");
    world.api(&format!("DELETE {PULL}"), json!({}), 204).await;
    assert_eq!(all(forge, Kind::PullMirror).await, []);
}
