//! Packuments, dist-tags, deprecating, unpublishing and search.

use platform_testkit::Request;
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{
    ABBREVIATED, BASE, integrity, minimal, publication, publish, read, request, tarball, versions,
};

const TAGS: &str = "-/package/@acme%2flib/dist-tags";

#[tokio::test(flavor = "multi_thread")]
async fn packuments_and_tarballs_have_several_forms() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let manifest = json!({
        "name": "@acme/Lib", "version": "1.0.0", "description": "A library", "os": ["linux"],
        "scripts": {"postinstall": "true"},
    });
    let content = tarball(&manifest, &[]);
    let body = publication("@acme/Lib", "1.0.0", &content);
    expect(201, h.send(request("PUT", "@acme%2fLib", &body)).await);

    let full = read(&h, "@acme/Lib").await;
    assert_eq!(full, read(&h, "%40acme%2FLib").await);
    assert_eq!(full["description"], "A library");
    assert_eq!(full["time"]["1.0.0"], full["time"]["created"]);
    let version = &full["versions"]["1.0.0"];
    assert_eq!(version["dist"]["integrity"], integrity(&content));
    for path in ["@acme/Lib/1.0.0", "@acme%2fLib/latest"] {
        assert_eq!(&read(&h, path).await, version);
    }
    let short = Request::get(&format!("{BASE}/@acme/Lib")).header("Accept", ABBREVIATED);
    let short = expect(200, h.send(short).await);
    assert_eq!(short.header("content-type"), Some(ABBREVIATED));
    let expected = json!({
        "name": "@acme/Lib",
        "modified": full["time"]["modified"].as_str().unwrap(),
        "dist-tags": {"latest": "1.0.0"},
        "versions": {"1.0.0": {
            "name": "@acme/Lib", "version": "1.0.0", "os": ["linux"], "dist": version["dist"],
            "hasInstallScript": true, "_hasShrinkwrap": false,
        }},
    });
    assert_eq!(short.json(), expected);
    for path in [
        "@acme/Lib/-/Lib-1.0.0.tgz",
        "@acme%2fLib/-/1.0.0/lib-1.0.0.tgz",
        "@acme/Lib/-/@acme/Lib-1.0.0.tgz",
    ] {
        assert_eq!(
            expect(200, h.get(&format!("{BASE}/{path}")).await).body,
            content
        );
    }
    for path in [
        "",
        "@acme",
        "@acme/Lib/2.0.0",
        "@acme/Lib/-/x.tgz",
        "-/package",
        "-/x",
    ] {
        assert!(expect(404, h.get(&format!("{BASE}/{path}")).await).json()["error"].is_string());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_are_in_semantic_order() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let mut ordered = [
        "1.0.0-2",
        "1.0.0-10",
        "1.0.0-a",
        "1.0.0-a.1",
        "1.0.0",
        "1.2.0",
        "1.10.0",
    ];
    ordered.reverse();
    publish(&h, "demo", &ordered).await;
    ordered.reverse();
    assert_eq!(versions(&h.get(&format!("{BASE}/demo")).await), ordered);
}

