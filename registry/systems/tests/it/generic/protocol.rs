//! Paths, listings, replacing, and the raw proxy.

use platform_testkit::Request;
use registry_testkit::harness::checks::{assert_ascending, put};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::Value;

use super::{BASE, links};

fn at(path: &str) -> String {
    format!("{BASE}/{path}")
}

#[tokio::test(flavor = "multi_thread")]
async fn files_at_any_depth_are_served_and_listed_to_those_who_may_read_them() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    assert_ascending(h.server.format("raw").unwrap(), "1.9 1.10-rc1 1.10 1.10.1");
    expect(201, h.send(put(&at("a/secret/1/empty"), "")).await);
    assert!(
        expect(200, h.get(&at("a/secret/1/empty")).await)
            .body
            .is_empty()
    );
    h.publish_publicly().await;
    for path in [
        "top.txt",
        "a/notes",
        "a/1.0/x.bin",
        "a/%C3%A9/c/d/%3Cb%3E%20e.zip",
    ] {
        expect(201, h.send(put(&at(path), path)).await);
        assert_eq!(expect(200, h.get(&at(path)).await).text(), path);
    }
    for (directory, expected) in [
        ("", "a/ top.txt"),
        ("a/", "%C3%A9/ 1.0/ notes"),
        ("a/1.0/", "x.bin"),
        ("a/%C3%A9/", "c/"),
    ] {
        assert_eq!(
            links(&expect(200, h.forge.get(&at(directory)).await)).join(" "),
            expected
        );
    }
    assert!(h.get(&at("a/")).await.text().contains("secret/"));
    assert!(
        h.get(&at("a/%C3%A9/c/d/"))
            .await
            .text()
            .contains("&lt;b&gt; e.zip")
    );
    let json = h
        .send(Request::get(&at("a/1.0/")).header("Accept", "application/json"))
        .await;
    let json: Value = serde_json::from_slice(&json.body).unwrap();
    let file = h.get(&at("a/1.0/x.bin")).await;
    assert_eq!(json[0]["sha256"], file.header("x-checksum-sha256").unwrap());
    for (path, cause) in [
        ("a/%2E%2E/x", "path segment"),
        ("a%2Fb/1/x", "path segment"),
        ("a/_files/x", "reserved"),
        ("a/1/", "slash"),
        ("a/1/x?overwrite=maybe", "true or false"),
    ] {
        h.assert_refused(put(&at(path), "x"), 400, cause).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_is_replaced_on_request_or_after_its_deletion() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let (file, delete) = (at("app/latest/x"), |path: &str| {
        Request::new("DELETE", &at(path))
    });
    expect(201, h.send(put(&file, "first")).await);
    expect(
        201,
        h.send(put(&format!("{file}?overwrite=true"), "second"))
            .await,
    );
    expect(204, h.send(delete("app/latest")).await);
    expect(404, h.get(&file).await);
    expect(201, h.send(put(&file, "third")).await);
    assert_eq!(h.get(&file).await.text(), "third");

    let query =
        platform_db::sql!("SELECT version FROM registry_versions WHERE deletion IS NOT NULL");
    let renamed: String = h.forge.forge.db.fetch_one(query).await.unwrap();
    let restore = format!("/-/deleted/{renamed}/restore");
    expect(
        204,
        h.manage("POST", ("generic", "app"), &restore, Value::Null)
            .await,
    );
    assert_eq!(
        h.get(&at(&format!("app/{renamed}/x"))).await.text(),
        "second"
    );

    let rule = serde_json::json!({"immutable_tags": ["latest"]});
    expect(
        200,
        h.manage("PATCH", ("generic", "app"), "/-/settings", rule)
            .await,
    );
    expect(
        409,
        h.send(put(&format!("{file}?overwrite=true"), "fourth"))
            .await,
    );
    expect(409, h.send(delete("app/latest/x")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_web_server_is_proxied_under_the_rules_and_its_pages_are_reduced_to_names() {
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    upstream.put(
        "/dist/",
        "<script>x</script><a href=\"../\">up</a><a href=\"?C=N\">sort</a>\
         <A class=d HREF='/dist/v20/'>v20</A><a href=index.tab>i</a><a href=\"/other/\">o</a>",
    );
    let old = [("last-modified", "Mon, 01 Jan 2001 00:00:00 GMT")];
    upstream.put_with("/dist/v20/node.tar.gz", &old, "node");
    upstream.put_with("/dist/v8/node.tar.gz", &old, "denied");
    upstream.put("/dist/v21/node.tar.gz", "new");
    let rules = VirtualSettings {
        deny: vec!["v8".into()],
        minimum_age_hours: 1,
        minimum_age_exempt: vec!["index.*".into()],
        ..VirtualSettings::default()
    };
    let all = h
        .virtual_registry("generic", &format!("{}/dist", upstream.url), rules)
        .await;
    let get = async |path: &str| h.get(&format!("{all}/{path}")).await;
    let root = expect(200, get("").await);
    assert_eq!(links(&root), ["v20/", "index.tab"]);
    assert!(!root.text().contains("script"));
    for content in ["one", "two"] {
        upstream.put("/dist/index.tab", content);
        assert_eq!(get("index.tab").await.text(), content);
    }
    expect(403, get("v8/node.tar.gz").await);
    expect(403, get("v21/node.tar.gz").await);
    assert_eq!(get("v20/node.tar.gz").await.text(), "node");
    upstream.remove("/dist/v20/node.tar.gz");
    assert_eq!(get("v20/node.tar.gz").await.text(), "node");
}
