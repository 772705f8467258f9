//! Hooks whose responsible user leaves.

use domain::automations::{Kind, Pause};
use domain::permissions::AccessLevel;
use platform_testkit::Browser;
use platform_testkit::automations::{all, assert_recovered, drop_records, set_level, take_over};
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
async fn a_hook_of_unknown_origin_is_paused_until_it_is_taken_over() {
    let world = World::start().await;
    let forge = &world.forge;
    world.hook(HOOKS, "/", json!({ "events": ["push"] })).await;
    drop_records(forge).await;
    let forget = platform_db::sql!("DELETE FROM audit_events");
    forge.forge.db.execute(forget).await.unwrap();
    let automations = &forge.frontend().forge().automations;
    automations.start_reconciling().await.unwrap();
    assert_eq!(
        all(forge, Kind::Webhook).await[0].pause,
        Some(Pause::UserUnknown)
    );
    world.commit("main", &[("a", "a")]).await;
    world.expect(&[]).await;
    take_over(forge, Kind::Webhook, "alice").await;
    world.commit("main", &[("a", "b")]).await;
    assert_eq!(world.take().await.len(), 1);
}

#[tokio::test]
async fn deliveries_wait_after_a_restore_even_if_the_backup_had_no_automations() {
    let world = World::start().await;
    let forge = &world.forge;
    world.hook(HOOKS, "/", json!({ "events": ["push"] })).await;
    drop_records(forge).await;
    let automations = &forge.frontend().forge().automations;
    automations.record_restore().await.unwrap();
    automations.start_reconciling().await.unwrap();
    world.commit("main", &[("a", "a")]).await;
    forge.run_jobs().await;
    let hooks = all(forge, Kind::Webhook).await;
    assert_eq!(hooks[0].pause, Some(Pause::Restored));
    let untried = platform_db::sql!("SELECT count(*) FROM webhook_deliveries WHERE attempts = 0");
    assert_eq!(forge.forge.db.fetch_one::<u64>(untried).await.unwrap(), 1);

    world
        .api("POST /user/automations/resume", json!({}), 200)
        .await;
    assert_eq!(world.take().await.len(), 1);
}
