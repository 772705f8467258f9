//! The index, the web API and bad input.

use platform_testkit::Request;
use registry_testkit::harness::archive::{tar, tar_gz, tar_gz_bomb};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::Fixture;
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{BASE, Cargo, crate_with, lines, manifest, publish_request};

const CRATES_IO: &str = "https://github.com/rust-lang/crates.io-index";

async fn publish(h: &Harness, name: &str, version: &str, rest: &str) {
    expect(
        200,
        h.send(crate_with(BASE, name, version, rest).request).await,
    );
}

fn demo(archive: &[u8]) -> Request {
    publish_request(BASE, &json!({"name": "demo", "vers": "1.0.0"}), archive)
}

#[tokio::test]
async fn the_index_describes_the_manifest() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let rest = r#"links = "z"
        rust-version = "1.70"
        description = "A demo"
        [dependencies]
        log = "0.4"
        json = { package = "serde_json", version = "=1.0.1", optional = true, default-features = false }
        [target.'cfg(unix)'.build-dependencies]
        cc = { version = "1", features = ["parallel"], public = true }
        [features]
        default = ["fast"]
        fast = ["json?/std"]
        pretty = ["dep:json"]"#;
    let content = crate_with(BASE, "Demo", "1.0.0+z.1", rest).content;
    let announced = json!({"name": "Demo", "vers": "1.0.0+z.1", "links": "other", "deps": [{"name": "unlisted"}]});
    expect(
        200,
        h.send(publish_request(BASE, &announced, &content)).await,
    );
    let mut line = lines(&h.get(&format!("{BASE}/de/mo/demo")).await).remove(0);
    let time = line.as_object_mut().unwrap().remove("pubtime").unwrap();
    assert_eq!(time.as_str().unwrap().len(), "2025-01-01T00:00:00Z".len());
    let expected = json!({
        "name": "Demo", "vers": "1.0.0+z.1", "cksum": hex::encode(Sha256::digest(&content)),
        "yanked": false, "links": "z", "rust_version": "1.70", "v": 2,
        "features": {"default": ["fast"]},
        "features2": {"fast": ["json?/std"], "pretty": ["dep:json"]},
        "deps": [
            {"name": "json", "package": "serde_json", "req": "=1.0.1", "features": [], "optional": true,
             "default_features": false, "target": null, "kind": "normal", "registry": CRATES_IO},
            {"name": "log", "req": "^0.4", "features": [], "optional": false,
             "default_features": true, "target": null, "kind": "normal", "registry": CRATES_IO},
            {"name": "cc", "req": "^1", "features": ["parallel"], "optional": false, "public": true,
             "default_features": true, "target": "cfg(unix)", "kind": "build", "registry": CRATES_IO},
        ],
    });
    assert_eq!(line, expected);
    assert_eq!(
        h.count("registry_dependencies WHERE name = 'serde_json' AND kind = 'optional'")
            .await,
        1
    );
    for version in ["1.0.0+z.1", "1.0.0%2Bz.1", "1.0.0"] {
        let path = format!("{BASE}/api/v1/crates/demo/{version}/download");
        assert_eq!(expect(200, h.get(&path).await).body, content);
    }
}

#[tokio::test]
async fn dependencies_lead_to_their_registry_from_every_address() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let all = h
        .virtual_registry("cargo", &upstream.url, VirtualSettings::default())
        .await;
    let at = |path: &str| format!("sparse+http://forge.example{path}/");
    let (bob, other) = (
        at("/api/packages/bob/cargo"),
        "sparse+https://other.example/index/",
    );
    let (alias, null) = ("sparse+http://internal-name/cargo/", Value::Null);
    // The address of the publish, the dependency's index, and its `registry` at `BASE` and at `all`.
    let cases = [
        (BASE, at(BASE), null.clone(), null.clone()),
        (
            BASE,
            at("/api/packages/Alice/cargo/public"),
            null.clone(),
            null.clone(),
        ),
        (BASE, alias.to_owned(), null.clone(), null.clone()),
        (BASE, bob.clone(), json!(bob), json!(bob)),
        (BASE, other.to_owned(), json!(other), json!(other)),
        (BASE, at(&all), json!(at(&all)), null.clone()),
        (&all, alias.to_owned(), json!(at(&all)), null.clone()),
        (&all, at(BASE), null.clone(), json!(at(BASE))),
    ];
    for (number, (base, index, at_owner, at_virtual)) in cases.into_iter().enumerate() {
        let version = format!("1.0.{number}");
        let rest = format!(
            "[dependencies.new]\npackage = 'old'\nversion = '1'\nregistry-index = '{index}'"
        );
        let registry = (index != alias).then_some(&index);
        let dependency =
            json!({"name": "old", "explicit_name_in_toml": "new", "registry": registry});
        let announced = json!({"name": "demo", "vers": version, "deps": [dependency]});
        let content = crate_with(base, "demo", &version, &rest).content;
        expect(
            200,
            h.send(publish_request(base, &announced, &content)).await,
        );
        for (address, expected) in [(BASE, at_owner), (&all, at_virtual)] {
            let line = &lines(&h.get(&Cargo::index(address, "demo")).await)[number];
            assert_eq!(
                line["deps"][0]["registry"], expected,
                "{index} at {address}"
            );
        }
    }
    assert_eq!(
        h.count("registry_versions WHERE metadata LIKE '%forge.example%'")
            .await,
        0
    );
}