#[tokio::test(flavor = "multi_thread")]
async fn dist_tags_move_and_latest_falls_back() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    publish(&h, "@acme/lib", &["1.0.0", "1.1.0", "3.0.0-rc.1", "2.0.0"]).await;
    for (method, tag, version, status) in [
        ("PUT", "next", "3.0.0-rc.1", 200),
        ("PUT", "1.x-lts", "1.1.0", 200),
        ("PUT", "stable", "2.0.0", 200),
        ("DELETE", "1.x-lts", "", 200),
        ("DELETE", "1.x-lts", "", 404),
        ("DELETE", "latest", "", 400),
        ("PUT", "next", "9.0.0", 404),
        ("PUT", "v1.2", "1.0.0", 400),
        ("PUT", "1.0.0-a", "1.0.0", 400),
        ("PUT", "a%20b", "1.0.0", 400),
    ] {
        let change = || request(method, &format!("{TAGS}/{tag}"), &json!(version));
        expect(403, h.forge.send(change().by("bob")).await);
        assert_eq!(h.send(change()).await.status, status, "{method} {tag}");
    }
    let tags = json!({"latest": "2.0.0", "next": "3.0.0-rc.1", "stable": "2.0.0"});
    assert_eq!(read(&h, TAGS).await, tags);

    h.yank(("npm", "@acme/lib"), "2.0.0", "broken").await;
    assert_eq!(
        read(&h, TAGS).await,
        json!({"latest": "1.1.0", "next": "3.0.0-rc.1"})
    );
    assert_eq!(read(&h, "@acme/lib/2.0.0").await["deprecated"], "broken");
    let delete = request(
        "DELETE",
        "@acme/lib/-/1.1.0/lib-1.1.0.tgz/-rev/undefined",
        &Value::Null,
    );
    expect(200, h.send(delete).await);
    assert_eq!(read(&h, TAGS).await["latest"], "1.0.0");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edited_packument_deprecates_but_never_revives_or_deletes() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    publish(&h, "demo", &["1.0.0", "2.0.0", "3.0.0"]).await;
    h.yank(("npm", "demo"), "3.0.0", "broken").await;
    for message in ["use <other>", ""] {
        let mut document = read(&h, "demo?write=true").await;
        document["versions"]
            .as_object_mut()
            .unwrap()
            .remove("2.0.0");
        for version in ["1.0.0", "3.0.0"] {
            document["versions"][version]["deprecated"] = message.into();
        }
        expect(200, h.send(request("PUT", "demo", &document)).await);
        expect(409, h.send(request("PUT", "demo", &document)).await);
        let after = h.get(&format!("{BASE}/demo")).await;
        assert_eq!(versions(&after), ["1.0.0", "2.0.0"]);
        let shown = after.json()["versions"]["1.0.0"]["deprecated"].clone();
        assert_eq!(shown.as_str(), Some(message).filter(|it| !it.is_empty()));
    }
    let mut document = minimal("demo", "4.0.0");
    document["_attachments"] = json!({});
    h.assert_refused(request("PUT", "demo", &document), 400, "already published")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unpublishing_spares_a_version_that_was_published_meanwhile() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    publish(&h, "demo", &["1.0.0", "2.0.0"]).await;
    let without_first = async || {
        let mut document = read(&h, "demo?write=true").await;
        document["versions"]
            .as_object_mut()
            .unwrap()
            .remove("1.0.0");
        (
            format!("demo/-rev/{}", document["_rev"].as_str().unwrap()),
            document,
        )
    };
    let (path, stale) = without_first().await;
    publish(&h, "demo", &["3.0.0"]).await;
    for method in ["PUT", "DELETE"] {
        h.assert_refused(request(method, &path, &stale), 409, "has changed")
            .await;
    }
    let (path, current) = without_first().await;
    expect(200, h.send(request("PUT", &path, &current)).await);
    assert_eq!(
        versions(&h.get(&format!("{BASE}/demo")).await),
        ["2.0.0", "3.0.0"]
    );
    expect(
        200,
        h.send(request("DELETE", "demo/-rev/undefined", &Value::Null))
            .await,
    );
    expect(404, h.get(&format!("{BASE}/demo")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn search_is_paged_and_hides_private_packages() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    publish(&h, "lib-private", &["1.0.0"]).await;
    h.publish_publicly().await;
    publish(&h, "lib-public", &["1.0.0", "2.0.0"]).await;
    publish(&h, "other", &["1.0.0"]).await;
    let page = read(&h, "-/v1/search?text=lib&size=1&from=1").await;
    assert_eq!(
        (&page["total"], page["objects"].as_array().unwrap().len()),
        (&json!(2), 1)
    );
    let found = &page["objects"][0]["package"];
    assert_eq!(
        json!([
            found["name"],
            found["version"],
            found["publisher"]["username"]
        ]),
        json!(["lib-public", "2.0.0", "alice"])
    );
    let anonymous = h.forge.get(&format!("{BASE}/-/v1/search?text=lib")).await;
    assert_eq!(anonymous.json()["total"], 1);
    assert!(!anonymous.text().contains("lib-private"));
    expect(400, h.get(&format!("{BASE}/-/v1/search?size=many")).await);
}
