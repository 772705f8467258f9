//! Uploads and upstreams over HTTP.

use platform_testkit::Request;
use registry_testkit::harness::archive::{zip, zip_bomb};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::Value;

use super::{BASE, assert_responses, list, module, put};

const PSEUDO: &str = "v0.0.0-20240501120000-0123456789ab";

const GO_MOD: &str = "// Comment\r\nmodule \"example.org/Lib/v2\"\r\ngo 1.22\r\n\
    require (\r\n\ta.org/b v1.0.0 // indirect\r\n)\r\nrequire a.org/c v0.1.0";

/// Starts with the private module `example.org/Lib/v2` and some public ones.
async fn start_with_modules() -> Harness {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for version in [
        "v2.0.0",
        "v2.1.0-RC",
        "v2.1.1-0.20240501120000-0123456789ab",
    ] {
        let files = [("go.mod", GO_MOD), ("README.md", "# Lib"), ("docs/", "")];
        expect(
            201,
            h.send(put(
                BASE,
                module(&format!("example.org/Lib/v2@{version}"), &files),
            ))
            .await,
        );
    }
    h.publish_publicly().await;
    for id in [
        "gopkg.in/old.v3@v3.0.0",
        "a.org/old@v4.0.0+incompatible",
        &format!("a.org/new@{PSEUDO}"),
        &format!("gopkg.in/old.v1@{PSEUDO}"),
    ] {
        expect(201, h.send(put(BASE, module(id, &[("a.go", "")]))).await);
    }
    h
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_are_served_with_case_escapes() {
    let h = start_with_modules().await;
    assert_eq!(
        list(&h, BASE, "example.org/!lib/v2").await,
        "v2.0.0 v2.1.0-RC"
    );
    assert_eq!(list(&h, BASE, "a.org/new").await, "");
    let cases = [
        ("example.org/%21lib/v2/@latest", 200, "\"v2.0.0\""),
        (
            "example.org/!lib/v2/@v/v2.1.0-!r!c.info",
            200,
            "\"Time\":\"20",
        ),
        ("example.org/!lib/v2/@v/v2.0.0.mod", 200, GO_MOD),
        ("example.org/!lib/v2/@v/main.info", 404, "@main not found"),
        ("example.org/lib/v2/@v/list", 404, "not found"),
        ("example.org/Lib/v2/@v/list", 404, "does not serve"),
        ("a.org/new/@latest", 200, PSEUDO),
        (&format!("gopkg.in/old.v1/@v/{PSEUDO}.info"), 200, PSEUDO),
        ("a.org/old/@v/v4.0.0.info", 200, "v4.0.0+incompatible"),
        (
            "gopkg.in/old.v3/@v/v3.0.0.mod",
            200,
            "module gopkg.in/old.v3\n",
        ),
        ("sumdb/sum.golang.org/supported", 404, "does not serve"),
    ];
    assert_responses(&h, BASE, &cases).await;
    let package = ("go", "example.org/Lib/v2");
    let dependencies = h
        .manage("GET", package, "/v2.0.0/dependencies", Value::Null)
        .await
        .text();
    assert!(
        ["a.org/b", "indirect", "a.org/c"]
            .iter()
            .all(|it| dependencies.contains(it)),
        "{dependencies}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_and_deleted_modules_look_missing() {
    let h = start_with_modules().await;
    let package = ("go", "example.org/Lib/v2");
    let private = format!("{BASE}/example.org/!lib/v2/@v/v2.0.0.zip");
    let hidden = expect(404, h.forge.get(&private).await).text();
    let missing = expect(404, h.forge.get(&private.replace("!lib", "!abc")).await).text();
    assert!(hidden.contains("needs a token") && hidden == missing.replace("Abc", "Lib"));
    expect(404, h.forge.send(Request::get(&private).by("bob")).await);
    expect(
        404,
        h.forge
            .get(&format!("{BASE}/sumdb/sum.golang.org/supported"))
            .await,
    );
    assert_eq!(
        h.get(&private).await.header("cache-control"),
        Some("private, no-cache")
    );
    let public = expect(
        200,
        h.forge
            .get(&format!("{BASE}/gopkg.in/old.v3/@v/v3.0.0.zip"))
            .await,
    );
    assert!(
        public
            .header("cache-control")
            .unwrap()
            .starts_with("public")
    );

    expect(
        204,
        h.manage("DELETE", package, "/v2.0.0", Value::Null).await,
    );
    expect(404, h.get(&private).await);
    assert_responses(
        &h,
        BASE,
        &[("example.org/!lib/v2/@latest", 200, "v2.1.0-RC")],
    )
    .await;
    expect(
        204,
        h.manage("POST", package, "/-/deleted/v2.0.0/restore", Value::Null)
            .await,
    );
    expect(200, h.get(&private).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn zips_that_the_go_command_would_refuse_store_nothing() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let long = format!("a.org/{}@v1.0.0", "b".repeat(250));
    let named = |id: &str| module(id, &[("a.go", "")]);
    let with = |files: &[(&str, &str)]| module("a.org/b@v1.0.0", files);
    for (zip, cause) in [
        (b"text".to_vec(), "not a valid zip"),
        (zip(&[]), "MODULE@VERSION/"),
        (
            zip(&[("a.org/b@v1.0.0/a.go", b""), ("a.org/", b"")]),
            "MODULE@VERSION/",
        ),
        (named("lib@v1.0.0"), "host name"),
        (named("a.org/con@v1.0.0"), "portable"),
        (named("a.org/../b@v1.0.0"), "portable"),
        (named("a.org/b/v1@v1.0.0"), "suffix"),
        (named("a.org/b@v1.0"), "not a version of"),
        (named("a.org/b@v1.0.0+build"), "not a version of"),
        (named("a.org/b@v1.0.0+incompatible"), "not a version of"),
        (named("a.org/b@v2.0.0"), "not a version of"),
        (named("a.org/b/v2@v3.0.0"), "not a version of"),
        (with(&[("../a.go", "")]), "cannot have a file"),
        (with(&[("a:b", "")]), "cannot have a file"),
        (with(&[("Aux.go", "")]), "cannot have a file"),
        (with(&[("a/x", ""), ("a.go", ""), ("A/y", "")]), "collide"),
        (with(&[("a", ""), ("a.go", ""), ("a/b", "")]), "collide"),
        (with(&[("a -> b", "")]), "link"),
        (with(&[("sub/go.mod", "")]), "only one go.mod"),
        (with(&[("GO.MOD", "")]), "only one go.mod"),
        (
            with(&[("go.mod", "\u{feff}// Comment\nmodule a.org/b")]),
            "byte order mark",
        ),
        (with(&[("go.mod", "go 1.22")]), "no module directive"),
        (named(&long), "at most 255 bytes"),
        (with(&[("go.mod", "module a.org/b/v2")]), "major version"),
    ] {
        h.assert_refused(put(BASE, zip), 400, cause).await;
    }
    for (file, cause) in [
        ("big", "the module is larger"),
        ("LICENSE", "LICENSE is larger"),
    ] {
        h.assert_refused(
            put(BASE, zip_bomb(&format!("a.org/b@v1.0.0/{file}"))),
            413,
            cause,
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_resolves_branches_and_relays_its_checksum_database() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let (info, pseudo_zip) = (
        format!("{{\"Version\":\"{PSEUDO}\"}}"),
        format!("a.org/%21lib/@v/{PSEUDO}.zip"),
    );
    for (path, body) in [
        (
            "a.org/!lib/@v/list",
            "v1.10.0\nbad\nv2.0.0\nv1.9.0 2024-05-01T12:00:00Z\nv3.0.0+incompatible\n",
        ),
        ("a.org/%21lib/@v/main.info", &info),
        (&pseudo_zip, "pseudo"),
        ("a.org/untagged/@v/list", ""),
        ("a.org/untagged/@latest", &info),
        (&format!("a.org/untagged/@v/{PSEUDO}.info"), &info),
        ("sumdb/sum.example.org/supported", ""),
        ("sumdb/sum.example.org/lookup/a.org/!lib@v1.9.0", "record"),
        ("sumdb/sum.example.org/tile/8/0/x001/234.p/5", "tile"),
    ] {
        upstream.put(&format!("/{path}"), body);
    }
    let rules = VirtualSettings {
        deny: vec!["denied.org/*".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("go", &upstream.url, rules).await;
    assert_eq!(
        list(&h, &all, "a.org/!lib").await,
        "v1.9.0 v1.10.0 v3.0.0+incompatible"
    );
    assert_eq!(list(&h, &all, "a.org/untagged").await, "");
    let cases = [
        ("a.org/!lib/@v/main.info", 200, PSEUDO),
        (&pseudo_zip, 200, "pseudo"),
        ("a.org/!lib/@v/v1.9.0.mod", 404, "not found"),
        ("a.org/untagged/@latest", 200, PSEUDO),
        ("sumdb/sum.example.org/supported", 200, ""),
        (
            "sumdb/sum.example.org/lookup/a.org/!lib@v1.9.0",
            200,
            "record",
        ),
        ("sumdb/sum.example.org/tile/8/0/x001/234.p/5", 200, "tile"),
        ("sumdb/other.example.org/supported", 404, ""),
    ];
    assert_responses(&h, &all, &cases).await;
    upstream.put("/a.org/%21lib/@v/main.info", "moved");
    assert_responses(&h, &all, &[("a.org/!lib/@v/main.info", 200, "moved")]).await;

    expect(
        201,
        h.send(put(BASE, module("a.org/local@v1.0.0", &[("a.go", "")])))
            .await,
    );
    upstream.take_requests();
    let kept_here = [
        (
            "sumdb/sum.example.org/lookup/a.org/local@v1.0.0",
            404,
            "GONOSUMDB",
        ),
        (
            "sumdb/sum.example.org/lookup/forge.example/alice/b@v1.0.0",
            404,
            "GONOSUMDB",
        ),
        (
            "sumdb/sum.example.org/lookup/denied.org/b@v1.0.0",
            403,
            "rules",
        ),
        ("sumdb/sum.example.org/tile/%2E%2E/1", 404, "does not serve"),
        ("forge.example/alice/absent/@v/list", 404, "not found"),
    ];
    assert_responses(&h, &all, &kept_here).await;
    assert!(upstream.take_requests().is_empty());
    upstream.set_down(true);
    let cases = [
        ("a.org/other/@v/list", 502, "503"),
        ("sumdb/other.example.org/supported", 404, ""),
    ];
    assert_responses(&h, &all, &cases).await;
}
