//! Packages that are linked to repositories.

use domain::Viewer;
use domain::permissions::AccessLevel;
use platform_testkit::Browser;
use serde_json::{Value, json};

use crate::registry_management::harness::Harness;

fn from(url: &str) -> Value {
    json!({"details": {"repository_url": url}})
}

#[tokio::test]
async fn a_manifests_repository_url_links_a_new_package() {
    let h = Harness::start().await;
    for owner in ["alice", "bob"] {
        h.send(owner, "POST /user/repos", json!({"name": "lib"}), 201)
            .await;
    }
    assert!(
        h.forge
            .get("/alice/lib/packages")
            .await
            .text()
            .contains("No linked packages")
    );
    for (name, url, repository, visibility) in [
        (
            "lib",
            "git+http://forge.example/alice/lib.git",
            Some("alice/lib"),
            "public",
        ),
        (
            "@team/lib",
            "http://forge.example/Alice/lib#readme",
            Some("alice/lib"),
            "public",
        ),
        (
            "other-name",
            "http://forge.example/alice/lib",
            Some("alice/lib"),
            "private",
        ),
        (
            "elsewhere",
            "http://forge.example.org/alice/lib",
            None,
            "private",
        ),
        ("of-bob", "http://forge.example/bob/lib", None, "private"),
        (
            "missing",
            "http://forge.example/alice/missing",
            None,
            "private",
        ),
    ] {
        h.publish(&format!("alice {name} 1"), from(url)).await;
        let package = h
            .get("alice", &format!("/registry/packages/demo/alice/{name}"))
            .await;
        assert_eq!(package["repository"].as_str(), repository, "{name}");
        assert_eq!(package["visibility"], visibility, "{name}");
    }
    let public = h.forge.get("/alice/lib/packages").await.text();
    assert!(public.contains(">@team/lib<") && !public.contains("other-name"));
    let own = Browser::sign_in(&h.forge, "alice")
        .await
        .page("/alice/lib/packages")
        .await;
    assert!(own.contains("other-name") && !own.contains("elsewhere"));
    h.send(
        "alice",
        "PATCH /repos/alice/lib",
        json!({"has_packages": false}),
        200,
    )
    .await;
    assert_eq!(h.forge.get("/alice/lib/packages").await.status, 404);
}

#[tokio::test]
async fn write_access_to_the_linked_repository_allows_publishing() {
    let h = Harness::start().await;
    h.send(
        "alice",
        "POST /user/repos",
        json!({"name": "lib", "private": true}),
        201,
    )
    .await;
    let manifest = from("http://forge.example/alice/lib");
    h.publish("alice lib 1", manifest.clone()).await;
    let publish =
        async |version: &str| h.try_publish("bob", version, manifest.clone()).await.status;
    let (forge, alice) = (&h.forge.forge, Viewer::with_password(h.alice.clone()));
    let repository = forge
        .repositories
        .find_as(&alice, "alice", "lib")
        .await
        .unwrap()
        .unwrap();
    let bob = forge.accounts.by_name("bob").await.unwrap().unwrap();
    let grant = async |level| {
        forge
            .repositories
            .put_collaborator(&repository, &bob, level)
            .await
            .unwrap()
    };
    assert_eq!(publish("alice lib 2").await, 403);
    grant(AccessLevel::Read).await;
    assert_eq!(h.listed("bob", "/registry/packages", "name").await, "lib");
    assert_eq!(publish("alice lib 2").await, 403);
    grant(AccessLevel::Write).await;
    assert_eq!(publish("alice lib 2").await, 200);
    assert_eq!(publish("alice another 1").await, 403);
    h.call("alice", "POST /packages/alice/demo/lib/-/unlink", 201)
        .await;
    assert_eq!(publish("alice lib 3").await, 403);
}
