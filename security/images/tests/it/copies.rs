//! Each policy against each way of obtaining an image other than a pull.

use platform_db::sql;
use platform_testkit::Request;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::review_images::harness::{POLICY, Test, debian};
use crate::review_images::signatures::Key;

/// Pushes the tags `good` and `bad`, and `both` as an index of them. Returns the first image.
async fn start() -> (Test, Value) {
    let t = Test::start().await;
    t.advise(&["CVE-1-1|Debian:12|openssl|HIGH|2"]).await;
    let good = t.push("good", &[debian("2")]).await;
    let bad = t.push("bad", &[debian("1")]).await;
    t.push_index("both", &[&good, &bad]).await;
    for name in ["promoted", "imported", "replica"] {
        t.send("alice", "POST /orgs", json!({"username": name}), 201)
            .await;
    }
    (t, good)
}

async fn tags_of(t: &Test, owner: &str) -> Vec<String> {
    let request = Request::get(&format!("/v2/{owner}/app/tags/list")).by("alice");
    let list = t.h.forge.send(request).await.json();
    let mut tags: Vec<String> = serde_json::from_value(list["tags"].clone()).unwrap();
    tags.retain(|it| !it.starts_with("sha256-"));
    tags
}

/// Returns the path of the rule's problems.
async fn replicate(t: &Test) -> String {
    let forge = &t.h.forge;
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let (url, token) = (
        format!("http://{}", forge.address),
        forge.token(&alice, &["all"]).await,
    );
    let rule = json!({"target_url": url, "target_owner": "replica", "target_token": token});
    let rule = t
        .send("alice", "POST /registry/replication/alice", rule, 201)
        .await;
    format!(
        "GET /registry/replication/alice/{}/problems",
        rule.json()["id"]
    )
}

async fn assert_only_good_is_copied(t: &Test, reason: &str) {
    let mut refusals = vec![t.refusal("app:bad").await];
    for (tag, status) in [("bad", 409), ("both", 409), ("good", 201)] {
        let body = json!({"target_owner": "promoted", "allow_wider_visibility": true});
        let response = t
            .send("alice", &format!("POST ~/{tag}/promote"), body, status)
            .await;
        refusals.extend((status == 409).then(|| response.text()));
    }
    for (tag, status) in [("bad", 403), ("good", 200)] {
        let path = format!("/alice/-/packages/container/app/{tag}/download/manifest.json");
        let response = t.h.forge.send(Request::get(&path).by("alice")).await;
        assert_eq!(response.status, status, "{tag}");
        refusals.extend((status == 403).then(|| response.text()));
    }
    for (version, statuses) in [("1", [403, 202]), ("2", [200, 201])] {
        let digest = format!("sha256:{}", hex::encode(Sha256::digest(debian(version))));
        let get = Request::get(&format!("/v2/alice/app/blobs/{digest}"));
        let mount = format!("/v2/promoted/other/blobs/uploads/?from=alice/app&mount={digest}");
        for (request, status) in [get, Request::new("POST", &mount)]
            .into_iter()
            .zip(statuses)
        {
            let response = t.h.forge.send(request.by("alice")).await;
            assert_eq!(response.status, status, "{version}");
            refusals.extend((status == 403).then(|| response.text()));
        }
    }
    let export = "GET /registry/export/alice";
    refusals.push(t.call("alice", export, 409).await.text());
    let bundle = t
        .call("alice", &format!("{export}?skip_refused=true"), 200)
        .await;
    assert!(!String::from_utf8_lossy(&bundle.body).contains("openssl (1)"));
    let import = Request::new("POST", "/api/v1/registry/import/imported").by("alice");
    let report =
        t.h.forge
            .send(import.body("application/x-tar", &bundle.body[..]))
            .await;
    assert_eq!(report.json()["skipped"], 4, "{}", report.text());
    refusals.push(t.call("alice", &replicate(t).await, 200).await.text());
    for refusal in refusals {
        assert!(refusal.contains(reason), "{refusal}");
    }
    for owner in ["promoted", "imported", "replica"] {
        assert_eq!(tags_of(t, owner).await, ["good"], "{owner}");
    }
}

#[tokio::test]
async fn a_vulnerable_image_is_not_copied_until_its_advisory_is_accepted() {
    let (t, _) = start().await;
    t.send("alice", POLICY, json!({"severity": "high"}), 200)
        .await;
    assert_only_good_is_copied(&t, "CVE-1-1").await;
    t.send(
        "alice",
        POLICY,
        json!({"severity": "high", "accepted": ["CVE-1-1"]}),
        200,
    )
    .await;
    // This forge has a real clock, so the scheduled check is brought forward.
    let due = vec![
        sql!("UPDATE registry_rules SET status = $1", r#"{"recheck": 1}"#),
        sql!("UPDATE jobs SET run_at = 1 WHERE name = 'registry.replicate'"),
    ];
    t.h.findings.db.execute(due).await.unwrap();
    t.h.forge.run_jobs().await;
    assert_eq!(tags_of(&t, "replica").await, ["bad", "both", "good"]);
    assert_eq!(
        t.count("registry_sent_versions WHERE problem <> ''").await,
        0
    );
}

#[tokio::test]
async fn an_unsigned_image_is_not_copied_and_a_signed_one_keeps_its_signature() {
    let ((t, good), key) = (start().await, Key::new());
    key.sign_by_tag(&t, &good, &good).await;
    let line = "PUT /packages/alice/-/signature-policy";
    t.send("alice", line, json!({"signing_keys": [key.pem()]}), 200)
        .await;
    assert_only_good_is_copied(&t, "requires a cosign signature").await;
    assert_eq!(
        t.count("registry_versions WHERE version LIKE '%.sig'")
            .await,
        4
    );
}

#[tokio::test]
async fn a_replica_learns_that_a_refused_image_was_yanked() {
    let (t, _) = start().await;
    replicate(&t).await;
    t.send("alice", POLICY, json!({"severity": "high"}), 200)
        .await;
    t.send(
        "alice",
        "PUT ~/bad/state",
        json!({"state": "yanked", "reason": "unsafe"}),
        204,
    )
    .await;
    assert_eq!(t.count("registry_versions WHERE state = 'yanked'").await, 2);
}
