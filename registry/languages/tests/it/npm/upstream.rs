//! An upstream whose packuments have the shape of the public registry's.

use platform_testkit::Request;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use super::{integrity, versions};

const REMOTE: &str = "/api/registries/alice/remote";

async fn start() -> (Harness, StaticUpstream, String) {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let url = |file: &str| format!("{}/files/{file}.tgz", upstream.url);
    let dist = |file: &str| json!({"tarball": url(file), "integrity": integrity(file.as_bytes())});
    let mut signed = dist("new");
    signed["signatures"] = json!([{"keyid": "SHA256:key", "sig": "signature"}]);
    let packument = json!({
        "_id": "@acme/lib", "_rev": "7-abc", "name": "@acme/lib", "readme": "# lib", "users": {"bob": true},
        "dist-tags": {"latest": "2.0.0", "old": "0.1.0beta", "gone": "0.0.1", "odd": 1},
        "time": {
            "created": "2012-01-01T00:00:00.000Z", "unpublished": {"versions": ["0.0.1"]},
            "0.1.0beta": "2012-01-01T00:00:00.000Z", "1.0.0": "2015-06-01T12:00:00.123Z",
            "1.1.0": "2016-01-01T00:00:00Z", "2.0.0": "2999-01-01T00:00:00.000Z",
        },
        "versions": {
            "0.1.0beta": {
                "dependencies": [], "engines": ["node"], "deprecated": true,
                "dist": {"tarball": url("old"), "shasum": hex::encode(Sha1::digest("old"))},
            },
            "1.0.0": {"name": "other", "version": "9.9.9", "deprecated": "upgrade", "dist": dist("altered")},
            "1.1.0": {"deprecated": false, "dist": dist("absent")},
            "2.0.0": {"dependencies": {"left": "^1"}, "dist": signed},
            "3.0.0": {"dist": {}},
            "4.0.0": "text",
            "5.0.0/../x": {"dist": dist("new")},
        },
    });
    upstream.put("/@acme%2Flib", packument.to_string());
    for (file, content) in [("old", "old"), ("new", "new"), ("altered", "other bytes")] {
        upstream.put(&format!("/files/{file}.tgz"), content);
    }
    let rules = VirtualSettings {
        minimum_age_hours: 24,
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("npm", &upstream.url, rules).await;
    (h, upstream, all)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_public_packument_is_served_with_verified_tarballs() {
    let (h, upstream, _) = start().await;
    let response = expect(200, h.get(&format!("{REMOTE}/@acme/lib")).await);
    assert_eq!(
        versions(&response),
        ["0.1.0beta", "1.0.0", "1.1.0", "2.0.0"]
    );
    assert!(!response.text().contains(&upstream.url));
    for (pointer, value) in [
        ("/dist-tags", json!({"latest": "2.0.0", "old": "0.1.0beta"})),
        ("/time/1.0.0", json!("2015-06-01T12:00:00.123Z")),
        (
            "/versions/0.1.0beta/deprecated",
            json!("This version is deprecated."),
        ),
        ("/versions/0.1.0beta/dist/integrity", Value::Null),
        ("/versions/1.0.0/_id", json!("@acme/lib@1.0.0")),
        ("/versions/1.0.0/name", json!("@acme/lib")),
        ("/versions/1.0.0/deprecated", json!("upgrade")),
        ("/versions/1.1.0/deprecated", Value::Null),
        ("/versions/2.0.0/dependencies/left", json!("^1")),
        ("/versions/2.0.0/dist/integrity", json!(integrity(b"new"))),
        ("/versions/2.0.0/dist/signatures/0/sig", json!("signature")),
    ] {
        let found = response.json().pointer(pointer).cloned();
        assert_eq!(found.unwrap_or_default(), value, "{pointer}");
    }
    for (version, status) in [
        ("0.1.0beta", 200),
        ("2.0.0", 200),
        ("1.0.0", 502),
        ("1.1.0", 404),
    ] {
        let download = h
            .get(&format!("{REMOTE}/@acme/lib/-/lib-{version}.tgz"))
            .await;
        assert_eq!(download.status, status, "{version}");
    }
    upstream.put("/broken", "<html>");
    upstream.put(
        "/removed",
        r#"{"name": "removed", "time": {"unpublished": {}}}"#,
    );
    expect(502, h.get(&format!("{REMOTE}/broken")).await);
    expect(404, h.get(&format!("{REMOTE}/removed")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn latest_falls_back_while_its_target_is_too_new() {
    let (h, _upstream, all) = start().await;
    let packument = expect(200, h.get(&format!("{all}/@acme/lib")).await).json();
    assert_eq!(packument["dist-tags"]["latest"], "1.1.0");
    let unpublish = Request::new("DELETE", &format!("{all}/@acme/lib/-rev/undefined"));
    h.assert_refused(unpublish, 403, "was not published to this registry")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads packuments from the public registry"]
async fn real_packuments_lose_no_version() {
    let Some(shell) = Shell::with(&["npm"]) else {
        return;
    };
    let (h, upstream, _) = start().await;
    for name in ["express", "typescript"] {
        // npm's cache has the packument as the registry sent it.
        let script = format!(
            "npm view {name} version --no-update-notifier --cache {name}
            cat {name}/_cacache/content-v2/*/*/*/* >packument"
        );
        if !shell.download(PublicRegistry::NPM, &script).await {
            return;
        }
        upstream.put(&format!("/{name}"), shell.read("packument"));
        let real: Value = serde_json::from_slice(&shell.read("packument")).unwrap();
        let served = expect(200, h.get(&format!("{REMOTE}/{name}")).await).json();
        assert_eq!(served["dist-tags"]["latest"], real["dist-tags"]["latest"]);
        for (version, manifest) in real["versions"].as_object().unwrap() {
            let summary = |it: &Value| json!([it["dependencies"], it["bin"], it["dist"]["shasum"]]);
            assert_eq!(
                summary(&served["versions"][version]),
                summary(manifest),
                "{name} {version}"
            );
        }
    }
}
