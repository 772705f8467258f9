//! The refusal of upstreams' packages and images.

use std::io::Write;

use platform_testkit::Browser;
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::review_images::harness::{Test, debian, layer, rows};
use crate::review_images::upstream::{Upstream, gzip};

/// Asserts that a path is refused with a reason, or served if that is empty.
pub(crate) async fn expect(t: &Test, path: &str, reason: &str) {
    let response = t.read(path).await;
    let text = String::from_utf8_lossy(&response.body);
    let status = if reason.is_empty() { 200 } else { 403 };
    assert!(
        response.status == status && text.contains(reason),
        "{path}, {reason}: {text}"
    );
}

async fn expect_bad_rules_to_fail(t: &Test) {
    for (remote, policy, cause) in [
        ("npm", json!({"denied_licenses": ["GPL"]}), "not an SPDX id"),
        ("npm", json!({"exempt": ["pad@^1"]}), "NAME@VERSION"),
        ("npm", json!({"signing_keys": ["x"]}), "only container"),
        ("all", json!({"severity": "low"}), "its remotes"),
        ("helm", json!({"severity": "low"}), "cannot check helm"),
    ] {
        assert!(t.firewall(remote, policy, 422).await.text().contains(cause));
    }
}

#[tokio::test]
async fn cached_packages_are_refused_by_severity_unless_an_exception_applies() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    upstream.npm("pad", &["MIT", "MIT"]);
    t.remote("npm", &upstream.url).await;
    t.remote("helm", &upstream.url).await;
    t.registry(json!({"name": "all", "type": "npm", "kind": "virtual", "remotes": ["npm"]}))
        .await;
    let file = "all/pad/-/pad-1.0.0.tgz";
    t.firewall(
        "npm",
        json!({"severity": "high", "allow_unchecked": true}),
        200,
    )
    .await;
    expect(&t, file, "").await;
    t.firewall("npm", json!({"severity": "high"}), 200).await;
    expect(&t, file, "no advisories for npm").await;
    t.advise(&["CVE-1-1|npm|pad|HIGH|2.0.0", "MAL-1|npm|pad|LOW"])
        .await;
    expect(&t, "npm/pad/-/pad-2.0.0.tgz", "").await;
    for (policy, reason) in [
        (
            json!({"severity": "high"}),
            "pad@1.0.0: it is affected by CVE-1-1 (high, fixed in 2.0.0)",
        ),
        (json!({"severity": "critical"}), ""),
        (json!({"severity": "high", "accepted": ["cve-1-1"]}), ""),
        (json!({"severity": "low", "only_fixed": true}), "MAL-1"),
        (json!({"severity": "high", "exempt": ["pad@1.*"]}), ""),
        (
            json!({"severity": "high", "exempt": ["pa", "pad@1"]}),
            "CVE-1-1",
        ),
        (json!({"severity": "high", "report_only": true}), ""),
    ] {
        t.firewall("npm", policy, 200).await;
        expect(&t, file, reason).await;
    }
    let line = "GET /registry/registries/alice/npm/firewall/violations";
    let listed = t.call("alice", line, 200).await.json();
    assert_eq!(rows(&listed, &["name", "version"]), ["pad 1.0.0"]);
    assert_eq!(listed[0]["is_refused"], false);
    t.call("carol", line, 404).await;
    expect_bad_rules_to_fail(&t).await;
    let (browser, page) = (
        Browser::sign_in(&t.h.forge, "alice").await,
        "/alice/-/registries/npm/firewall",
    );
    let refused = browser
        .submit(page, page, &[("denied_licenses", "MIT\r\n<x>")])
        .await;
    assert!(refused.status == 422 && refused.text().contains("pad@1.0.0"));
    assert_eq!(
        t.count("audit_events WHERE action = 'registry.set_firewall'")
            .await,
        9
    );
    for name in ["all", "npm"] {
        t.call(
            "alice",
            &format!("DELETE /registry/registries/alice/{name}"),
            204,
        )
        .await;
    }
    assert_eq!(
        t.count("firewall_policies").await + t.count("firewall_violations").await,
        0
    );
}

fn zip(path: &str, text: &str) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    archive
        .start_file(path, zip::write::SimpleFileOptions::default())
        .unwrap();
    archive.write_all(text.as_bytes()).unwrap();
    archive.finish().unwrap().into_inner()
}

