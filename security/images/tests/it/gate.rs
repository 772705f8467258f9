//! The refusal of pulls.

use std::time::Duration;

use domain::Viewer;
use domain::audit::Event;
use platform_testkit::{Browser, Request};
use registry_upstream::{Definition, Settings, VirtualSettings};
use review_findings::Holder;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::harness::layer;
use crate::review_images::harness::{POLICY, Test, debian};

impl Test {
    /// Returns the message that refuses `NAME:REFERENCE`, or nothing if the pull succeeds.
    pub(crate) async fn refusal(&self, image: &str) -> String {
        let path = format!("/v2/alice/{}", image.replacen(':', "/manifests/", 1));
        let head = self
            .h
            .forge
            .send(Request::new("HEAD", &path).by("alice"))
            .await;
        assert_eq!(head.status, 200, "{image}");
        let response = self.h.forge.send(Request::get(&path).by("alice")).await;
        match response.status {
            200 => String::new(),
            status => format!("{status} {}", response.json()["errors"][0]),
        }
    }
}

#[tokio::test]
async fn the_policy_decides_by_tag_by_digest_and_through_virtual_registries() {
    let t = Test::start().await;
    t.advise(&[
        "CVE-1-1|Debian:12|openssl|HIGH|2",
        "CVE-1-2|Debian:12|openssl|CRITICAL",
    ])
    .await;
    let image = t.push("v1", &[debian("1")]).await;
    t.push_index("all", &[&image]).await;
    let (registry, root) = (&t.upstreams.registry, t.h.forge.account("root", true).await);
    let access = registry
        .open_owner(&Viewer::with_password(root), "alice")
        .await
        .unwrap();
    let owners = vec![t.h.repository().await.owner.id];
    let definition = Definition {
        name: "virtual".to_owned(),
        package_type: "container".to_owned(),
        visibility: registry_core::Visibility::Public,
        settings: Settings::Virtual(VirtualSettings {
            owners,
            ..Default::default()
        }),
        password: None,
    };
    t.upstreams.save(&access, None, definition).await.unwrap();
    assert_eq!(t.refusal("app:v1").await, "");
    let digest = image["digest"].as_str().unwrap();
    for (policy, named) in [
        (
            json!({"severity": "high"}),
            "2: CVE-1-2 in openssl, CVE-1-1 in openssl",
        ),
        (json!({"severity": "critical"}), "1: CVE-1-2"),
        (json!({"severity": "critical", "only_fixed": true}), ""),
        (
            json!({"severity": "low", "accepted": ["osv-cve-1-2"]}),
            "1: CVE-1-1",
        ),
        (
            json!({"severity": "low", "accepted": ["CVE-1-1", "CVE-1-2"]}),
            "",
        ),
        (json!({"require_scan": true}), ""),
    ] {
        t.send("alice", POLICY, policy.clone(), 200).await;
        for image in ["app:v1", &format!("app:{digest}"), "virtual/app:v1"] {
            let refusal = t.refusal(image).await;
            let is_named = ["403 ", "DENIED", named, "/scan"]
                .iter()
                .all(|it| refusal.contains(it));
            assert!(
                if named.is_empty() {
                    refusal.is_empty()
                } else {
                    is_named
                },
                "{policy}: {refusal}"
            );
        }
        assert_eq!(t.refusal("app:all").await, "");
    }
    assert_eq!(
        t.count("audit_events WHERE action = 'package.set_image_policy'")
            .await,
        6
    );
}

