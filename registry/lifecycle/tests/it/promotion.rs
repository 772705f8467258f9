//! Promoting versions from alice to her organisation.

use domain::organizations::NewOrganization;
use domain::quotas::{Limit, QuotaKind};
use frontend_core::permission::Write;
use platform_testkit::api::{call, send};
use platform_testkit::{Browser, Request};
use registry_core::VersionState;
use serde_json::{Value, json};

use crate::registry_lifecycle::harness::{DAY, Site, digest};

async fn start() -> Site {
    let site = Site::start().await;
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let organizations = &site.forge.forge.organizations;
    organizations.create(&site.alice, new).await.unwrap();
    site
}

/// Promotes `TYPE/NAME/VERSION` as alice.
async fn promote(site: &Site, version: &str, mut body: Value, status: u16) -> Value {
    body["target_owner"] = json!("acme");
    let line = format!("POST /packages/alice/{version}/promote");
    send(&site.forge, "alice", &line, body, status).await.json()
}

async fn configure(site: &Site, path: &str, settings: Value) {
    let line = format!("PATCH /packages/{path}/-/settings");
    send(&site.forge, "alice", &line, settings, 200).await;
}

#[tokio::test]
async fn an_image_takes_its_platforms_and_signatures_and_outlives_its_source() {
    let site = start().await;
    let (first, second) = (
        site.push_signed_index("v1").await,
        site.push_signed_index("v2").await,
    );
    let name = first["digest"].as_str().unwrap();
    let signature_tag = name.replace(':', "-") + ".sig";
    let signature = site.push_image(&signature_tag, "cosign", None).await;
    let stored = site.count("blobs").await;
    let pulled = async |tag: &str| {
        digest(
            &site
                .get(&format!("/v2/acme/app/manifests/{tag}"))
                .await
                .body,
        )
    };
    let layer = async |content: &str| {
        let path = format!("/v2/acme/app/blobs/{}", digest(content.as_bytes()));
        site.get(&path).await
    };
    promote(&site, "container/app/v1", json!({"tags": ["a b"]}), 422).await;
    promote(&site, "container/app/v1", json!({}), 201).await;
    promote(&site, "container/app/v1", json!({}), 200).await;
    assert_eq!(site.count("blobs").await, stored);

    configure(
        &site,
        "acme/container/app",
        json!({"immutable_tags": ["v*"]}),
    )
    .await;
    promote(&site, "container/app/v2", json!({"tags": ["v1"]}), 409).await;
    assert_eq!(layer("v2 amd64").await.status, 404);
    site.push_image(&signature_tag, "another", None).await;
    let stable = json!({"tags": ["stable"]});
    promote(&site, "container/app/v2", stable.clone(), 201).await;
    assert_eq!(pulled("stable").await, second["digest"]);
    let result = promote(&site, "container/app/v1", stable, 201).await;
    assert_eq!(result["skipped_signatures"], json!([signature_tag]));

    call(
        &site.forge,
        "alice",
        "DELETE /packages/alice/container/app",
        204,
    )
    .await;
    site.pass(100 * DAY).await;
    site.pass(DAY).await;
    assert_eq!(site.count("registry_packages").await, 1);
    assert_eq!([pulled("v1").await, pulled("stable").await], [name; 2]);
    assert_eq!(pulled(&signature_tag).await, signature["digest"]);
    for content in ["v1 amd64", "v1 arm64", "v1 signature", "cosign"] {
        assert_eq!(layer(content).await.text(), content);
    }
    let referrers = site.get(&format!("/v2/acme/app/referrers/{name}")).await;
    assert_eq!(referrers.json()["manifests"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_promotion_obeys_permissions_visibility_and_the_quota() {
    let site = start().await;
    site.publish("npm/ui", "1.0.0 2.0.0").await;
    let line = "POST /packages/alice/npm/ui/1.0.0/promote";
    for (user, target, status) in [
        ("bob", "bob", 404),
        ("alice", "bob", 403),
        ("alice", "nobody", 403),
        ("alice", "alice", 422),
    ] {
        send(
            &site.forge,
            user,
            line,
            json!({"target_owner": target}),
            status,
        )
        .await;
    }
    configure(&site, "acme", json!({"default_visibility": "internal"})).await;
    promote(&site, "npm/ui/1.0.0", json!({}), 409).await;
    assert_eq!(site.count("registry_packages").await, 1);

    let (target, quotas) = (
        site.open::<Write>("acme:npm/ui").await,
        &site.registry.state.forge.quotas,
    );
    let limits = [(QuotaKind::Packages, Limit::Bytes(7))];
    quotas.set_limits(target.owner(), &limits).await.unwrap();
    let wider = json!({"allow_wider_visibility": true});
    let result = promote(&site, "npm/ui/1.0.0", wider.clone(), 201).await;
    assert_eq!(result["visibility"], "internal");
    promote(&site, "npm/ui/1.0.0", wider.clone(), 200).await;
    promote(&site, "npm/ui/2.0.0", json!({}), 409).await;
    let error = promote(&site, "npm/ui/2.0.0", wider, 403).await;
    assert!(error.to_string().contains("quota"), "{error}");

    // A reader can promote, and the source's visibility does not follow.
    configure(&site, "alice/npm/ui", json!({"visibility": "public"})).await;
    let body = json!({"target_owner": "bob"});
    let anonymous = Request::new("POST", &line.replace("POST ", "/api/v1")).json(&body);
    assert_eq!(site.forge.send(anonymous).await.status, 401);
    let result = send(&site.forge, "bob", line, body, 201).await.json();
    assert_eq!(result["visibility"], "private");
    assert_eq!(
        site.count("audit_events WHERE action = 'package.promote'")
            .await,
        2
    );
}

#[tokio::test]
async fn a_promotion_copies_all_records_and_overwrites_nothing() {
    let site = start().await;
    site.publish("npm/ui", "1.0.0").await;
    site.set_alias("npm/ui", "beta", Some("1.0.0")).await;
    let before = site.contents().await;
    let page = "/alice/-/package-rules/promote?type=npm&name=ui&version=1.0.0";
    let alice = Browser::sign_in(&site.forge, "alice").await;
    assert!(alice.page(page).await.contains("value=\"beta\""));
    let response = alice
        .submit(page, page, &[("target_owner", "acme"), ("tags", "beta")])
        .await;
    assert_eq!(response.header("location"), Some("/acme/-/packages/npm/ui"));
    let twice = before.iter().flat_map(|line| [line.clone(), line.clone()]);
    assert_eq!(site.contents().await, Vec::from_iter(twice));

    site.set_state("acme:npm/ui", "1.0.0", VersionState::Yanked)
        .await;
    promote(&site, "npm/ui/1.0.0", json!({}), 200).await;
    assert_eq!(
        site.count("registry_versions WHERE state = 'yanked'").await,
        1
    );
    site.delete("acme:npm/ui", "1.0.0").await;
    site.publish("npm/ui", "2.0.0 3.0.0").await;
    site.publish_files("acme:npm/ui", "2.0.0", &[("file", b"other")])
        .await;
    site.set_state("npm/ui", "3.0.0", VersionState::Yanked)
        .await;
    for (version, cause) in [
        ("1.0.0", "deleted"),
        ("2.0.0", "other content"),
        ("3.0.0", "yanked"),
    ] {
        let error = promote(&site, &format!("npm/ui/{version}"), json!({}), 409).await;
        assert!(error.to_string().contains(cause), "{error}");
    }
}

#[tokio::test]
async fn promoting_a_version_from_a_bundle_needs_the_right_to_import() {
    let (site, other) = (start().await, Site::start().await);
    site.publish("npm/ui", "1.0.0").await;
    other.publish("npm/ui", "2.0.0").await;
    let bundle = other.get("/api/v1/registry/export/alice").await.body;
    let import = Request::new("POST", "/api/v1/registry/import/alice").by("alice");
    let import = import.body("application/x-tar", bundle);
    assert_eq!(site.forge.send(import).await.status, 200);
    let token = site.forge.token(&site.alice, &["write:package"]).await;
    let as_publisher = async |source: &str, version: &str, target: &str| {
        let path = format!("/api/v1/packages/{source}/npm/ui/{version}/promote");
        let request = Request::new("POST", &path).json(&json!({"target_owner": target}));
        site.forge.send(request.token(&token)).await.status
    };
    assert_eq!(as_publisher("alice", "1.0.0", "acme").await, 201);
    assert_eq!(as_publisher("acme", "1.0.0", "alice").await, 200);
    assert_eq!(as_publisher("alice", "2.0.0", "acme").await, 403);
    promote(&site, "npm/ui/2.0.0", json!({}), 201).await;
    assert_eq!(as_publisher("acme", "2.0.0", "alice").await, 403);
}