/// Offers a package under the GPL for each type whose index has no licences.
fn offer_archives(upstream: &Upstream) {
    let parent =
        "<parent><groupId>g</groupId><artifactId>p</artifactId><version>1</version></parent>";
    let license = "<licenses><license><name>GNU General Public License, Version 3</name></license></licenses>";
    upstream.put("/g/a/1/a-1.pom", format!("<project>{parent}</project>"));
    upstream.put("/g/p/1/p-1.pom", format!("<project>{license}</project>"));
    upstream.put("/g/a/1/a-1-all.jar", "jar");
    let text = "GNU GENERAL PUBLIC LICENSE\r\n Version 3, 29 June 2007";
    upstream.put(
        "/example.org/m/@v/v1.0.0.zip",
        zip("example.org/m@v1.0.0/COPYING", text),
    );
    upstream.put("/example.org/m/@v/v1.0.0.mod", "module example.org/m");
    let text =
        "Name: w\nClassifier: License :: OSI Approved :: GNU General Public License v3 (GPLv3)\n";
    upstream.put(
        "/w/",
        "<a href='/w-1-py3-none-any.whl'>w-1-py3-none-any.whl</a>",
    );
    upstream.put("/w-1-py3-none-any.whl", zip("w-1.dist-info/METADATA", text));
    let archive = gzip(&layer(&[(
        "c-1.0.0/Cargo.toml",
        "[package]\nlicense = 'GPL-3.0+'",
    )]));
    let hash = hex::encode(Sha256::digest(&archive));
    upstream.json("/config.json", &json!({"dl": "~/dl"}));
    upstream.json("/1/c", &json!({"name": "c", "vers": "1.0.0", "deps": [], "features": {}, "cksum": hash, "yanked": false}));
    upstream.put("/dl/c/1.0.0/download", archive);
    let gem = layer(&[("metadata.gz", gzip(b"name: r\nlicenses: [GPL-3.0]\n"))]);
    upstream.put(
        "/info/r",
        format!("---\n1.0 |checksum:{}\n", hex::encode(Sha256::digest(&gem))),
    );
    upstream.put("/gems/r-1.0.gem", gem);
}

#[tokio::test]
async fn licences_are_read_from_indexes_archives_and_parent_poms() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    offer_archives(&upstream);
    let denying = json!({"denied_licenses": ["GPL-3.0"]});
    for (kind, file) in [
        ("maven", "g/a/1/a-1-all.jar"),
        ("go", "example.org/m/@v/v1.0.0.zip"),
        ("pypi", "files/w/1/w-1-py3-none-any.whl"),
        ("cargo", "api/v1/crates/c/1.0.0/download"),
        ("rubygems", "gems/r-1.0.gem"),
    ] {
        t.remote(kind, &upstream.url).await;
        t.firewall(kind, denying.clone(), 200).await;
        expect(&t, &format!("{kind}/{file}"), "its licence GPL-3.0").await;
    }
    expect(&t, "maven/g/a/1/a-1.pom", "").await;
    expect(&t, "go/example.org/m/@v/v1.0.0.mod", "").await;
    assert_eq!(t.read("maven/g/b/1/b-1.jar").await.status, 404);
    let cases = [
        ("SEE LICENSE IN x", "not recognised"),
        ("(MIT OR GPL-3.0-only)", ""),
        ("MIT AND GPL-3.0-or-later", "not allowed"),
        ("MIT/Apache-2.0", ""),
        ("The Apache Software License, Version 2.0", ""),
        ("https://opensource.org/licenses/MIT", ""),
        ("Apache 2.0 with Commons Clause", "not recognised"),
        ("GPL", "not allowed"),
        ("UNLICENSED", "not recognised"),
    ];
    upstream.npm("pad", &cases.map(|it| it.0));
    t.remote("npm", &upstream.url).await;
    t.firewall("npm", denying, 200).await;
    for ((_, reason), major) in cases.into_iter().zip(1..) {
        expect(&t, &format!("npm/pad/-/pad-{major}.0.0.tgz"), reason).await;
    }
    t.firewall(
        "npm",
        json!({"allowed_licenses": ["MIT"], "allow_unknown_license": true}),
        200,
    )
    .await;
    expect(&t, "npm/pad/-/pad-1.0.0.tgz", "").await;
    expect(&t, "npm/pad/-/pad-5.0.0.tgz", "Apache-2.0 is not allowed").await;
}

