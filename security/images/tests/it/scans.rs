//! Inventories, configuration checks and results.

use std::io::{Cursor, Write};

use platform_testkit::Browser;
use review_findings::{Scope, State};
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use serde_json::json;

use crate::review_images::harness::{LAYER, Test, debian, layer, rows};

fn jar(path: &str, content: &[u8]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    archive
        .start_file(path, zip::write::SimpleFileOptions::default())
        .unwrap();
    archive.write_all(content).unwrap();
    archive.finish().unwrap().into_inner()
}

/// Builds an rpm database with `openssl-libs` 1:3.0.7-24.el9.
fn rpm_database(schema: &str) -> Vec<u8> {
    let values = [
        "\0\0\0\x01",
        "openssl-libs\0",
        "3.0.7\0",
        "24.el9\0",
        "openssl-3.0.7-24.el9.src.rpm\0",
    ];
    let (mut index, mut data) = (vec![5, 0], String::new());
    for (tag, value) in [1003, 1000, 1001, 1002, 1044].into_iter().zip(values) {
        index.extend([tag, if tag == 1003 { 4 } else { 6 }, data.len() as u32, 1]);
        data.push_str(value);
    }
    index[1] = data.len() as u32;
    let header = Vec::from_iter(
        index
            .into_iter()
            .flat_map(u32::to_be_bytes)
            .chain(data.bytes()),
    );
    let database = rusqlite::Connection::open_in_memory().unwrap();
    database
        .execute_batch(&format!("CREATE TABLE t (blob BLOB); {schema}"))
        .unwrap();
    database
        .execute("INSERT INTO t VALUES (?1)", [header])
        .unwrap();
    database
        .execute_batch("ALTER TABLE t RENAME TO Packages")
        .ok();
    database.serialize(rusqlite::MAIN_DB).unwrap().to_vec()
}

/// Builds a layer with a Java archive within another, and a Go program.
fn programs() -> Vec<u8> {
    let modules = "dep\ta.org/x\tv1.0.0\th\ndep\ta.org/y\tv1.0.0\n=>\ta.org/z\tv2.0.0\th\n";
    let mut program = [
        &b"\x7fELF"[..],
        &[0; 70_012],
        b"\xff Go buildinf:\x08\x02",
        &[0; 16],
        b"\x08go1.22.1",
    ]
    .concat();
    program.extend([modules.len() as u8].into_iter().chain(modules.bytes()));
    let library = jar(
        "META-INF/maven/g/a/pom.properties",
        b"groupId=g\nartifactId=a\nversion=2.14\n",
    );
    layer(&[("g/app.jar", jar("lib/a.jar", &library)), ("h", program)])
}

#[tokio::test]
async fn layers_are_applied_in_order_and_all_kinds_of_packages_are_listed() {
    let t = Test::start().await;
    let module = |name| format!(r#"{{"name": "{name}", "version": "1.0.0"}}"#);
    let status = "Package: libc6\r\nStatus: install ok installed\r\nSource: glibc\r\nVersion: 2.36-9\r\n\r\n\
                  Package: old\nStatus: deinstall ok config-files\nVersion: 1\n";
    let base = layer(&[
        ("./usr/lib/os-release", "ID=debian\nVERSION_ID=12"),
        ("var/lib/dpkg/status", status),
        (
            "var/lib/dpkg/status.d/tzdata",
            "Package: tzdata\nVersion: 2024a-0\n",
        ),
        (
            "var/lib/dpkg/info/python3-six.list",
            "/usr/lib/python3/six.egg-info\n",
        ),
        (
            "usr/lib/python3/six.egg-info",
            "Name: six\nVersion: 1.16.0\n",
        ),
        ("a/node_modules/removed/package.json", &module("removed")),
        ("a/node_modules/removed-not/package.json", &module("kept")),
        ("a/node_modules/x/test/package.json", &module("fixture")),
        ("b/node_modules/hidden/package.json", &module("hidden")),
        ("c/node_modules/replaced/package.json", &module("replaced")),
    ]);
    let upper = layer(&[
        ("a/node_modules/.wh.removed", ""),
        ("b/node_modules/@s/new/package.json", &module("@s/new")),
        ("b/.wh..wh..opq", ""),
        ("c", "a file now"),
        (
            "d/Flask-2.0.dist-info/METADATA",
            "Metadata-Version: 2.1\nName: Flask\nVersion: 2.0\n",
        ),
        ("d/requirements.txt", "pytest==7.0\n"),
        (
            "e/specifications/rack-2.2.3.gemspec",
            "# stub: rack 2.2.3 ruby lib\n# stub: a\0b\n",
        ),
        (
            "f/composer.lock",
            r#"{"packages": [{"name": "a/b", "version": "1.2.3"}]}"#,
        ),
    ]);
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), Default::default());
    gzip.write_all(&base).unwrap();
    let skippable = b"\x50\x2a\x4d\x18\x01\0\0\0x";
    let frames = upper
        .chunks(2000)
        .map(|it| compress_to_vec(it, CompressionLevel::Fastest));
    t.push(
        "v1",
        &[
            gzip.finish().unwrap(),
            Vec::from_iter(frames).join(&skippable[..]),
            programs(),
        ],
    )
    .await;
    assert_eq!(
        rows(
            &t.get("v1/inventory").await,
            &["ecosystem", "source_name", "version"]
        )
        .join(", "),
        "deb glibc 2.36-9, deb tzdata 2024a-0, npm kept 1.0.0, npm @s/new 1.0.0, PyPI Flask 2.0, \
         RubyGems rack 2.2.3, Maven g:a 2.14, Go stdlib 1.22.1, Go a.org/x 1.0.0, Go a.org/z 2.0.0, \
         Packagist a/b 1.2.3"
    );
}