#[tokio::test]
async fn index_files_are_where_cargo_looks_and_in_order() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for (name, path) in [
        ("a", "1/a"),
        ("Ab", "2/ab"),
        ("abc", "3/a/abc"),
        ("ab_cd", "ab/_c/ab_cd"),
    ] {
        publish(&h, name, "1.0.0", "").await;
        assert_eq!(
            lines(&h.get(&format!("{BASE}/{path}")).await)[0]["name"],
            name
        );
    }
    for path in [
        "2/a",
        "3/b/abc",
        "abc",
        "ab/-c/ab-cd",
        "%C3%A9a/bc/%C3%A9abc",
    ] {
        let response = expect(404, h.get(&format!("{BASE}/{path}")).await);
        assert!(response.json()["errors"][0]["detail"].is_string());
    }
    let order = [
        "1.0.0",
        "2.0.0-alpha.2",
        "2.0.0-alpha.10",
        "2.0.0-rc.1+b",
        "2.0.0",
        "10.0.0",
    ];
    for version in order[1..].iter().rev() {
        publish(&h, "a", version, "").await;
    }
    let index = lines(&h.get(&format!("{BASE}/1/a")).await);
    assert_eq!(
        Vec::from_iter(index.iter().map(|it| it["vers"].as_str().unwrap())),
        order
    );
    for (name, version, cause) in [
        ("a", "2.0.0+build", "already exists"),
        ("a", "2.0.0-rc.1", "already exists"),
        ("ab", "2.0.0", "differs only"),
    ] {
        h.assert_refused(crate_with(BASE, name, version, "").request, 409, cause)
            .await;
    }
}

#[tokio::test]
async fn only_the_main_index_asks_for_a_token() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (config, url) = (
        format!("{BASE}/config.json"),
        format!("http://forge.example{BASE}"),
    );
    let expected = |required| json!({"dl": format!("{url}/api/v1/crates"), "api": url, "auth-required": required});
    assert_eq!(h.forge.get(&config).await.json(), expected(false));
    publish(&h, "secret", "1.0.0", "").await;
    h.publish_publicly().await;
    publish(&h, "open", "1.0.0", "").await;

    let challenge = expect(401, h.forge.get(&config).await);
    let login = "Cargo login_url=\"http://forge.example/user/settings/applications\"";
    assert_eq!(challenge.header("www-authenticate"), Some(login));
    let bare_token = Request::get(&config).header("Authorization", &h.token);
    assert_eq!(h.forge.send(bare_token).await.json(), expected(true));

    let public = format!("{BASE}/public");
    assert_eq!(
        h.forge.get(&format!("{public}/config.json")).await.json(),
        expected(false)
    );
    for (name, status) in [("open", 200), ("secret", 404), ("absent", 404)] {
        expect(status, h.forge.get(&Cargo::index(&public, name)).await);
    }
    let found = h
        .forge
        .get(&format!("{BASE}/api/v1/crates?q="))
        .await
        .json();
    assert_eq!(
        (&found["meta"]["total"], &found["crates"][0]["name"]),
        (&json!(1), &json!("open"))
    );
    expect(
        401,
        h.forge
            .get(&format!("{BASE}/api/v1/crates/secret/owners"))
            .await,
    );
}

#[tokio::test]
async fn search_pages_and_yanking_needs_write_access() {
    let (h, api) = (
        Harness::start(crate::registry_languages::ALL).await,
        format!("{BASE}/api/v1/crates"),
    );
    h.publish_publicly().await;
    for (name, version) in [
        ("one", "1.0.0"),
        ("one", "1.1.0+b"),
        ("one", "2.0.0-rc.1"),
        ("two", "1.0.0"),
    ] {
        publish(&h, name, version, "description = 'Counts things'").await;
    }
    let latest =
        async || h.get(&format!("{api}?q=one")).await.json()["crates"][0]["max_version"].clone();
    assert_eq!(latest().await, "1.1.0+b");
    let yank = |version: &str| Request::new("DELETE", &format!("{api}/one/{version}/yank"));
    expect(401, h.forge.send(yank("1.1.0")).await);
    expect(403, h.forge.send(yank("1.1.0").by("bob")).await);
    expect(404, h.send(yank("3.0.0")).await);
    assert_eq!(h.send(yank("1.1.0")).await.json(), json!({"ok": true}));
    assert_eq!(latest().await, "1.0.0");
    expect(
        200,
        h.send(Request::new("PUT", &format!("{api}/one/1.1.0+b/unyank")))
            .await,
    );
    assert_eq!(latest().await, "1.1.0+b");

    let mut names = Vec::new();
    for page in 1..=3 {
        let found = h
            .get(&format!("{api}?q=things&per_page=1&page={page}"))
            .await
            .json();
        names.extend(
            found["crates"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| it["name"].to_string()),
        );
    }
    names.sort();
    assert_eq!(names, ["\"one\"", "\"two\""]);
    expect(400, h.get(&format!("{api}?per_page=many")).await);
}

