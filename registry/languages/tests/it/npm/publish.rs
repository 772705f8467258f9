//! Publishing: manifests, access, attachments and bad input.

use domain::accounts::Visibility;
use platform_db::sql;
use platform_testkit::Request;
use registry_testkit::harness::archive::{tar, tar_gz, tar_gz_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{BASE, minimal, publication, publish, read, request, tarball};

const MANIFEST: &[u8] = br#"{"name": "demo", "version": "1.0.0"}"#;

/// Returns the publication of `demo` 1.0.0 with one field replaced.
fn with(field: &str, value: Value) -> Value {
    let mut body = minimal("demo", "1.0.0");
    body[field] = value;
    body
}

#[tokio::test(flavor = "multi_thread")]
async fn the_manifest_comes_from_the_tarball() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let manifest = br#"{
        "name": "@acme/tool", "version": "v1.0.0+build", "description": "A \"tool\"  \\",
        "bin": "cli.js", "exports": {"import": "./a.mjs", "default": "./a.js"},
        "dependencies": {"left": "^1"}, "devDependencies": {"right": "2"}, "bundledDependencies": true,
        "author": {"name": "alice"}, "license": {"type": "MIT"}, "deprecated": "use\nanother",
        "dist": {"tarball": "https://elsewhere.example/x.tgz"}, "_resolved": "file:x"
    }"#;
    let content = tar_gz(&[
        ("tool/package.json", &manifest[..]),
        ("tool/README.md", b"# Tool"),
        ("tool/binding.gyp", b"{}"),
        ("tool/npm-shrinkwrap.json", b"{}"),
        ("tool/node_modules/left/package.json", b"{}"),
    ]);
    let mut body = publication("@acme/tool", "1.0.0", &content);
    body["versions"]["1.0.0"]["dependencies"] = json!({"hidden": "1"});
    body["versions"]["1.0.0"]["gitHead"] = "abc".into();
    expect(201, h.send(request("PUT", "@acme/tool", &body)).await);

    let response = h.get(&format!("{BASE}/@acme/tool/1.0.0")).await;
    assert!(
        response
            .text()
            .contains(r#"{"import":"./a.mjs","default":"./a.js"}"#)
    );
    let url = format!("http://forge.example{BASE}/@acme/tool/-/tool-1.0.0.tgz");
    for (pointer, value) in [
        ("/version", json!("1.0.0")),
        ("/description", json!("A \"tool\"  \\")),
        ("/dependencies", json!({"left": "^1"})),
        ("/bundleDependencies", json!(["left"])),
        ("/bin", json!({"tool": "cli.js"})),
        ("/scripts/install", json!("node-gyp rebuild")),
        ("/hasInstallScript", json!(true)),
        ("/_hasShrinkwrap", json!(true)),
        ("/gitHead", json!("abc")),
        ("/deprecated", json!("use another")),
        ("/dist/tarball", json!(url)),
    ] {
        assert_eq!(response.json().pointer(pointer), Some(&value), "{pointer}");
    }
    assert!(!response.text().contains("_resolved"));
    let query = sql!("SELECT details FROM registry_details");
    let details: String = h.forge.forge.db.fetch_one(query).await.unwrap();
    let details: Value = serde_json::from_str(&details).unwrap();
    assert_eq!(
        json!([details["readme"], details["license"], details["authors"]]),
        json!(["# Tool", "MIT", ["alice"]])
    );
    assert_eq!(h.count("registry_dependencies").await, 2);

    let manifest = json!({"name": "tools", "version": "1.0.0", "directories": {"bin": "./bin/"}});
    let content = tarball(&manifest, &[("package/bin/a", b""), ("package/lib/b", b"")]);
    let body = publication("tools", "1.0.0", &content);
    expect(201, h.send(request("PUT", "tools", &body)).await);
    assert_eq!(read(&h, "tools/latest").await["bin"], json!({"a": "bin/a"}));
}

