//! Requests, retries and the log.

use std::process::Command;
use std::sync::atomic::Ordering;
use std::time::Duration;

use domain::secrets::{EncryptionKey, Keyring};
use platform_testkit::api;
use serde_json::json;

use crate::integrations_webhooks::{HOOKS, World, assert_fields};

/// Computes an HMAC with OpenSSL.
fn hmac(world: &World, digest: &str, message: &str) -> String {
    let file = world.forge.path("message");
    std::fs::write(&file, message).unwrap();
    let mut openssl = Command::new("openssl");
    let output = openssl
        .args(["dgst", digest, "-r", "-hmac", "s3crét"])
        .arg(file)
        .output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    text.split(' ').next().unwrap().to_owned()
}

#[tokio::test]
async fn requests_are_signed_and_secrets_stay_secret() {
    let world = World::start().await;
    for content_type in ["json", "form"] {
        let config = json!({ "secret": "s3crét", "content_type": content_type });
        let options = json!({ "config": config, "authorization_header": "Bearer t0ken" });
        let hook = world.hook(HOOKS, "/", options).await;
        world
            .api(&format!("POST {hook}/tests?ref=main"), json!({}), 204)
            .await;
        let request = world.take().await.remove(0);
        let field = form_urlencoded::parse(request.body.as_bytes()).find(|it| it.0 == "payload");
        assert_eq!(field.is_some(), content_type == "form");
        let payload = field.map_or(request.body.clone(), |it| it.1.into_owned());
        let delivery = world.last_delivery(&hook).await;
        for (name, value) in [
            ("x-gitea-signature", hmac(&world, "-sha256", &payload)),
            ("x-gogs-signature", hmac(&world, "-sha256", &payload)),
            (
                "x-hub-signature",
                format!("sha1={}", hmac(&world, "-sha1", &request.body)),
            ),
            (
                "x-hub-signature-256",
                format!("sha256={}", hmac(&world, "-sha256", &request.body)),
            ),
            (
                "x-github-delivery",
                delivery["guid"].as_str().unwrap().to_owned(),
            ),
            ("x-github-event", "push".to_owned()),
            ("authorization", "Bearer t0ken".to_owned()),
        ] {
            assert_eq!(request.header(name), value, "{name}");
        }
        assert_fields(
            &delivery,
            json!({
                "/status": "OK", "/status_code": 200, "/request/payload/commits/0/added": ["README.md"],
                "/response/payload": "<b>got</b> Bearer ********",
            }),
        );
        let shown = format!("{delivery} {}", world.get("/hooks").await);
        assert!(
            !shown.contains("t0ken") && !shown.contains("s3cr"),
            "{shown}"
        );
    }
    assert_eq!(
        world
            .count("module_secrets WHERE encrypted NOT LIKE '%t0ken%'")
            .await,
        4
    );
}

#[tokio::test]
async fn secrets_take_part_in_key_rotation() {
    let world = World::start().await;
    world
        .hook(HOOKS, "/", json!({ "config": { "secret": "s3crét" } }))
        .await;
    let [old, new] = [0, 1].map(|byte| EncryptionKey::from_bytes([byte; 32]));
    let with = |keys| {
        world
            .forge
            .forge
            .clone()
            .with_keyring(Keyring::new(keys))
            .secrets
    };
    with(vec![old, new.clone()]).rotate(false).await.unwrap();
    let id = world.get("/hooks").await[0]["id"].as_i64().unwrap();
    let secret = with(vec![new]).load("webhook.secret", id).await.unwrap();
    assert_eq!(secret.as_deref(), Some("s3crét"));
    // The frontend lacks the new key, and sends nothing rather than an unsigned request.
    world
        .api(&format!("POST {HOOKS}/{id}/pings"), json!({}), 204)
        .await;
    world.expect(&[]).await;
    assert_eq!(
        world
            .count("webhook_deliveries WHERE error LIKE '%secrets are unavailable%'")
            .await,
        1
    );
}

#[tokio::test]
async fn retries_back_off_survive_a_restart_and_keep_their_id() {
    let mut world = World::start().await;
    let hook = world.hook(HOOKS, "/", json!({})).await;
    world.sink.status.store(503, Ordering::SeqCst);
    world.commit("main", &[("a", "1")]).await;
    let first = world.take().await.remove(0);
    for seconds in [2, 4, 8] {
        world.clock.advance(Duration::from_secs(seconds - 1));
        world.expect(&[]).await;
        world.clock.advance(Duration::from_secs(1));
        world.expect(&["push refs/heads/main"]).await;
    }
    let expected = json!({ "/state": "pending", "/attempts": 4, "/status": "HTTP 503" });
    assert_fields(&world.last_delivery(&hook).await, expected);
    world.project.forge.restart("second").await;
    world.sink.status.store(200, Ordering::SeqCst);
    world.clock.advance(Duration::from_secs(16));
    let last = world.take().await.remove(0);
    let delivery = world.last_delivery(&hook).await;
    assert_fields(
        &delivery,
        json!({ "/state": "succeeded", "/attempts": 5, "/next_attempt_at": null }),
    );

    world.clock.advance(Duration::from_secs(1));
    world
        .api(
            &format!("POST {hook}/deliveries/{}/attempts", delivery["id"]),
            json!({}),
            202,
        )
        .await;
    for again in [last, world.take().await.remove(0)] {
        assert_eq!(again.body, first.body);
        assert_eq!(
            again.header("x-gitea-delivery"),
            first.header("x-gitea-delivery")
        );
    }
    assert_eq!(world.last_delivery(&hook).await["redelivery"], true);
    for (days, left) in [(6, 2), (2, 0)] {
        world.clock.advance(Duration::from_secs(days * 24 * 3600));
        world.expect(&[]).await;
        assert_eq!(world.count("webhook_deliveries").await, left);
    }
}