#[tokio::test]
async fn bad_crates_are_refused() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (path, good) = ("demo-1.0.0/Cargo.toml", manifest("demo", "1.0.0", ""));
    let with = |extra: &str| demo(&tar_gz(&[(path, good.as_bytes()), (extra, b"")]));
    let of = |text: &str| demo(&tar_gz(&[(path, text.as_bytes())]));
    let raw = |body: &[u8]| {
        Request::new("PUT", &format!("{BASE}/api/v1/crates/new")).body("text/plain", body)
    };
    let named =
        |name: &str, vers: &str| publish_request(BASE, &json!({"name": name, "vers": vers}), b"");
    for (request, status, cause) in [
        (raw(b"\x01"), 400, "shorter than"),
        (raw(b"\x02\0\0\0{}\x09\0\0\0abc"), 400, "shorter than"),
        (raw(b"\x02\0\0\0{}\0\0\0\0abc"), 400, "continues after"),
        (raw(b"\x02\0\0\0{}\0\0\0\0"), 400, "missing field"),
        (raw(b"\xff\xff\xff\xff"), 413, "metadata is larger"),
        (named("../demo", "1.0.0"), 400, "invalid crate name"),
        (named("1st", "1.0.0"), 400, "invalid crate name"),
        (named(&"a".repeat(65), "1.0.0"), 400, "invalid crate name"),
        (named("demo", "1.0"), 400, "invalid version"),
        (demo(&tar(&[(path, good.as_bytes())])), 400, "not a gzipped"),
        (
            demo(&tar_gz(&[("demo-1.0.0/README", b"")])),
            400,
            "exactly one",
        ),
        (
            demo(&tar_gz_bomb("demo-1.0.0/zeros")),
            413,
            "unpacked archive",
        ),
        (with("demo-1.0.0/cargo.toml"), 400, "exactly one"),
        (with("demo-1.0.0/../escape"), 400, "leaves its directory"),
        (with("other-1.0.0/lib.rs"), 400, "is not in the directory"),
        (with("demo-1.0.0/link -> /etc/passwd"), 400, "is a link"),
        (
            of(&manifest("other", "1.0.0", "")),
            400,
            "describes other 1.0.0",
        ),
        (
            of(&manifest("demo", "1.0.1", "")),
            400,
            "describes demo 1.0.1",
        ),
        (
            of(&format!("a = {}", "[".repeat(100_000))),
            400,
            "Cargo.toml is invalid",
        ),
    ] {
        h.assert_refused(request, status, cause).await;
    }
    for (value, cause) in [
        ("'newest'", "dependency log is invalid"),
        ("{ path = '../log' }", "has no version"),
        ("{ version = '1', registry = 'mine' }", "its address"),
        ("{ version = '1', registry-index = '/x' }", "is invalid"),
        ("{ version = '1', artifact = 'bin' }", "not supported"),
    ] {
        let request = of(&format!("{good}[dependencies]\nlog = {value}"));
        h.assert_refused(request, 400, cause).await;
    }
}

#[tokio::test]
async fn manifests_are_read_as_people_save_them() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let text = |name| manifest(name, "1.0.0", "description = 'Café crème für alle'");
    let utf16 = |text: String| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    for (name, bytes) in [
        ("bom", format!("\u{feff}{}", text("bom")).into_bytes()),
        ("crlf", text("crlf").replace('\n', "\r\n").into_bytes()),
        ("latin", text("latin").chars().map(|c| c as u8).collect()),
        ("wide", utf16(format!("\u{feff}{}", text("wide")))),
        (
            "old",
            text("old").replace("[package]", "[project]").into_bytes(),
        ),
    ] {
        let archive = tar_gz(&[(&format!("{name}-1.0.0/Cargo.toml"), &bytes)]);
        let announced = json!({"name": name, "vers": "1.0.0", "readme": null});
        expect(
            200,
            h.send(publish_request(BASE, &announced, &archive)).await,
        );
        let found = h
            .get(&format!("{BASE}/api/v1/crates?q={name}"))
            .await
            .json();
        assert_eq!(
            found["crates"][0]["description"], "Café crème für alle",
            "{name}"
        );
    }
}
