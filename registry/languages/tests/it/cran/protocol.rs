//! Binaries, bad input, and an upstream in CRAN's shape.

use platform_testkit::Request;
use registry_testkit::harness::archive::{gzip, tar_gz, zip};
use registry_testkit::harness::checks::{assert_ascending, put};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::{BASE, description, source};

fn upload(path: &str, content: &[u8]) -> Request {
    put(&format!("{BASE}/{path}"), content)
}

fn built(r_version: &str) -> String {
    description("demo", "1.0-2", &format!("Built: R {r_version}\n"))
}

fn windows(r_version: &str) -> Vec<u8> {
    zip(&[("demo/DESCRIPTION", built(r_version).as_bytes())])
}

#[tokio::test]
async fn sources_and_binaries_share_a_version() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let latin1 = b"Package: demo\r\nVersion: 1.0-2\rTitle: Un caf\xe9 tr\xe8s\r\n\tserr\xe9\r\n\
        MD5sum: 0\r\nPath: ..\r\nImports:\r\n  cli (>=\r\n  3.0), utils,\r\n\r\n";
    let sources = tar_gz(&[("demo/DESCRIPTION", latin1), ("demo/src/a.c", b"")]);
    let mac = tar_gz(&[("demo/DESCRIPTION", built("4.5.0").as_bytes())]);
    for (target, file, content) in [
        ("src", "src/contrib/demo_1.0-2.tar.gz", sources.clone()),
        (
            "bin?platform=windows&rversion=4.4",
            "bin/windows/contrib/4.4/demo_1.0-2.zip",
            windows("4.4.0"),
        ),
        (
            "bin?platform=windows&rversion=4.5",
            "bin/windows/contrib/4.5/demo_1.0-2.zip",
            windows("4.5.0"),
        ),
        (
            "bin?platform=macosx/arm64&rversion=4.5",
            "bin/macosx/arm64/contrib/4.5/demo_1.0-2.tgz",
            mac,
        ),
    ] {
        expect(201, h.send(upload(target, &content)).await);
        assert_eq!(h.get(&format!("{BASE}/{file}")).await.body, content);
    }
    let get = async |path: &str| expect(200, h.get(&format!("{BASE}/{path}")).await);
    assert_eq!(
        get("src/contrib/Archive/demo/demo_1.0-2.tar.gz").await.body,
        sources
    );
    let index = get("src/contrib/PACKAGES").await.text();
    let expected =
        "Package: demo\nVersion: 1.0-2\nImports: cli (>= 3.0), utils,\nNeedsCompilation: yes\n";
    assert_eq!(index.rsplit_once("MD5sum: ").unwrap().0, expected);
    assert!(
        get("bin/windows/contrib/4.4/PACKAGES")
            .await
            .text()
            .contains("Built: R 4.4.0")
    );
    assert_eq!(get("bin/windows/contrib/4.3/PACKAGES").await.text(), "");
    let (details, dependencies) = h.only_details().await;
    assert_eq!(details.description, "Un caf\u{e9} tr\u{e8}s serr\u{e9}");
    assert_eq!(dependencies, ["imports cli >= 3.0", "imports utils"]);
}

#[tokio::test]
async fn bad_input_is_refused() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let sources = source("demo", "1.0-2", "", "");
    expect(201, h.send(upload("src", &sources)).await);
    let elsewhere = tar_gz(&[("other/DESCRIPTION", built("").as_bytes())]);
    for (target, content, status, cause) in [
        ("src", windows(""), 400, "not a gzipped"),
        ("src", tar_gz(&[("DESCRIPTION", b"")]), 400, "exactly one"),
        ("src", tar_gz(&[("../a", b"")]), 400, "leaves its directory"),
        ("src", elsewhere, 400, "must be demo"),
        ("src", source("a_b", "1.0", "", ""), 400, "is invalid"),
        (
            "src",
            source("demo", "1.0b", "", ""),
            400,
            "needs a Version",
        ),
        (
            "src",
            source("demo", "2.0", "\nA: b", ""),
            400,
            "blank line",
        ),
        (
            "src",
            source("demo", "2.0", "see https://a.test", ""),
            400,
            "not a field",
        ),
        (
            "src",
            source("demo", "1.0.2.0", "", ""),
            409,
            "exists as 1.0-2",
        ),
        ("bin?platform=windows", windows(""), 400, "an rversion"),
        (
            "bin?platform=..&rversion=4.5",
            windows(""),
            400,
            "a platform",
        ),
        ("bin?platform=macosx&rversion=4.5", sources, 400, "no Built"),
    ] {
        h.assert_refused(upload(target, &content), status, cause)
            .await;
    }
    assert_ascending(
        h.server.format("cran").unwrap(),
        "1 x 0.9 1.0 1.0.0.9000 1.0-2 1.09 1.10 10.0",
    );
}

#[tokio::test]
async fn an_upstream_is_verified_and_its_archive_follows_the_rules() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    // The hash is that of no bytes.
    let md5 = "MD5sum: d41d8cd98f00b204e9800998ecf8427e";
    let index = format!(
        "Package: MASS\nVersion: 7.3-60\nPath: 4.9.0/Recommended\n\nPackage: MASS\nVersion: 7.3-60\n\
         Depends: R (>= 4.0),\n        stats\n{md5}\n\nPackage: changed\nVersion: 1.0\n{md5}\n\n\
         Package: out\nVersion: 1.0\nPath: ../..\n\nmalformed\n\nPackage: moved\nVersion: 1.0\nPath: Other\n"
    );
    upstream.put("/src/contrib/PACKAGES.gz", gzip(index.as_bytes()));
    upstream.put("/src/contrib/MASS_7.3-60.tar.gz", "");
    let (old, denied) = (
        "Archive/MASS/MASS_7.2-1.tar.gz",
        "Archive/denied/denied_1.0.tar.gz",
    );
    for file in [
        old,
        denied,
        "changed_1.0.tar.gz",
        "Other/moved_1.0.tar.gz",
        "Meta/archive.rds",
    ] {
        upstream.put(&format!("/src/contrib/{file}"), "content");
    }
    let rules = VirtualSettings {
        deny: vec!["denied".to_owned()],
        ..VirtualSettings::default()
    };
    h.virtual_registry("cran", &upstream.url, rules).await;
    let get = async |registry: &str, file: &str| {
        (h.get(&format!(
            "/api/registries/alice/{registry}/src/contrib/{file}"
        )))
        .await
    };
    let expected = format!(
        "Package: MASS\nVersion: 7.3-60\nDepends: R (>= 4.0), stats\n{md5}\n\n\
         Package: changed\nVersion: 1.0\n{md5}\n\nPackage: moved\nVersion: 1.0\n\n"
    );
    assert_eq!(get("all", "PACKAGES").await.text(), expected);
    for (file, statuses) in [
        ("MASS_7.3-60.tar.gz", [200, 200]),
        ("moved_1.0.tar.gz", [200, 200]),
        ("changed_1.0.tar.gz", [502, 502]),
        (old, [200, 200]),
        (denied, [403, 200]),
        ("Archive/MASS/denied_1.0.tar.gz", [404, 404]),
        ("Meta/archive.rds", [404, 200]),
    ] {
        assert_eq!(
            [
                get("all", file).await.status,
                get("remote", file).await.status
            ],
            statuses,
            "{file}"
        );
    }
}