#[tokio::test]
async fn retries_end_after_twenty_attempts_or_with_deactivation() {
    let world = World::start().await;
    let kept = world.hook(HOOKS, "/kept", json!({})).await;
    let stopped = world.hook(HOOKS, "/stopped", json!({})).await;
    world.sink.status.store(302, Ordering::SeqCst);
    world.commit("main", &[("a", "1")]).await;
    assert_eq!(world.take().await.len(), 2);
    world
        .api(&format!("PATCH {stopped}"), json!({ "active": false }), 200)
        .await;
    for attempt in 2..=21 {
        world.clock.advance(Duration::from_secs(3600));
        assert_eq!(world.take().await.len(), usize::from(attempt <= 20));
    }
    for (hook, status) in [
        (kept, "HTTP 302; redirects are not followed"),
        (stopped, "the webhook is inactive"),
    ] {
        assert_fields(
            &world.last_delivery(&hook).await,
            json!({ "/state": "failed", "/status": status }),
        );
    }
}

#[tokio::test]
async fn silent_targets_hold_up_nothing_and_are_called_again_after_the_lease() {
    let world = World::start().await;
    // More than there are workers.
    for _ in 0..6 {
        world.hook(HOOKS, "/slow", json!({})).await;
    }
    let count = |path| {
        world
            .sink
            .received
            .lock()
            .unwrap()
            .iter()
            .filter(|it| it.path == path)
            .count()
    };
    world.commit("main", &[("a", "1")]).await;
    world.wait_until(async || count("/slow") == 6).await;
    world.hook(HOOKS, "/fast", json!({})).await;
    world.commit("main", &[("a", "2")]).await;
    world.wait_until(async || count("/fast") == 1).await;
    assert_eq!(count("/slow"), 6);
    // The first senders never report back, like those of a killed process.
    world.clock.advance(Duration::from_secs(306));
    world.wait_until(async || count("/slow") == 18).await;
}

#[tokio::test]
async fn the_log_shows_a_refusal_by_the_guard() {
    let world = World::allowing("").await;
    let hook = world.hook(HOOKS, "/", json!({})).await;
    world.commit("main", &[("a", "1")]).await;
    world.expect(&[]).await;
    let delivery = world.last_delivery(&hook).await;
    assert_fields(&delivery, json!({ "/state": "failed", "/status_code": 0 }));
    assert!(
        delivery["status"]
            .as_str()
            .unwrap()
            .contains("outbound.allow"),
        "{delivery}"
    );
}

#[tokio::test]
async fn an_event_waits_for_the_configured_delay() {
    let world = World::with_delay("127.0.0.1/32", 3).await;
    world.hook(HOOKS, "/", json!({})).await;
    world.commit("main", &[("a", "1")]).await;
    for seconds in [2, 1] {
        world.expect(&[]).await;
        world.clock.advance(Duration::from_secs(seconds));
    }
    world.expect(&["push refs/heads/main"]).await;
}

#[tokio::test]
async fn an_owner_with_many_silent_targets_delays_no_other() {
    let world = World::start().await;
    let add = async |user: &str, name: &str, path: &str, count: usize| {
        let send = async |line: &str, body, status| {
            api::send(&world.forge, user, line, body, status).await
        };
        send("POST /user/repos", json!({ "name": name }), 201).await;
        let config = json!({ "url": format!("{}{path}", world.sink.url) });
        let hook =
            json!({ "type": "gitea", "active": true, "events": ["issues"], "config": config });
        for _ in 0..count {
            send(
                &format!("POST /repos/{user}/{name}/hooks"),
                hook.clone(),
                201,
            )
            .await;
        }
        send(
            &format!("POST /repos/{user}/{name}/issues"),
            json!({ "title": "Event" }),
            201,
        )
        .await;
    };
    let received = || world.sink.received.lock().unwrap().len();
    for name in ["first", "second", "third"] {
        add("alice", name, "/slow", 43).await;
    }
    world.wait_until(async || received() == 128).await;
    world.forge.user("neighbour").await;
    add("neighbour", "other", "/fast", 1).await;
    world.wait_until(async || received() == 129).await;
    assert_eq!(world.sink.received.lock().unwrap()[128].path, "/fast");
}

#[tokio::test]
async fn the_events_of_an_issue_are_sent_in_order_also_after_their_sender_is_lost() {
    let world = World::start().await;
    let issues = "POST /repos/alice/project/issues";
    world.api(issues, json!({ "title": "Busy" }), 201).await;
    world.forge.run_jobs().await;
    let events = json!({ "events": ["issue_comment"] });
    let hook = world.hook(HOOKS, "/slow", events).await;
    let texts = Vec::from_iter((0..30).map(|number| number.to_string()));
    for text in &texts {
        world
            .api(
                &format!("{issues}/1/comments"),
                json!({ "body": text }),
                201,
            )
            .await;
    }
    world
        .wait_until(async || !world.sink.received.lock().unwrap().is_empty())
        .await;
    // The first sender never reports back, like that of a killed process.
    let url = json!({ "config": { "url": format!("{}/fast", world.sink.url) } });
    world.api(&format!("PATCH {hook}"), url, 200).await;
    world.forge.run_jobs().await;
    world.clock.advance(Duration::from_secs(306));
    let received = world.take().await;
    let texts_at = |path: &str| {
        let requests = received.iter().filter(|it| it.path == path);
        Vec::from_iter(requests.map(|it| it.json()["comment"]["body"].as_str().unwrap().to_owned()))
    };
    assert_eq!(texts_at("/slow"), texts[..1]);
    assert_eq!(texts_at("/fast"), texts);
}