#[tokio::test]
async fn proxied_images_are_scanned_before_their_first_pull() {
    let t = Test::start().await;
    t.push("old", &[debian("1")]).await;
    t.push("new", &[debian("2")]).await;
    t.push("damaged", &[vec![1; 600]]).await;
    t.push(
        "alpine",
        &[layer(&[(
            "lib/apk/db/installed",
            "P:db\nV:1\nL:AGPL-3.0-only\n",
        )])],
    )
    .await;
    t.mirror().await;
    t.firewall("container", json!({"severity": "high"}), 200)
        .await;
    assert!(
        t.refusal("container/app:new")
            .await
            .contains("no advisories")
    );
    t.advise(&["CVE-1-1|Debian:12|openssl|HIGH|2"]).await;
    for (policy, tag, reason) in [
        (json!({"severity": "high"}), "new", ""),
        (
            json!({"severity": "high"}),
            "old",
            "CVE-1-1 (high) in openssl",
        ),
        (json!({"severity": "high"}), "damaged", "cannot be read"),
        (
            json!({"severity": "high", "allow_unchecked": true}),
            "damaged",
            "",
        ),
        (json!({"severity": "high", "exempt": ["app"]}), "old", ""),
        (
            json!({"denied_licenses": ["AGPL-3.0-only"]}),
            "alpine",
            "db (AGPL-3.0-only)",
        ),
        (
            json!({"denied_licenses": ["AGPL-3.0-only"]}),
            "new",
            "unknown for libssl3",
        ),
    ] {
        t.firewall("container", policy, 200).await;
        let refusal = t.refusal(&format!("container/app:{tag}")).await;
        assert!(
            refusal.contains(reason) && refusal.is_empty() == reason.is_empty(),
            "{tag}: {refusal}"
        );
    }
}

#[tokio::test]
async fn a_layer_is_served_only_with_a_manifest_that_passes() {
    let t = Test::start().await;
    let (shared, old, new) = (layer(&[("a", "text")]), debian("1"), debian("2"));
    t.push("old", &[shared.clone(), old.clone()]).await;
    t.push("new", &[shared.clone(), new.clone()]).await;
    t.mirror().await;
    t.advise(&["CVE-1-1|Debian:12|openssl|HIGH|2"]).await;
    let statuses = async || {
        let mut statuses = Vec::new();
        for layer in [&shared, &old, &new] {
            let digest = hex::encode(Sha256::digest(layer));
            let path = format!("/v2/alice/container/app/blobs/sha256:{digest}");
            let request = platform_testkit::Request::get(&path).by("alice");
            statuses.push(t.h.forge.send(request).await.status);
        }
        statuses
    };
    t.firewall("container", json!({"severity": "high"}), 200)
        .await;
    assert_eq!(statuses().await, [403, 403, 403]);
    assert!(t.refusal("container/app:old").await.contains("CVE-1-1"));
    assert_eq!(statuses().await, [403, 403, 403]);
    assert_eq!(t.refusal("container/app:new").await, "");
    assert_eq!(statuses().await, [200, 403, 200]);
    for policy in [
        json!({"severity": "high", "report_only": true}),
        json!({"severity": "high", "exempt": ["app"]}),
    ] {
        t.firewall("container", policy, 200).await;
        assert_eq!(statuses().await, [200, 200, 200]);
    }
}

#[tokio::test]
async fn the_firewall_of_one_remote_does_not_hold_back_the_layers_of_a_later_one() {
    let (t, empty, content) = (Test::start().await, Upstream::start().await, debian("2"));
    t.push("new", std::slice::from_ref(&content)).await;
    t.mirror().await;
    t.registry(json!({"name": "first", "type": "container", "kind": "remote", "url": empty.url}))
        .await;
    t.firewall("first", json!({"severity": "high"}), 200).await;
    t.registry(
        json!({"name": "all", "type": "container", "kind": "virtual", "owners": [],
        "remotes": ["first", "container"], "merge": ["app"]}),
    )
    .await;
    assert_eq!(t.refusal("all/app:new").await, "");
    let digest = hex::encode(Sha256::digest(&content));
    let request =
        platform_testkit::Request::get(&format!("/v2/alice/all/app/blobs/sha256:{digest}"));
    assert_eq!(t.h.forge.send(request.by("alice")).await.body, content);
}