#[tokio::test]
async fn distributions_are_matched_and_every_gap_is_a_warning() {
    let t = Test::start().await;
    t.advise(&[
        "CVE-1-1|Alpine:v3.19|openssl|HIGH|3.1.4-r6",
        "CVE-1-2|Rocky Linux:9|openssl|HIGH|1:3.0.7-25.el9",
        "CVE-1-3|AlmaLinux:9|openssl-libs|HIGH|1:3.0.7-25.el9",
        "CVE-1-4|Ubuntu:22.04:LTS|openssl|HIGH|3.0.2-1",
    ])
    .await;
    let apk = (
        "lib/apk/db/installed",
        b"P:libssl3\nV:3.1.4-r5\no:openssl\n".to_vec(),
    );
    let deb = (
        "var/lib/dpkg/status",
        b"Package: openssl\nVersion: 3.0.2-0ubuntu1\n".to_vec(),
    );
    let rpm = |path, schema| (path, rpm_database(schema));
    let (old, new) = (
        "var/lib/rpm/rpmdb.sqlite",
        "usr/lib/sysimage/rpm/rpmdb.sqlite",
    );
    for (id, version, file, expected) in [
        ("alpine", "3.19.1", apk.clone(), "CVE-1-1"),
        ("rocky", "9.3", rpm(old, ""), "CVE-1-2"),
        ("almalinux", "9.3", rpm(new, ""), "CVE-1-3"),
        ("ubuntu", "22.04", deb.clone(), "CVE-1-4"),
        ("debian", "12", deb, "no advisories"),
        ("other", "1", apk, "distribution is unknown"),
        (
            "rocky",
            "8",
            ("var/lib/rpm/Packages", vec![1]),
            "Berkeley DB",
        ),
        ("rocky", "9", (old, vec![7; 5000]), "not an rpm database"),
        (
            "rocky",
            "9",
            rpm(old, "CREATE VIEW Packages AS SELECT * FROM t"),
            "not an rpm database",
        ),
        ("rocky", "9", ("a.jar", vec![1]), "/a.jar was not read"),
    ] {
        let release = format!("ID={id}\nVERSION_ID={version}\n").into_bytes();
        t.push("v1", &[layer(&[("etc/os-release", release), file])])
            .await;
        let (found, scans) = (
            rows(&t.get("v1/vulnerabilities").await, &["id"]),
            t.get("v1/scans").await,
        );
        let warnings = scans[0]["result"]["warnings"].to_string();
        let is_match = found == [expected] && warnings == "[]";
        assert!(
            is_match || warnings.contains(expected),
            "{id}: {found:?} {warnings}"
        );
    }
    let page = Browser::sign_in(&t.h.forge, "alice")
        .await
        .page("/alice/-/packages/container/app/v1")
        .await;
    assert!(page.contains("Incomplete") && !page.contains("No known vulnerabilities"));
}

#[tokio::test]
async fn a_damaged_layer_fails_the_scan() {
    let t = Test::start().await;
    let endless_name = layer(&[(&"a/".repeat(600_000), "")]);
    for (layer, cause) in [
        (debian("1")[..520].to_vec(), "EOF"),
        (endless_name, "header is too long"),
    ] {
        t.push("bad", &[layer]).await;
        let scan = rows(&t.get("bad/scans").await, &["status", "error"]).concat();
        assert!(scan.starts_with("failed") && scan.contains(cause), "{scan}");
        t.call("alice", "GET ~/bad/vulnerabilities", 409).await;
    }
}

