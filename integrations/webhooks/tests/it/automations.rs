//! Hooks whose responsible user leaves.

use domain::automations::Kind;
use domain::permissions::AccessLevel;
use platform_testkit::Browser;
use platform_testkit::automations::{all, assert_recovered, set_level, take_over};
use serde_json::json;

use crate::integrations_webhooks::{HOOKS, World};

#[tokio::test]
async fn a_hook_pauses_with_the_user_who_chose_its_url_and_keeps_what_it_missed() {
    let world = World::start().await;
    let forge = &world.forge;
    let hook = world
        .hook(HOOKS, "/alice", json!({ "events": ["push"] }))
        .await;
    assert_recovered(forge, Kind::Webhook, "alice").await;
    set_level(forge, "alice/project", "bob", AccessLevel::Admin).await;
    let edit = format!("PATCH /hooks/{}", hook.rsplit('/').next().unwrap());
    let moved = json!({ "config": { "url": format!("{}/bob", world.sink.url) } });
    world.send("bob", &edit, moved, 200).await;
    set_level(forge, "alice/project", "bob", AccessLevel::Write).await;

    let renamed = world
        .send("alice", &edit, json!({ "name": "CI" }), 200)
        .await;
    assert_eq!(renamed.json()["paused_reason"], "access_lost");
    world.commit("main", &[("a", "a")]).await;
    world.expect(&[]).await;
    let missed = world.last_delivery(&hook).await;
    assert!(
        missed.to_string().contains("the webhook is paused"),
        "{missed}"
    );
    let replay = format!("POST {hook}/deliveries/{}/attempts", missed["id"]);
    world.api(&replay, json!({}), 202).await;
    world.expect(&[]).await;
    let alice = Browser::sign_in(forge, "alice").await;
    let page = alice.page("/alice/project/settings/hooks").await;
    assert!(page.contains("/alice/project/settings/automations?paused=true"));

    take_over(forge, Kind::Webhook, "alice").await;
    world.api(&replay, json!({}), 202).await;
    assert_eq!(world.take().await.len(), 1);
    world.api(&format!("DELETE {hook}"), json!({}), 204).await;
    assert_eq!(all(forge, Kind::Webhook).await, []);
}

#[tokio::test]
async fn an_old_hook_of_unknown_origin_works_until_a_transfer() {
    let world = World::start().await;
    let hook = world.hook(HOOKS, "/", json!({ "events": ["push"] })).await;
    platform_testkit::automations::drop_records(&world.forge).await;
    let forget = platform_db::sql!("DELETE FROM audit_events");
    world.forge.forge.db.execute(forget).await.unwrap();
    world.commit("main", &[("a", "a")]).await;
    assert_eq!(world.take().await.len(), 1);
    world
        .api("POST /orgs", json!({ "username": "acme" }), 201)
        .await;
    world
        .send(
            "alice",
            "POST /transfer",
            json!({ "new_owner": "acme" }),
            202,
        )
        .await;
    let listed = world
        .api("GET /orgs/acme/automations", json!({}), 200)
        .await;
    crate::integrations_webhooks::assert_fields(
        &listed,
        json!({ "/0/creator": null, "/0/paused_reason": "transferred" }),
    );
    let test = format!("POST {}/tests", hook.replace("alice", "acme"));
    world.api(&test, json!({}), 204).await;
    world.expect(&[]).await;
}
