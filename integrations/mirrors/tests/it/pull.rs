//! Pull mirrors.

use git_client::Remote;
use integrations_mirrors::{PullMirror, parse_interval};
use platform_db::sql;
use platform_testkit::git::{commit, fails, git, oversized_branch};
use platform_testkit::{PASSWORD, Request, api};
use runtime::Clock;
use serde_json::json;
use tokio::net::TcpListener;

use crate::integrations_import::fake::{Fake, TOKEN};
use crate::integrations_mirrors::{PULL, World, text, with};

const SYNC: &str = "POST /repos/alice/copy/mirror-sync";
const EDIT: &str = "PATCH /repos/alice/copy";

impl World {
    /// Adds a commit to `source`.
    pub(crate) async fn change(&self, content: &str) {
        commit(&self.work, "counter.txt", content).await;
        self.upload().await;
    }
}

#[tokio::test]
async fn a_mirror_syncs_on_its_schedule_on_request_and_by_webhook() {
    let world = World::start().await;
    world.api(SYNC, json!({}), 400).await;
    world.set_pull_mirror(world.remote("source")).await;
    let mirror = world.synced(PULL).await;
    assert!(world.are_same("source", "copy").await);
    let repository = world.get("/repos/alice/copy").await;
    assert_eq!(repository["mirror"], true);
    assert_eq!(repository["mirror_interval"], "8h0m0s");
    assert_eq!(repository["mirror_updated"], mirror["last_update"]);
    assert_eq!(repository["original_url"], mirror["remote_address"]);
    for (mode, expected) in [("mirror", "copy"), ("source", "source")] {
        let path = format!("/repos/search?mode={mode}");
        assert_eq!(
            api::listed(&world.forge, "alice", &path, "name").await,
            expected
        );
    }

    world.change("by schedule").await;
    let edited = world
        .api(EDIT, json!({ "mirror_interval": "1H30M" }), 200)
        .await;
    assert_eq!(edited["mirror_interval"], "1h30m0s");
    world.wait_minutes(89).await;
    assert!(!world.are_same("source", "copy").await);
    world.wait_minutes(1).await;
    assert!(world.are_same("source", "copy").await);

    world.change("on request").await;
    world
        .api(EDIT, json!({ "mirror_interval": "0" }), 200)
        .await;
    world.wait_minutes(600).await;
    assert!(!world.are_same("source", "copy").await);
    world.api(SYNC, json!({}), 200).await;
    world.settle().await;
    assert!(world.are_same("source", "copy").await);

    world.change("by webhook").await;
    let hook = text(&mirror["webhook_url"]).replace(&world.forge.anonymous_url(""), "/");
    let (bare, _) = hook.split_once('?').unwrap();
    for (path, status) in [(bare, 404), (&format!("{hook}0"), 404), (&hook, 202)] {
        assert!(!world.are_same("source", "copy").await);
        let request = Request::new("POST", path).json(&json!({ "ref": "refs/heads/main" }));
        assert_eq!(world.forge.send(request).await.status, status);
        world.settle().await;
    }
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn a_tree_over_the_limit_on_paths_fails_a_sync() {
    let (world, fake) = (World::start().await, Fake::start().await);
    oversized_branch(&fake.init("project.git", "a.txt", "a").await, "huge").await;
    let remote = json!({"remote_address": fake.url("/project.git"), "remote_password": TOKEN});
    (world.set_pull_mirror(with(world.remote("source"), remote))).await;
    let error = world.error(PULL).await;
    assert!(error.contains("more than 5000000 paths"), "{error}");
    assert_eq!(world.refs(&world.url("copy")).await, "");
}

#[tokio::test]
async fn a_mirror_is_read_only_until_it_is_converted() {
    let world = World::start().await;
    world.write_wiki_page("source", 201).await;
    let body = with(world.remote("source"), json!({ "wiki": true }));
    world.set_pull_mirror(body).await;
    assert_eq!(world.synced(PULL).await["last_warning"], "");
    assert!(world.are_same("source.wiki", "copy.wiki").await);
    let push = ["push", &world.url("copy"), "main:other"];
    assert!(fails(&world.work, &push).await.contains("read-only mirror"));
    let file = json!({ "content": "YQo=" });
    let (line, page) = (
        "POST /repos/alice/copy/contents/a",
        "DELETE /repos/alice/copy/wiki/page/Home",
    );
    world.api(line, file, 403).await;
    world.api(page, json!({}), 403).await;

    world.api(&format!("DELETE {PULL}"), json!({}), 204).await;
    git(&world.work, &push).await;
    world.api(page, json!({}), 204).await;
    assert_eq!(world.get("/repos/alice/copy").await["mirror"], false);
    assert_eq!(
        world
            .count("module_secrets WHERE kind <> 'commit_signing_key'")
            .await,
        0
    );
    world
        .api(EDIT, json!({ "mirror_interval": "8h" }), 200)
        .await;
    assert_eq!(world.get("/repos/alice/copy").await["mirror"], false);
    world
        .api(&format!("PUT {PULL}"), world.remote("source"), 409)
        .await;
}

#[tokio::test]
async fn pruning_can_be_turned_off_and_archiving_pauses() {
    let world = World::start().await;
    world.set_pull_mirror(world.remote("source")).await;
    world.synced(PULL).await;
    git(&world.work, &["tag", "-d", "light"]).await;
    world.upload().await;
    world.api(EDIT, json!({ "enable_prune": false }), 200).await;
    world.wait_minutes(480).await;
    assert!(!world.are_same("source", "copy").await);
    world
        .api(EDIT, json!({ "enable_prune": true, "archived": true }), 200)
        .await;
    world.api(SYNC, json!({}), 423).await;
    world.wait_minutes(480).await;
    assert!(!world.are_same("source", "copy").await);
    world.api(EDIT, json!({ "archived": false }), 200).await;
    world.wait_minutes(1).await;
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn credentials_are_encrypted_and_belong_to_one_address() {
    let world = World::start().await;
    let wrong = with(
        world.remote("source"),
        json!({ "remote_password": "wrong" }),
    );
    world.set_pull_mirror(wrong).await;
    assert!(world.error(PULL).await.contains("refused access"));
    assert_eq!(world.count("mirrors WHERE due IS NULL").await, 1);
    let pasted = format!("{PASSWORD}\r\n");
    world
        .set_pull_mirror(json!({ "remote_password": pasted }))
        .await;
    assert_eq!(world.synced(PULL).await["last_error"], "");
    world.set_pull_mirror(json!({ "interval": "1h" })).await;
    world.synced(PULL).await;
    let address = world.forge.anonymous_url("alice/source");
    world
        .set_pull_mirror(json!({ "remote_address": address }))
        .await;
    assert!(world.error(PULL).await.contains("refused access"));

    world
        .set_pull_mirror(json!({ "remote_address": world.url("source") }))
        .await;
    let mut visible = world.synced(PULL).await.to_string();
    visible += &world.get("/repos/alice/copy").await.to_string();
    for query in [
        "SELECT encrypted FROM module_secrets",
        "SELECT details FROM audit_events",
    ] {
        let rows: Vec<String> = world.forge.forge.db.fetch_all(sql!(query)).await.unwrap();
        assert!(!rows.is_empty());
        visible += &rows.concat();
    }
    assert!(!visible.contains("horse"), "{visible}");
}

#[tokio::test]
async fn a_remote_that_hangs_up_is_retried_with_backoff() {
    let world = World::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}/a.git", listener.local_addr().unwrap());
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    world
        .set_pull_mirror(json!({ "remote_address": address }))
        .await;
    assert!(world.error(PULL).await.contains("cannot reach the remote"));
    for (minutes, failures) in [
        (1, 2),
        (1, 2),
        (1, 3),
        (4, 4),
        (8, 5),
        (16, 6),
        (32, 7),
        (400, 7),
    ] {
        world.wait_minutes(minutes).await;
        assert_eq!(
            world
                .count(&format!("mirrors WHERE failures = {failures}"))
                .await,
            1
        );
    }
}

#[tokio::test]
async fn a_sync_that_died_with_its_frontend_starts_again() {
    let world = World::start().await;
    world.set_pull_mirror(world.remote("source")).await;
    world.synced(PULL).await;
    world.change("new").await;
    // The row that a frontend leaves behind when it is killed during a sync.
    let claim = "UPDATE mirrors SET due = $1, busy_until = $1 + 90000, fence = fence + 1";
    let claim = sql!(claim, world.clock.now());
    world.forge.forge.db.execute(claim).await.unwrap();
    world.api(SYNC, json!({}), 200).await;
    world.forge.run_jobs().await;
    assert_eq!(world.get(PULL).await["status"], "running");
    world.wait_minutes(2).await;
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn a_change_of_the_settings_ends_a_sync_that_hangs() {
    let world = World::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}/a.git", listener.local_addr().unwrap());
    world
        .set_pull_mirror(json!({ "remote_address": address }))
        .await;
    world.forge.run_jobs().await;
    let _silent = listener.accept().await.unwrap();
    assert_eq!(
        world.set_pull_mirror(world.remote("source")).await["status"],
        "running"
    );
    world.wait_minutes(1).await;
    assert_eq!(world.synced(PULL).await["last_error"], "");
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn an_ssh_mirror_needs_a_trusted_host_and_its_own_key() {
    let world = World::start().await;
    let address = format!("ssh://git@{}/alice/source.git", world.forge.ssh);
    let mirror = world
        .set_pull_mirror(json!({ "remote_address": address }))
        .await;
    let error = world.error(PULL).await;
    let mut words = error.split(' ');
    let fingerprint = words.find(|word| word.starts_with("SHA256:")).unwrap();
    assert!(world.forge.host_keys.iter().any(|it| it == fingerprint));
    world
        .set_pull_mirror(json!({ "host_keys": fingerprint }))
        .await;
    assert!(world.error(PULL).await.contains("refused access"));
    let key = json!({ "title": "mirror", "key": mirror["public_key"], "read_only": true });
    world.api("POST /repos/alice/source/keys", key, 201).await;
    world.api(SYNC, json!({}), 200).await;
    world.synced(PULL).await;
    assert!(world.are_same("source", "copy").await);
    let reset = world
        .set_pull_mirror(json!({ "reset_credentials": true }))
        .await;
    assert_ne!(reset["public_key"], mirror["public_key"]);
}

#[tokio::test]
async fn an_import_makes_a_mirror_and_erasing_removes_it() {
    let world = World::start().await;
    git(&world.work, &["push", "-q", &world.url("copy"), "main"]).await;
    let repositories = &world.forge.forge.repositories;
    let copy = repositories.find("alice", "copy").await.unwrap().unwrap();
    let settings = PullMirror {
        remote: Remote::parse(&world.url("source")).unwrap(),
        interval: parse_interval("10m0s").unwrap(),
        lfs: true,
        lfs_endpoint: None,
        wiki: true,
    };
    for _ in 0..2 {
        let made = world.module.make_pull_mirror(&copy, settings.clone());
        made.await.unwrap();
        let mirror = world.synced(PULL).await;
        assert_eq!(
            (text(&mirror["interval"]), text(&mirror["last_warning"])),
            ("10m0s", "")
        );
    }
    assert!(world.are_same("source", "copy").await);
    world.api("DELETE /repos/alice/copy", json!({}), 204).await;
    world.wait_minutes(100 * 24 * 60).await;
    assert_eq!(
        world.count("mirrors").await + world.count("module_secrets").await,
        0
    );
}

#[tokio::test]
async fn an_empty_remote_deletes_nothing() {
    let world = World::start().await;
    world.set_pull_mirror(world.remote("source")).await;
    world.synced(PULL).await;
    world
        .api("POST /user/repos", json!({ "name": "void" }), 201)
        .await;
    world.set_pull_mirror(world.remote("void")).await;
    assert!(text(&world.synced(PULL).await["last_warning"]).contains("remote is empty"));
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn an_owner_whose_syncs_hang_delays_no_other() {
    let world = World::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let remote =
        |number: u32| json!({ "remote_address": format!("http://{address}/{number}.git") });
    for number in 0..10 {
        world.add_push_mirror(remote(number)).await;
    }
    world
        .api("POST /repos/alice/source/push_mirrors-sync", json!({}), 200)
        .await;
    world.forge.run_jobs().await;
    assert_eq!(world.count("mirrors WHERE busy_until > 0").await, 8);
    let (forge, path) = (&world.forge, PULL.replace("alice", "bob"));
    forge.user("bob").await;
    api::send(
        forge,
        "bob",
        "POST /user/repos",
        json!({ "name": "copy" }),
        201,
    )
    .await;
    api::send(forge, "bob", &format!("PUT {path}"), remote(10), 200).await;
    forge.run_jobs().await;
    let mirror = api::call(forge, "bob", &format!("GET {path}"), 200).await;
    assert_eq!(mirror.json()["status"], "running");
}

#[tokio::test]
async fn a_mirror_waits_for_the_end_of_a_read_only_window() {
    let world = World::start().await;
    let forge = &world.forge.forge;
    let hourly = with(world.remote("source"), json!({ "interval": "1h" }));
    world.set_pull_mirror(hourly).await;
    world.synced(PULL).await;
    world.change("later").await;
    let alice = forge.accounts.by_name("alice").await.unwrap().unwrap();
    let window = platform_db::read_only::Window {
        owner: alice.id.0,
        name: alice.name,
        message: "back at noon".to_owned(),
        since: forge.db.now(),
    };
    let switch = async |is_open| {
        let batch = platform_db::Batch::new();
        let stored = forge.db.store_window(&window, is_open, batch);
        stored.await.unwrap();
    };
    let started = async || {
        let query = sql!("SELECT fence FROM mirrors");
        forge.db.fetch_one::<i64>(query).await.unwrap()
    };
    let before = started().await;
    switch(true).await;
    world.clock.advance(std::time::Duration::from_hours(2));
    world.forge.run_jobs().await;
    assert_eq!(started().await, before);
    assert!(!world.are_same("source", "copy").await);

    switch(false).await;
    world.wait_minutes(60).await;
    assert!(world.are_same("source", "copy").await);
}
