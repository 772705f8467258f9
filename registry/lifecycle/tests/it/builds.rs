//! The builds of Maven snapshots.

use platform_testkit::api::{call, listed, send};
use platform_testkit::{Browser, Request};
use serde_json::{Value, json};

use crate::registry_lifecycle::harness::{DAY, Site};

const SNAPSHOT: &str = "/api/packages/alice/maven/org/lib/1.0-SNAPSHOT";
const PACKAGE: &str = "/packages/alice/maven/org:lib";
const STEM: &str = "1.0-20260102.030405-";

/// Uploads files, given by the ends of their names, which are also their content.
async fn deploy(site: &Site, files: &str) {
    for file in files.split(' ') {
        let request = Request::new("PUT", &format!("{SNAPSHOT}/lib-{STEM}{file}"));
        let response = site
            .forge
            .send(request.by("alice").body("text/plain", file));
        assert_eq!(response.await.status, 201);
    }
}

async fn build_numbers(site: &Site) -> String {
    let path = format!("{PACKAGE}/1.0-SNAPSHOT/builds");
    listed(&site.forge, "alice", &path, "name")
        .await
        .replace(STEM, "")
}

#[tokio::test]
async fn retention_keeps_the_last_builds_and_those_that_clients_resolve_to() {
    let site = Site::start().await;
    deploy(&site, "1.zip 1-linux.zip 2.zip 2-linux.zip 3.zip").await;
    site.pass(10 * DAY).await;
    deploy(&site, "8.zip 9.zip 10.zip").await;
    for rule in [
        json!({"keep_builds": 1}),
        json!({"type": "maven", "keep_builds": 0}),
        json!({"type": "maven", "keep_builds": 1, "keep_last": 1}),
    ] {
        site.api("POST /retention/alice", rule, 422).await;
    }
    let rule = json!({"type": "maven", "keep_builds": 2});
    for (field, value, total) in [
        ("older_than_days", json!(7), 2),
        ("keep_pattern", json!("1.*"), 0),
    ] {
        let mut rule = rule.clone();
        rule[field] = value;
        let preview = site.api("POST /retention/alice/preview", rule, 200).await;
        assert_eq!(preview["total"], total, "{field}");
    }
    let saved = site.api("POST /retention/alice", rule, 201).await;
    let run = format!("POST /retention/alice/{}/run", saved["id"]);
    site.api(&run, Value::Null, 202).await;
    site.pass(DAY).await;
    assert_eq!(build_numbers(&site).await, "10 9 2");
    assert_eq!(site.count("registry_blobs").await, 4);
    let linux = site
        .get(&format!("{SNAPSHOT}/lib-1.0-SNAPSHOT-linux.zip"))
        .await;
    assert_eq!(linux.text(), "2-linux.zip");
}

#[tokio::test]
async fn deleting_the_last_build_makes_the_one_before_it_current() {
    let site = Site::start().await;
    deploy(&site, "1.zip 2.zip 3.zip 4.zip 4-sources.zip").await;
    let delete = |number: u32| format!("DELETE {PACKAGE}/1.0-SNAPSHOT/builds/{STEM}{number}");
    for (user, status) in [("bob", 404), ("alice", 204), ("alice", 404)] {
        call(&site.forge, user, &delete(4), status).await;
    }
    let file = Request::new("DELETE", &format!("{SNAPSHOT}/lib-{STEM}3.zip"));
    assert_eq!(site.forge.send(file.by("alice")).await.status, 204);
    let page = "/alice/-/package-rules/builds?type=maven&name=org:lib&version=1.0-SNAPSHOT";
    let alice = Browser::sign_in(&site.forge, "alice").await;
    alice
        .submit(page, page, &[("build", &format!("{STEM}2"))])
        .await;
    assert_eq!(build_numbers(&site).await, "1");
    let metadata = site.get(&format!("{SNAPSHOT}/maven-metadata.xml")).await;
    assert!(metadata.text().contains("<buildNumber>1<"));

    let settings = format!("PATCH {PACKAGE}/-/settings");
    send(
        &site.forge,
        "alice",
        &settings,
        json!({"immutable_tags": ["*"]}),
        200,
    )
    .await;
    call(&site.forge, "alice", &delete(1), 409).await;
}

#[tokio::test]
async fn the_last_deployment_is_the_newest_build_unless_it_is_a_late_copy() {
    let site = Site::start().await;
    for (build, newest) in [
        ("20240601.120000-1", "20240601.120000-1"),
        // A copy from before the numbers started again.
        ("20240101.120000-7", "20240601.120000-1"),
        ("20250101.010000-2", "20250101.010000-2"),
        // This client's clock is behind.
        ("20241231.230000-3", "20241231.230000-3"),
    ] {
        site.pass(DAY / 1000).await;
        let request = Request::new("PUT", &format!("{SNAPSHOT}/lib-1.0-{build}.zip"));
        let request = request.by("alice").body("text/plain", build);
        assert_eq!(site.forge.send(request).await.status, 201);
        let current = site.get(&format!("{SNAPSHOT}/lib-1.0-SNAPSHOT.zip")).await;
        assert_eq!(current.text(), newest);
        let rule = json!({"type": "maven", "keep_builds": 1});
        let preview = site.api("POST /retention/alice/preview", rule, 200).await;
        assert!(!preview["versions"].to_string().contains(newest));
    }
}