async fn upstream_with_several_versions() -> Upstream {
    let (upstream, hash) = (Upstream::start().await, "0".repeat(64));
    let each = |line: &str| {
        ["1.0.0", "1.1.0"]
            .map(|it| line.replace('%', it).replace('^', &hash))
            .join("\n")
    };
    upstream.npm("pad", &["GPL-3.0-only", "MIT", "MIT"]);
    upstream.put("/w/", each("<a href='/w-%.tar.gz'>"));
    upstream.put(
        "/g/a/maven-metadata.xml",
        format!(
            "<metadata><versioning><versions>{}</versions></versioning></metadata>",
            each("<version>%</version>")
        ),
    );
    upstream.put("/example.org/m/@v/list", each("v%"));
    upstream.put("/info/r", format!("---\n{}\n", each("% |checksum:^")));
    upstream.json("/config.json", &json!({"dl": "~/dl"}));
    upstream.put(
        "/1/c",
        each(r#"{"name":"c","vers":"%","deps":[],"features":{},"cksum":"^","yanked":false}"#),
    );
    upstream
}

#[tokio::test]
async fn each_index_steers_ranges_away_from_a_refused_version() {
    let (t, upstream) = (Test::start().await, upstream_with_several_versions().await);
    for (kind, affected, index, sign, before) in [
        (
            "npm",
            "npm|pad|HIGH|2.0.0",
            "pad",
            "the firewall refuses pad@1.0.0",
            false,
        ),
        (
            "pypi",
            "PyPI|w|HIGH|1.1.0",
            "simple/w/",
            "data-yanked=\"the firewall refuses w@1.0.0",
            false,
        ),
        (
            "maven",
            "Maven|g:a|HIGH|1.1.0",
            "g/a/maven-metadata.xml",
            "<version>1.0.0",
            true,
        ),
        (
            "go",
            "Go|example.org/m|HIGH|1.1.0",
            "example.org/m/@v/list",
            "v1.0.0",
            true,
        ),
        ("rubygems", "RubyGems|r|HIGH|1.1.0", "info/r", "1.0.0", true),
        (
            "cargo",
            "crates.io|c|HIGH|1.1.0",
            "1/c",
            "\"yanked\":true",
            false,
        ),
    ] {
        let shows = async || {
            t.read(&format!("{kind}/{index}"))
                .await
                .text()
                .contains(sign)
        };
        t.remote(kind, &upstream.url).await;
        t.firewall(kind, json!({"severity": "high"}), 200).await;
        assert_eq!(shows().await, before, "{kind}, unchecked");
        t.advise(&[&format!("X-{kind}|{affected}")]).await;
        assert_ne!(shows().await, before, "{kind}, refused");
        t.firewall(kind, json!({"severity": "high", "report_only": true}), 200)
            .await;
        assert_eq!(shows().await, before, "{kind}, reported");
    }
}

#[tokio::test]
async fn the_latest_version_is_the_newest_with_an_allowed_license() {
    let (t, upstream) = (Test::start().await, upstream_with_several_versions().await);
    for (version, license) in [("1.0.0", "GPL-3.0-only"), ("1.1.0", "MIT")] {
        upstream.put(
            &format!("/g/a/{version}/a-{version}.pom"),
            format!(
                "<project><licenses><license><name>{license}</name></license></licenses></project>"
            ),
        );
    }
    for (kind, index, latest) in [
        ("npm", "pad", "\"latest\":\"1.0.0"),
        ("maven", "g/a/maven-metadata.xml", "<release>1.0.0"),
    ] {
        t.remote(kind, &upstream.url).await;
        t.firewall(kind, json!({"denied_licenses": ["MIT"]}), 200)
            .await;
        assert!(
            t.read(&format!("{kind}/{index}"))
                .await
                .text()
                .contains(latest),
            "{kind}"
        );
    }
}