#[tokio::test]
async fn the_configuration_is_checked_and_only_writers_see_secrets() {
    let t = Test::start().await;
    let token = ["gh", "p_", "Zk3Vb9Qw7Lm2Xc5Rt8", "Hn4Jd6Fs1Gy0Pa3Ue7"].concat();
    let history = |steps: &[&str]| Vec::from_iter(steps.iter().map(|it| json!({"created_by": it})));
    let variable = format!("GITHUB_TOKEN={token}");
    let steps = history(&[
        "ADD https://a.example/x / # buildkit",
        "RUN /bin/sh -c curl -s https://a.example | sudo -E bash -",
    ]);
    let config = json!({"config": {"User": "0:0", "ExposedPorts": {"22/tcp": {}}, "Env": [variable]}, "history": steps});
    t.push_with("unsafe", config, LAYER, &[]).await;
    t.push_with(
        "argument",
        json!({"history": history(&[&format!("RUN |1 {variable} make")])}),
        LAYER,
        &[],
    )
    .await;
    let key = format!("GPG_KEY={}", "A035C8C19219BA821ECE".repeat(2));
    let steps = history(&[
        "ADD --checksum=sha256:1 https://a.example/x /",
        "RUN curl https://a.example | sha256sum -c",
        "RUN curl a || sh b",
    ]);
    let config = json!({"config": {"User": "app", "Env": [key], "Healthcheck": {"Test": ["CMD", "true"]}}, "history": steps});
    t.push_with("safe", config, LAYER, &[]).await;
    t.send(
        "alice",
        "PATCH ~/-/settings",
        json!({"visibility": "public"}),
        200,
    )
    .await;
    let others = "pipe-to-shell ssh-port add-from-url root-user no-health-check";
    for (user, tag, expected) in [
        ("alice", "unsafe", &*format!("secret {others}")),
        ("carol", "unsafe", others),
        ("alice", "argument", "secret root-user no-health-check"),
        ("alice", "safe", ""),
    ] {
        let response = t.call(user, &format!("GET ~/{tag}/scans"), 200).await;
        let rules = rows(&response.json()[0]["result"]["problems"], &["rule"]);
        assert_eq!(rules.join(" ").replace("image/", ""), expected);
        let browser = Browser::sign_in(&t.h.forge, user).await;
        let page = browser
            .page(&format!("/alice/-/packages/container/app/{tag}/scan"))
            .await;
        assert_eq!(
            page.contains("Revoke the secret"),
            expected.contains("secret")
        );
        assert!(!page.contains(&token) && !response.text().contains(&token));
    }
    t.call("carol", "POST ~/safe/scans", 403).await;
    platform_testkit::openapi::check(&t.h.forge).await;
}

#[tokio::test]
async fn results_follow_advisories_reach_the_repository_and_go_with_the_package() {
    let t = Test::start().await;
    let open = async || {
        let mut stored = t.h.stored(Scope::DefaultBranch).await;
        stored.retain(|it| it.state == State::Open && it.advisory.is_some());
        Vec::from_iter(
            stored
                .iter()
                .map(|it| format!("{} {} {}", it.sources[0], it.category, it.path)),
        )
    };
    let old = t.push("old", &[debian("3.0.9-1")]).await;
    t.call("carol", "GET ~/old/scans", 404).await;
    t.call("alice", "POST ~/-/link/project", 201).await;
    t.advise(&["CVE-1-1|Debian:12|openssl|CRITICAL|3.0.11-1"])
        .await;
    let fields = [
        "id",
        "severity",
        "package",
        "installed_version",
        "fixed_version",
    ];
    assert_eq!(
        rows(&t.get("old/vulnerabilities").await, &fields),
        ["CVE-1-1 critical openssl 3.0.9-1 3.0.11-1"]
    );
    assert_eq!(open().await, ["image:alice/app container alice/app"]);

    let browser = Browser::sign_in(&t.h.forge, "alice").await;
    let path = "/alice/-/packages/container/app/old/scan";
    let page = browser.page(path.trim_end_matches("/scan")).await;
    assert!(page.contains("1 critical"));
    let page = browser.follow(&browser.submit(path, path, &[]).await).await;
    assert!(
        page.contains("3.0.11-1") && page.contains("&lt;b&gt;Bad") && page.contains("was queued")
    );

    let new = t.push("new", &[debian("3.0.11-1")]).await;
    assert!(open().await.is_empty());
    let attestation = t
        .push_with(
            "att",
            json!({}),
            "application/vnd.in-toto+json",
            &[b"{}".to_vec()],
        )
        .await;
    t.call("alice", "POST ~/att/scans", 422).await;
    t.push_index("all", &[&old, &new, &attestation]).await;
    t.call("alice", "POST ~/all/scans", 202).await;
    assert_eq!(
        rows(&t.get("all/scans").await, &["status"]),
        ["completed"; 2]
    );
    t.call("alice", "GET ~/all/inventory", 422).await;
    assert_eq!(open().await.len(), 1);

    t.call("alice", "DELETE ~", 204).await;
    assert!(open().await.is_empty());
    let deleted = t
        .call("alice", "GET /packages/alice/-/deleted", 200)
        .await
        .json();
    t.call(
        "alice",
        &format!("DELETE /packages/alice/-/deleted/{}", deleted[0]["id"]),
        204,
    )
    .await;

    for table in ["image_scans", "image_documents", "image_links"] {
        assert_eq!(t.count(table).await, 0, "{table}");
    }
}