#[tokio::test]
async fn unscanned_images_are_refused_on_request_and_bad_policies_are_not_stored() {
    let t = Test::start().await;
    let browser = Browser::sign_in(&t.h.forge, "alice").await;
    let path = "/alice/-/image-policy";
    let refused = browser.submit(path, path, &[("accepted", "<x>")]).await;
    assert!(refused.status == 422 && refused.text().contains("&lt;x&gt;"));
    for body in [
        json!({"severity": "bad"}),
        json!({"accepted": ["a\0"]}),
        json!({"level": 1}),
    ] {
        t.send("alice", POLICY, body, 422).await;
    }
    t.call("carol", POLICY, 404).await;
    t.call("carol", &POLICY.replace("alice", "carol"), 200)
        .await;
    t.h.forge.account("root", true).await;
    t.call("root", "DELETE /admin/users/carol", 204).await;
    assert_eq!(t.count("image_policies").await, 0);
    browser
        .submit(
            path,
            path,
            &[("require_scan", "true"), ("accepted", "A-1,\r\nB-2")],
        )
        .await;
    let stored = t
        .call("alice", &POLICY.replace("PUT", "GET"), 200)
        .await
        .json();
    assert_eq!(
        stored,
        json!({"severity": null, "unrated_severity": null, "only_fixed": false, "accepted": ["A-1", "B-2"], "require_scan": true, "allow_incomplete": []})
    );
    t.advise(&["CVE-1-1|Debian:12|other|LOW"]).await;

    let owner = Holder::Owner(t.h.repository().await.owner.id);
    let set_scanning = async |is_on| {
        let settings = review_findings::Settings {
            scanning: Some(is_on),
            ..Default::default()
        };
        t.h.findings
            .save_settings(owner, &settings, Event::new("test", "alice"))
            .await
            .unwrap();
    };
    set_scanning(false).await;
    t.push("v1", &[debian("1")]).await;
    t.push_with(
        "signature",
        json!({}),
        "application/vnd.dev.cosign.simplesigning.v1+json",
        &[vec![1]],
    )
    .await;
    assert!(t.refusal("app:v1").await.contains("without a finished"));
    assert_eq!(t.refusal("app:signature").await, "");
    t.call("alice", "POST ~/v1/scans", 422).await;
    set_scanning(true).await;
    t.send("alice", POLICY, stored, 200).await;
    let is_scanned = async {
        while !t.refusal("app:v1").await.is_empty() {
            t.h.forge.run_jobs().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(300), is_scanned)
        .await
        .unwrap();
    t.push("damaged", &[vec![1; 600]]).await;
    assert!(t.refusal("app:damaged").await.contains("DENIED"));
}

#[tokio::test]
async fn an_incomplete_scan_passes_only_by_an_exception() {
    let t = Test::start().await;
    t.push("unadvised", &[debian("1")]).await;
    t.push(
        "empty",
        &[layer(&[("etc/os-release", "ID=debian\nVERSION_ID=12\n")])],
    )
    .await;
    let expect = async |policy: serde_json::Value, is_refused: bool| {
        t.send("alice", POLICY, policy, 200).await;
        for (image, cause) in [
            ("app:unadvised", "no advisories"),
            ("app:empty", "No packages"),
        ] {
            let refusal = t.refusal(image).await;
            assert_eq!(
                (refusal.contains(cause), refusal.is_empty()),
                (is_refused, !is_refused),
                "{refusal}"
            );
        }
    };
    expect(json!({"require_scan": true}), true).await;
    expect(
        json!({"require_scan": true, "allow_incomplete": ["other"]}),
        true,
    )
    .await;
    expect(
        json!({"require_scan": true, "allow_incomplete": ["ap*"]}),
        false,
    )
    .await;
    expect(json!({"require_scan": true}), false).await;
    t.send("alice", POLICY, json!({"allow_incomplete": ["a*b"]}), 422)
        .await;

    let released = platform_db::sql!(
        "UPDATE image_policies SET policy = $1",
        r#"{"require_scan":true}"#
    );
    t.upstreams.registry.db.execute(released).await.unwrap();
    assert!(t.refusal("app:empty").await.contains("is incomplete"));
}

#[tokio::test]
async fn a_severity_serves_no_image_before_its_scan_has_succeeded() {
    let t = Test::start().await;
    t.advise(&["CVE-1-1|Debian:12|openssl|CRITICAL|2"]).await;
    t.send("alice", POLICY, json!({"severity": "high"}), 200)
        .await;
    let layers = [debian("1")];
    t.push("bad", &layers).await;
    t.push("good", &[debian("3")]).await;
    let (registry, db) = (&t.upstreams.registry, &t.h.findings.db);
    db.execute(platform_db::sql!("DELETE FROM image_scans"))
        .await
        .unwrap();

    // Promotion, export, replication and downloads share this verdict.
    let packages = platform_db::SqlBuilder::new(registry_core::query::select_packages()).build();
    let package: registry_core::Package = db.fetch_one(packages).await.unwrap();
    let refusals = registry
        .refusals(&package.key(), &["bad", "good"])
        .await
        .unwrap();
    assert_eq!(refusals.len(), 2);
    assert!(
        refusals
            .values()
            .all(|it| it.contains("still being scanned")),
        "{refusals:?}"
    );
    let blob = format!(
        "/v2/alice/app/blobs/sha256:{}",
        hex::encode(Sha256::digest(&layers[0]))
    );
    let response = t.h.forge.send(Request::get(&blob).by("alice")).await;
    assert_eq!(response.status, 503, "{}", response.text());

    // A pull waits for the verdict.
    let scan = t.send("alice", POLICY, json!({"severity": "high"}), 200);
    let (bad, good, _) = tokio::join!(t.refusal("app:bad"), t.refusal("app:good"), scan);
    assert!(bad.contains("CVE-1-1"), "{bad}");
    assert_eq!(good, "");

    t.push("damaged", &[vec![1; 600]]).await;
    assert!(
        t.refusal("app:damaged")
            .await
            .contains("scan of this one failed")
    );
    let excused = json!({"severity": "high", "allow_incomplete": ["app"]});
    t.send("alice", POLICY, excused, 200).await;
    assert_eq!(t.refusal("app:damaged").await, "");
}
