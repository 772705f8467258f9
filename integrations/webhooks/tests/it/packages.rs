//! The `package` event.

use platform_testkit::Request;
use serde_json::json;

use crate::integrations_webhooks::{HOOKS, World, assert_fields};

/// The digest of `{}`.
const DIGEST: &str = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

async fn push(world: &World, tag: &str) {
    let media_type = "application/vnd.oci.image.manifest.v1+json";
    let config =
        json!({ "mediaType": "application/vnd.oci.empty.v1+json", "digest": DIGEST, "size": 2 });
    let manifest = json!({ "schemaVersion": 2, "config": config });
    let blob = Request::new(
        "POST",
        &format!("/v2/alice/app/blobs/uploads/?digest={DIGEST}"),
    );
    let put = Request::new("PUT", &format!("/v2/alice/app/manifests/{tag}"));
    for request in [
        blob.body("application/octet-stream", "{}"),
        put.body(media_type, manifest.to_string()),
    ] {
        let response = world.forge.send(request.by("alice")).await;
        assert_eq!(response.status, 201, "{}", response.text());
    }
}

/// Returns the target, action and version of the events since the last call.
async fn events(world: &World) -> Vec<String> {
    let mut events = Vec::from_iter(world.take().await.iter().map(|it| {
        let version = it.json()["package"]["version"].take();
        format!("{} {} {}", it.path, it.summary(), version.as_str().unwrap())
    }));
    events.sort();
    events
}

#[tokio::test]
async fn versions_are_reported_to_the_owner_and_the_linked_repository() {
    let world = World::start().await;
    let (options, package) = (
        json!({ "events": ["package"] }),
        "/packages/alice/container/app",
    );
    world.hook(HOOKS, "/repository", options.clone()).await;
    let user = world.hook("/user/hooks", "/user", options).await;
    push(&world, "v1").await;
    let payload = world.expect(&["package created"]).await.remove(0);
    let expected = json!({
        "/repository": null, "/sender/login": "alice", "/package/owner/login": "alice",
        "/package/creator/login": "alice", "/package/type": "container", "/package/name": "app",
        "/package/version": "v1",
    });
    assert_fields(&payload, expected);

    world
        .api(&format!("POST {package}/-/link/project"), json!({}), 201)
        .await;
    push(&world, "v2").await;
    for payload in world.expect(&["package created"; 2]).await {
        let expected =
            json!({ "/repository/name": "project", "/package/repository/name": "project" });
        assert_fields(&payload, expected);
    }
    world.api(&format!("DELETE {user}"), json!({}), 204).await;
    for (line, status, expected) in [
        ("PUT ~/v1/state", 204, &[][..]),
        ("DELETE ~/v1", 204, &["deleted v1"]),
        ("POST ~/-/deleted/v1/restore", 204, &["created v1"]),
        ("DELETE ~", 204, &["deleted v1", "deleted v2"]),
    ] {
        world
            .api(
                &line.replace('~', package),
                json!({ "state": "deprecated" }),
                status,
            )
            .await;
        let expected = expected
            .iter()
            .map(|it| format!("/repository package {it}"));
        assert_eq!(events(&world).await, Vec::from_iter(expected), "{line}");
    }
}

#[tokio::test]
async fn slack_gets_a_sentence() {
    let world = World::start().await;
    world
        .hook("/user/hooks", "/", json!({ "type": "slack" }))
        .await;
    push(&world, "v1").await;
    let message = world.take().await[0].json()["text"].to_string();
    assert!(message.contains("published the package <http"), "{message}");
    assert!(
        message.contains("/alice/-/packages/container/app/v1|app v1>"),
        "{message}"
    );
}
