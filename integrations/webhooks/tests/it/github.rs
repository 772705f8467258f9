//! Deliveries in GitHub's format.

use std::io::Write;
use std::path::Path;

use ring::hmac;
use serde_json::{Value, json};

use crate::integrations_webhooks::{HOOKS, World, assert_fields};

/// Starts a forge with a hook for all events, and takes its ping.
async fn start() -> World {
    let world = World::start().await;
    let options = json!({ "type": "github", "config": { "secret": "key" } });
    world.hook(HOOKS, "/", options).await;
    assert_fields(
        &expect(&world, "ping").await[0],
        json!({ "/hook/type": "Repository", "/sender/type": "User" }),
    );
    world
}

/// Asserts the headers and the sorted `EVENT.ACTION` of the new deliveries, and returns their payloads.
async fn expect(world: &World, expected: &str) -> Vec<Value> {
    let mut events = Vec::new();
    for request in world.take().await {
        let tag = hmac::sign(
            &hmac::Key::new(hmac::HMAC_SHA256, b"key"),
            request.body.as_bytes(),
        );
        assert_eq!(
            request.header("x-hub-signature-256"),
            format!("sha256={}", hex::encode(tag))
        );
        assert_eq!(
            [
                request.header("x-gitea-event"),
                request.header("x-gogs-event")
            ],
            ["", ""]
        );
        assert!(!request.body.contains("/api/v1"), "{}", request.body);
        let (event, body) = (request.header("x-github-event"), request.json());
        let name = body["action"]
            .as_str()
            .map_or(event.to_owned(), |action| format!("{event}.{action}"));
        record(&name, &body);
        events.push((name, body));
    }
    events.sort_by(|a, b| a.0.cmp(&b.0));
    let (names, bodies): (Vec<_>, _) = events.into_iter().unzip();
    assert_eq!(names.join(" "), expected);
    bodies
}

/// Keeps a payload for validation against GitHub's description, if recording is on.
fn record(event: &str, body: &Value) {
    if let Some(directory) = std::env::var_os("GITHUB_API_RECORD") {
        let path = Path::new(&directory).join("webhooks.ndjson");
        let mut file = std::fs::File::options()
            .create(true)
            .append(true)
            .open(path)
            .unwrap();
        let line = format!("{}\n", json!({ "event": event, "body": body }));
        file.write_all(line.as_bytes()).unwrap();
    }
}

/// Runs lines of the form `METHOD PATH JSON -> EVENTS` as alice. Returns the last line's payloads.
async fn play(world: &World, script: &str) -> Vec<Value> {
    let mut payloads = Vec::new();
    for line in script.trim().lines() {
        let (request, events) = line.trim().split_once(" -> ").unwrap();
        let (route, body) = request.split_at(request.find(" {").unwrap());
        let request =
            platform_testkit::api::request("alice", &route.replace(' ', " /repos/alice/project"));
        let body: Value = serde_json::from_str(body).unwrap();
        let response = world.forge.send(request.json(&body)).await;
        assert!(response.status < 300, "{line}: {}", response.text());
        payloads = expect(world, events).await;
    }
    payloads
}

#[tokio::test]
async fn refs_statuses_releases_and_pages_have_githubs_payloads() {
    let world = start().await;
    let first = world.commit_here(&[("a", "1")]).await;
    let tip = world.commit_here(&[("b", "1")]).await;
    world.push("main").await;
    let push = expect(&world, "push").await.remove(0);
    let fields = json!({
        "/commits/0/id": first, "/commits/0/added": ["a"], "/commits/1/distinct": true, "/forced": false,
        "/head_commit/message": "change b", "/base_ref": null, "/pusher/name": "alice",
        "/repository/owner/name": "alice",
    });
    assert_fields(&push, fields);
    assert!(
        push["repository"]["created_at"].is_i64() && push["head_commit"]["tree_id"].is_string()
    );

    let url = world.url("alice");
    world.git(&["push", "-q", &url, "HEAD:refs/tags/v1"]).await;
    let fields = json!({ "/base_ref": "refs/heads/main", "/created": true, "/after": tip });
    assert_fields(&expect(&world, "create push").await[1], fields);
    let script = r#"POST /statuses/main {"state": "warning"} -> status"#;
    let fields = json!({ "/state": "success", "/branches/0/name": "main", "/commit/sha": tip });
    assert_fields(&play(&world, script).await[0], fields);
    let script = r#"
        POST /wiki/new {"title": "Start", "content_base64": "YQ=="} -> gollum
        POST /releases {"tag_name": "v1"} -> release.created release.published release.released
        DELETE /releases/tags/v1 {} -> release.deleted
        DELETE /tags/v1 {} -> delete push"#;
    assert_fields(
        &play(&world, script).await[1],
        json!({ "/deleted": true, "/head_commit": null }),
    );
    world.git(&["push", "-qf", &url, "HEAD~:main"]).await;
    assert_fields(&expect(&world, "push").await[0], json!({ "/forced": true }));
    world.fork("bob").await;
    assert_fields(
        &expect(&world, "fork").await[0],
        json!({ "/forkee/full_name": "bob/project" }),
    );
}

