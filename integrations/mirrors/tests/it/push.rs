//! Push mirrors.

use platform_testkit::git::git;
use platform_testkit::{api, openapi};
use serde_json::json;

use crate::integrations_mirrors::{PULL, PUSH, World, text, with};

#[tokio::test]
async fn each_push_is_passed_on() {
    let world = World::start().await;
    let body = with(
        world.remote("copy"),
        json!({ "sync_on_commit": true, "interval": "0" }),
    );
    let path = world.add_push_mirror(body).await;
    let mirror = world.synced(&path).await;
    assert_eq!(world.get(PUSH).await, json!([mirror]));
    assert_eq!(
        (text(&mirror["repo_name"]), text(&mirror["interval"])),
        ("source", "0s")
    );
    assert!(world.are_same("source", "copy").await);

    git(&world.work, &["commit", "-q", "--amend", "-m", "rewritten"]).await;
    git(&world.work, &["branch", "-D", "feature/x"]).await;
    world.upload().await;
    world.settle().await;
    assert!(world.are_same("source", "copy").await);
    let page = json!({ "title": "First", "content_base64": "T3du" });
    world
        .api("POST /repos/alice/copy/wiki/new", page, 201)
        .await;
    world.write_wiki_page("source", 201).await;
    world.settle().await;
    world.confirm(&path, &world.get(&path).await, 204).await;
    world
        .api("DELETE /repos/alice/source/wiki/page/Home", json!({}), 204)
        .await;
    world.settle().await;
    assert!(world.are_same("source.wiki", "copy.wiki").await);

    world.api(&format!("DELETE {path}"), json!({}), 204).await;
    world.api(&format!("DELETE {path}"), json!({}), 404).await;
    world.change("later").await;
    world.settle().await;
    assert!(!world.are_same("source", "copy").await);
    assert_eq!(
        world
            .count("module_secrets WHERE kind <> 'commit_signing_key'")
            .await,
        0
    );
}

#[tokio::test]
async fn without_sync_on_commit_it_waits_for_its_interval_or_a_request() {
    let world = World::start().await;
    let path = world
        .add_push_mirror(with(world.remote("copy"), json!({ "interval": "10m" })))
        .await;
    world.synced(&path).await;
    world.change("first").await;
    world.wait_minutes(9).await;
    assert!(!world.are_same("source", "copy").await);
    world.wait_minutes(1).await;
    assert!(world.are_same("source", "copy").await);
    world.change("second").await;
    world
        .api(&format!("POST {PUSH}-sync"), json!({}), 200)
        .await;
    world.settle().await;
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn a_rejection_is_the_last_error() {
    let world = World::start().await;
    let empty = json!({ "name": "empty", "private": true });
    world.api("POST /user/repos", empty, 201).await;
    world.set_pull_mirror(world.remote("empty")).await;
    world.synced(PULL).await;
    let error = world
        .error(&world.add_push_mirror(world.remote("copy")).await)
        .await;
    assert!(
        error.contains("refs/heads/main (this repository is a read-only mirror"),
        "{error}"
    );
    world
        .api("GET /repos/alice/copy/push_mirrors/origin", json!({}), 404)
        .await;
}

#[tokio::test]
async fn invalid_settings_are_refused_by_name() {
    let world = World::start().await;
    let line = format!("POST {PUSH}");
    for (field, value) in [
        ("remote_address", "/srv/git/a.git"),
        ("remote_address", "file:///srv/git/a.git"),
        ("remote_address", ""),
        ("remote_password", "two\nlines"),
        ("remote_username", &"x".repeat(5000)),
        ("interval", "9m"),
        ("interval", "-1h"),
        ("interval", "99999h"),
        ("interval", "daily"),
        ("host_keys", "yes"),
        ("host_keys", &world.forge.host_keys[0]),
    ] {
        let body = with(world.remote("copy"), json!({ field: value }));
        let refusal = world.api(&line, body, 400).await;
        assert!(text(&refusal["message"]).contains(field), "{refusal}");
    }
    assert_eq!(world.count("mirrors").await, 0);
    for _ in 0..10 {
        world.add_push_mirror(world.remote("absent/a")).await;
    }
    world.api(&line, world.remote("copy"), 422).await;
    assert_eq!(world.count("mirrors").await, 10);
    world.api(&format!("GET {PUSH}/a%00"), json!({}), 404).await;
}

#[tokio::test]
async fn the_outbound_guard_applies_when_saving_and_when_syncing() {
    let world = World::allowing("").await;
    let refusal = world
        .api(&format!("POST {PUSH}"), world.remote("copy"), 400)
        .await;
    assert!(text(&refusal["message"]).contains("outbound.allow"));
    let by_name = world.url("copy").replace("127.0.0.1", "localhost");
    let path = world
        .add_push_mirror(json!({ "remote_address": by_name }))
        .await;
    assert!(world.error(&path).await.contains("outbound.allow"));
    assert_eq!(world.refs(&world.url("copy")).await, "");
}

#[tokio::test]
async fn only_administrators_see_mirrors() {
    let world = World::start().await;
    world.forge.user("bob").await;
    world
        .api(
            "PATCH /repos/alice/source",
            json!({ "private": false }),
            200,
        )
        .await;
    let path = world.add_push_mirror(world.remote("copy")).await;
    for line in [
        format!("GET {PUSH}"),
        format!("GET {path}"),
        format!("DELETE {path}"),
        format!("POST {PUSH}-sync"),
        "GET /repos/alice/source/pull_mirror".to_owned(),
        "POST /repos/alice/source/mirror-sync".to_owned(),
    ] {
        api::call(&world.forge, "bob", &line, 403).await;
    }
    let other = path.replace("/source/", "/copy/");
    world.api(&format!("DELETE {other}"), json!({}), 404).await;
    let operations = openapi::check(&world.forge).await;
    assert!(operations.iter().any(|it| it == "repoAddPushMirror"));
}