#[tokio::test(flavor = "multi_thread")]
async fn manifests_are_accepted_as_people_save_them() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let text = |name: &str| {
        format!(
            "{{\r\n\t\"name\": \"{name}\",\r\n\t\"version\": \"1.0.0\",\r\n\t\"dependencies\": [],\r\n\t\
             \"keywords\": \"a, b\",\r\n\t\"description\": \"Café für Müller\"\r\n}}\r\n"
        )
    };
    let utf16 = format!("\u{feff}{}", text("utf16"));
    for (name, bytes) in [
        ("crlf", text("crlf").into_bytes()),
        ("bom", format!("\u{feff}{}", text("bom")).into_bytes()),
        (
            "utf16",
            utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ),
        ("latin1", text("latin1").chars().map(|c| c as u8).collect()),
    ] {
        let body = publication(name, "1.0.0", &tar_gz(&[("package/package.json", &bytes)]));
        expect(201, h.send(request("PUT", name, &body)).await);
        assert_eq!(
            read(&h, name).await["description"],
            "Café für Müller",
            "{name}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_tarballs_are_refused() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let beside = |path| tar_gz(&[("package/package.json", MANIFEST), (path, b"")]);
    let of = |name, version| tarball(&json!({"name": name, "version": version}), &[]);
    let huge = json!({"name": "demo", "version": "1.0.0", "notes": "x".repeat(300_000)});
    for (content, status, cause) in [
        (beside("package/../../x"), 400, "leaves its directory"),
        (beside("/etc/x"), 400, "leaves its directory"),
        (beside("package/link -> /etc"), 400, "link"),
        (beside("package/link -> ../x"), 400, "leaves its directory"),
        (beside("other/package.json -> x"), 400, "replaces"),
        (beside("other/package.json"), 400, "exactly one"),
        (beside("package/package.json"), 400, "two different files"),
        (tar_gz(&[("package/index.js", b"")]), 400, "exactly one"),
        (tar_gz(&[("package/package.json", b"[")]), 400, "is invalid"),
        (tar_gz_bomb("package/zeros"), 413, "unpacked archive"),
        (tar(&[("package/package.json", MANIFEST)]), 400, "gzip"),
        (of("other", "1.0.0"), 400, "is for other@1.0.0"),
        (of("demo", "1.0.1"), 400, "is for demo@1.0.1"),
        (tarball(&huge, &[]), 400, "metadata"),
    ] {
        let body = publication("demo", "1.0.0", &content);
        h.assert_refused(request("PUT", "demo", &body), status, cause)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_requests_are_refused() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let long = "a".repeat(215);
    for name in [
        ".a",
        "_a",
        "a%20b",
        "a%00",
        "@a%2f..",
        "@%2fa",
        "a%2fb",
        "%C3%A9",
        "node_modules",
        &long,
    ] {
        let put = request("PUT", name, &minimal("demo", "1.0.0"));
        h.assert_refused(put, 400, "invalid package name").await;
    }
    let attached = |name: &str, value| with("_attachments", json!({name: value}));
    for (body, cause) in [
        (json!([1]), "not a valid packument"),
        (minimal("other", "1.0.0"), "was sent to demo"),
        (minimal("demo", "1.0"), "not a semantic version"),
        (
            with("versions", json!({"1.0.0": {}, "2.0.0": {}})),
            "only one version",
        ),
        (with("versions", Value::Null), "stars and owners"),
        (
            with("versions", json!({"1.0.0": {"dist": {"shasum": "00"}}})),
            "checksum",
        ),
        (
            with("dist-tags", json!({"1.x": "1.0.0"})),
            "invalid dist-tag",
        ),
        (with("dist-tags", json!({"next": "2.0.0"})), "must point at"),
        (with("access", json!("everyone")), "public or restricted"),
        (attached("a.tgz", json!({"data": "!"})), "Base64"),
        (
            attached("a.tgz", json!({"data": "AAAA", "length": 4})),
            "stated length",
        ),
        (attached("a.txt", json!({"data": ""})), "cannot be stored"),
        (attached("a.sigstore", json!({"data": "{}"})), "no tarball"),
    ] {
        h.assert_refused(request("PUT", "demo", &body), 400, cause)
            .await;
    }
    publish(&h, "demo", &["1.0.0"]).await;
    for (name, version, cause) in [
        ("Demo", "2.0.0", "differs only"),
        ("demo", "1.0.0+b", "already exists"),
    ] {
        h.assert_refused(request("PUT", name, &minimal(name, version)), 409, cause)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn access_is_obeyed_or_refused() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    super::set_policy(&h, json!({"allow_public_publish": true})).await;
    let put = |name: &str, version: &str, access: &str| {
        let mut body = minimal(name, version);
        body["access"] = access.into();
        request("PUT", name, &body)
    };
    let anonymous = async |name: &str| h.forge.get(&format!("{BASE}/{name}")).await.status;
    expect(201, h.send(put("open", "1.0.0", "public")).await);
    expect(201, h.send(put("open", "1.1.0", "public")).await);
    h.publish_publicly().await;
    expect(201, h.send(put("@a/closed", "1.0.0", "restricted")).await);
    h.assert_refused(put("open", "2.0.0", "restricted"), 409, "is public")
        .await;
    h.assert_refused(put("@a/closed", "2.0.0", "public"), 409, "is private")
        .await;
    assert_eq!(
        (anonymous("open").await, anonymous("@a/closed").await),
        (200, 401)
    );

    let mut from_yarn = with("access", json!("public"));
    from_yarn["versions"]["1.0.0"] = json!({});
    h.assert_refused(
        request("PUT", "demo", &from_yarn),
        400,
        "publishConfig.access",
    )
    .await;

    let hide = sql!("UPDATE users SET visibility = $1", Visibility::Limited);
    h.forge.forge.db.execute(hide).await.unwrap();
    h.assert_refused(put("new", "1.0.0", "public"), 409, "cannot be public")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn provenance_is_stored_beside_the_tarball() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (mut body, bundle) = (minimal("demo", "1.0.0"), r#"{"mediaType": "sigstore"}"#);
    body["_attachments"]["demo-1.0.0.sigstore"] = json!({"data": bundle});
    expect(201, h.send(request("PUT", "demo", &body)).await);
    let stored = Request::get(&format!("{BASE}/demo/-/demo-1.0.0.sigstore"));
    assert_eq!(expect(200, h.send(stored).await).text(), bundle);
    let url = read(&h, "demo/1.0.0").await["dist"]["tarball"].clone();
    assert!(url.as_str().unwrap().ends_with("/demo-1.0.0.tgz"));
    assert!(read(&h, "demo/1.0.0").await["dist"]["attestations"]["url"].is_string());
    assert_eq!(
        read(&h, "-/npm/v1/attestations/demo@1.0.0").await["attestations"][0]["bundle"]["mediaType"],
        "sigstore"
    );
}

#[tokio::test]
async fn access_is_never_wider_than_the_owners_default() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for (default, access, expected) in [
        ("inherit", "public", "private"),
        ("inherit", "restricted", "private"),
        ("private", "public", "private"),
        ("internal", "public", "internal"),
        ("internal", "restricted", "internal"),
        ("internal", "private", "private"),
        ("public", "public", "public"),
        ("public", "restricted", "private"),
    ] {
        super::set_policy(&h, json!({"default_visibility": default})).await;
        let name = format!("{default}-{access}");
        for version in ["1.0.0", "1.1.0"] {
            let mut body = minimal(&name, version);
            body["access"] = access.into();
            let response = expect(201, h.send(request("PUT", &name, &body)).await);
            let is_narrowed = access == "public" && expected != "public";
            assert_eq!(response.header("npm-notice").is_some(), is_narrowed);
        }
        let settings = h
            .get(&format!("/api/v1/packages/alice/npm/{name}/-/settings"))
            .await;
        assert_eq!(settings.json()["effective_visibility"], expected, "{name}");
    }
    let patch = Request::new("PATCH", "/api/v1/packages/alice/-/settings");
    let allow = patch.json(&json!({"allow_public_publish": true}));
    h.assert_refused(allow, 403, "write:user").await;
}

#[tokio::test]
async fn names_that_differ_in_punctuation_and_symbolic_links_are_accepted() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let names = ["object.assign", "object-assign", "object_assign"];
    for name in names {
        let manifest = json!({"name": name, "version": "1.0.0"});
        let content = tarball(&manifest, &[("package/lib/main.js -> ../index.js", b"")]);
        let body = publication(name, "1.0.0", &content);
        expect(201, h.send(request("PUT", name, &body)).await);
    }
    for name in names {
        assert_eq!(read(&h, name).await["name"], name);
    }
    // A virtual registry that merges the name must not take this version from an upstream.
    publish(&h, names[2], &["2.0.0"]).await;
    let owners = registry_core::Owners::Ids(vec![h.alice.id]);
    let taken = h.server.registry.taken_versions(&owners, "npm", names[2]);
    assert!(taken.await.unwrap().iter().any(|it| it.0 == "2.0.0"));
}