#[tokio::test]
async fn issues_have_githubs_payloads() {
    let world = start().await;
    for name in ["a", "b"] {
        world
            .send(
                "alice",
                "POST /labels",
                json!({ "name": name, "color": "000000" }),
                201,
            )
            .await;
    }
    let milestone = world
        .send("alice", "POST /milestones", json!({ "title": "One" }), 201)
        .await
        .json();
    let script = r#"
        POST /issues {"title": "Broken"} -> issues.opened label.created label.created milestone.created
        PATCH /issues/1 {"title": "Slow"} -> issues.edited
        PATCH /issues/1 {"assignees": ["bob"]} -> issues.assigned
        PATCH /issues/1 {"milestone": ID} -> issues.milestoned
        POST /issues/1/comments {"body": "Why?"} -> issue_comment.created
        PUT /issues/1/labels {"labels": ["a", "b"]} -> issues.labeled issues.labeled
        PUT /issues/1/labels {"labels": ["a"]} -> issues.unlabeled"#;
    let payloads = play(&world, &script.replace("ID", &milestone["id"].to_string())).await;
    assert_fields(
        &payloads[0],
        json!({ "/label/name": "b", "/issue/labels/0/name": "a" }),
    );
    let script = r#"
        PATCH /issues/1 {"state": "closed"} -> issues.closed
        PUT /issues/1/lock {} -> issues.locked
        DELETE /issues/1 {} -> issues.deleted"#;
    assert_fields(
        &play(&world, script).await[0],
        json!({ "/issue/title": "Slow" }),
    );
}

#[tokio::test]
async fn pull_requests_and_reviews_have_githubs_payloads() {
    let world = start().await;
    world.commit("topic", &[("a", "1\n")]).await;
    world.open("bob", "topic").await;
    let url = "http://forge.example/api/v3/repos/alice/project/pulls/1";
    let payloads = expect(&world, "create pull_request.opened push").await;
    assert_fields(
        &payloads[1],
        json!({ "/number": 1, "/pull_request/url": url }),
    );
    world.commit("topic", &[("b", "1\n")]).await;
    expect(&world, "pull_request.synchronize push").await;
    let script = r#"
        POST /issues/1/comments {"body": "Soon"} -> issue_comment.created
        POST /pulls/1/requested_reviewers {"reviewers": ["alice"]} -> pull_request.review_requested
        POST /pulls/1/reviews {"event": "APPROVED", "comments": [{"path": "a", "new_position": 1, "body": "Why?"}]} -> pull_request_review.submitted pull_request_review_comment.created"#;
    let payloads = play(&world, script).await;
    let (review, comment) = (&payloads[0]["review"], &payloads[1]["comment"]);
    assert_eq!(review["state"], "approved");
    let path = format!("/pulls/comments/{}", comment["id"]);
    let script =
        format!(r#"PATCH {path} {{"body": "How?"}} -> pull_request_review_comment.edited"#);
    assert_fields(
        &play(&world, &script).await[0],
        json!({ "/changes/body/from": "Why?" }),
    );
    let script = format!("DELETE {path} {{}} -> pull_request_review_comment.deleted");
    assert_fields(
        &play(&world, &script).await[0],
        json!({ "/comment/body": "How?", "/comment/line": 1 }),
    );
    let script = r#"
        POST /pulls/1/reviews/ID/dismissals {"message": "Old"} -> pull_request_review.dismissed
        POST /pulls/1/merge {"Do": "merge"} -> pull_request.closed push"#;
    let payloads = play(&world, &script.replace("ID", &review["id"].to_string())).await;
    assert_fields(&payloads[0], json!({ "/pull_request/merged": true }));
}

#[tokio::test]
async fn the_form_converts_its_choices_to_githubs_events() {
    let world = World::start().await;
    let browser = platform_testkit::Browser::sign_in(&world.forge, "alice").await;
    let fields = [
        ("type", "github"),
        ("url", &world.sink.url),
        ("events", "pull_request_sync"),
    ];
    let page = "/alice/project/settings/hooks/new";
    assert_eq!(browser.submit(page, page, &fields).await.status, 303);
    assert_fields(
        &world.get("/hooks").await[0],
        json!({ "/type": "github", "/events": ["pull_request"] }),
    );
}
