//! Publishing, errors, and an upstream in pub.dev's shape.

use platform_testkit::Request;
use registry_testkit::harness::archive::{tar, tar_gz};
use registry_testkit::harness::checks::assert_ascending;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use serde_json::json;
use sha2::{Digest, Sha256};

use super::{BASE, archive, pubspec, upload};

#[tokio::test]
async fn each_step_of_a_publish_works_on_another_frontend() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let other = h.forge.add_frontend("second").await;
    let from_other = async |url: &str| {
        let request = Request::get(&url[url.find(BASE).unwrap()..]);
        request.token(&h.token).send(other.http).await
    };
    let start = from_other(&format!("{BASE}/api/packages/versions/new")).await;
    let url = expect(200, start).json()["url"].to_string();
    assert!(url.ends_with("/alice/pub/api/packages/versions/new/upload\""));
    let rest = "description: Caf\u{e9}\ndependencies: {a: ^1.0.0, b: {hosted: 'https://b.test', version: 2.0.0}}";
    let manifest = format!(
        "\u{feff}{}",
        pubspec("demo", "1.0.0+1", rest).replace('\n', "\r\n")
    );
    let content = tar_gz(&[
        ("./pubspec.yaml", manifest.as_bytes()),
        ("readme.md", b"# Demo"),
    ]);
    let uploaded = expect(204, h.send(upload(BASE, &content)).await);
    let location = uploaded.header("location").unwrap();
    assert_eq!(
        from_other(location).await.json()["success"]["message"],
        "Published demo 1.0.0+1."
    );
    expect(404, from_other(&location.replace("1.0.0", "2.0.0")).await);
    let (details, dependencies) = h.only_details().await;
    assert_eq!(
        [details.description, details.readme],
        ["Caf\u{e9}", "# Demo"]
    );
    assert_eq!(
        dependencies,
        [
            "environment sdk ^3.0.0",
            "dependencies a ^1.0.0",
            "dependencies b 2.0.0"
        ]
    );

    let state = json!({"state": "deprecated", "reason": "Replaced by other"});
    assert!(
        h.manage("PUT", ("pub", "demo"), "/1.0.0+1/state", state)
            .await
            .status
            < 300
    );
    let listing = h.get(&format!("{BASE}/api/packages/demo")).await.json();
    assert!(listing["isDiscontinued"] == true && listing["replacedBy"] == "other");
    let entry = h
        .get(&format!("{BASE}/api/packages/demo/versions/1.0.0+1"))
        .await
        .json();
    assert_eq!(entry, listing["latest"]);
    assert_eq!(
        entry["archive_sha256"],
        hex::encode(Sha256::digest(&content))
    );
    assert_eq!(
        from_other(entry["archive_url"].as_str().unwrap())
            .await
            .body,
        content
    );
    assert_eq!(
        h.get(&format!("{BASE}/packages/demo/versions/1.0.0+1.tar.gz"))
            .await
            .body,
        content
    );
    let order = "x 0.9.0 1.0.0-2 1.0.0-010 1.0.0-a 1.0.0 1.0.0+2 1.0.0+10 1.0.0+a 1.09.0 1.10.0";
    assert_ascending(h.server.format("pub").unwrap(), order);
}

#[tokio::test]
async fn bad_input_is_refused_and_a_valid_token_never_gets_401() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let with = |name, version, rest| archive(&pubspec(name, version, rest), "");
    expect(204, h.send(upload(BASE, &with("demo", "1.0.0", ""))).await);
    for (content, status, cause) in [
        (tar(&[("pubspec.yaml", b"")]), 400, "not a gzipped"),
        (
            tar_gz(&[("demo/pubspec.yaml", b"")]),
            400,
            "no pubspec.yaml",
        ),
        (tar_gz(&[("a -> /etc", b"")]), 400, "leaves its directory"),
        (archive("name: [", ""), 400, "pubspec.yaml is invalid"),
        (archive("- a", ""), 400, "has no name"),
        (
            with("a<b", "1.0.0", ""),
            400,
            "<Message>the name \"a&lt;b\"",
        ),
        (with("demo", "1.0", ""), 400, "needs a version"),
        (
            with("demo", "2.0.0", "dependencies: [a]"),
            400,
            "must be a map",
        ),
        (
            with("demo", "2.0.0", "dependencies: {a: 1}"),
            400,
            "constraint",
        ),
        (
            with("demo", "2.0.0", "dependencies: {a: {path: ..}}"),
            400,
            "is a path",
        ),
        (with("demo", "1.00.0", ""), 409, "already exists"),
    ] {
        h.assert_refused(upload(BASE, &content), status, cause)
            .await;
    }

    let reader = h.forge.token(&h.alice, &["read:package"]).await;
    let unrelated = h.forge.token(&h.alice, &["read:user"]).await;
    let get = |path: &str| Request::get(&format!("{BASE}/api/packages/{path}"));
    for (request, status) in [
        (get("versions/new"), 401),
        (get("demo"), 401),
        (get("demo").token(&unrelated), 403),
        (upload(BASE, b"").token(&reader), 403),
    ] {
        let response = expect(status, h.forge.send(request).await);
        let message = response.json()["error"]["message"].to_string();
        let challenge = format!("Bearer realm=\"pub\", message={message}");
        assert_eq!(response.header("www-authenticate"), Some(&*challenge));
    }
}

#[tokio::test]
async fn an_upstream_keeps_its_states_and_advisories() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let entry = |name: &str, version: &str, content: &str| {
        let path = format!("/api/archives/old-{version}.tar.gz");
        upstream.put(&path, content);
        json!({"version": version, "pubspec": {"name": name, "version": version},
            "retracted": version == "3.0.0", "archive_url": format!("{}{path}", upstream.url),
            "archive_sha256": hex::encode(Sha256::digest("good")), "published": "2024-05-01T12:00:00.123456Z"})
    };
    let listing = json!({"name": "old", "isDiscontinued": true, "replacedBy": "new",
        "advisoriesUpdated": "2024-06-01T00:00:00Z", "versions": [7, entry("other", "0.1.0", ""),
        entry("old", "1.0.0", "good"), entry("old", "2.0.0", "changed"), entry("old", "3.0.0", "good")]});
    upstream.put("/api/packages/old", listing.to_string());
    upstream.put("/api/packages/old/advisories", "{\"advisories\": []}");
    upstream.put("/api/packages/broken", "<html>");
    let all = h
        .virtual_registry("pub", &upstream.url, Default::default())
        .await;
    let get = async |path: &str| h.get(&format!("{all}/api/packages/{path}")).await;

    let ours = get("old").await.json();
    for field in ["isDiscontinued", "replacedBy", "advisoriesUpdated"] {
        assert_eq!(ours[field], listing[field]);
    }
    assert_eq!(ours["latest"]["version"], "2.0.0");
    assert_eq!(ours["versions"][0]["published"], "2024-05-01T12:00:00Z");
    assert_eq!(ours["versions"][2]["retracted"], true);
    assert!(ours["latest"]["archive_url"].to_string().contains(&all));
    assert_eq!(
        get("old/advisories").await.json(),
        json!({"advisories": []})
    );

    assert!(
        expect(502, get("old/files/2.0.0.tar.gz").await)
            .text()
            .contains("checksum")
    );
    assert_eq!(get("old/files/1.0.0.tar.gz").await.text(), "good");
    assert!(
        expect(502, get("broken").await)
            .text()
            .contains("listing is invalid")
    );
}
