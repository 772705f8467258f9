//! The refusal of upstreams' Debian, Alpine and RPM packages.

use platform_testkit::{PASSWORD, Request};
use serde_json::json;

use crate::review_images::firewall::expect;
use crate::review_images::harness::{Test, layer};
use crate::review_images::upstream::{Upstream, gzip};

fn deb(fields: &str) -> Vec<u8> {
    let control = layer(&[("control", format!("Package: lib\n{fields}\n"))]);
    let mut file = b"!<arch>\n".to_vec();
    for (name, content) in [
        ("debian-binary", &b"2.0\n"[..]),
        ("control.tar", &control[..]),
        ("data.tar", &[][..]),
    ] {
        file.extend(format!("{name:48}{:<10}`\n", content.len()).bytes());
        file.extend(content);
    }
    file
}

/// Builds `lib` with the epoch 1, a version of one digit, and the release 1.
fn rpm(version: &str) -> Vec<u8> {
    let mut file = vec![0xed, 0xab, 0xee, 0xdb, 3];
    file.resize(96, 0);
    // The starts of the two headers, then the number, type, offset and count of each tag.
    let rows = [
        [0x8ead_e801, 0, 0, 0],
        [0x8ead_e801, 0, 4, 12],
        [1000, 6, 0, 1],
        [1001, 6, 4, 1],
        [1002, 6, 6, 1],
        [1003, 4, 8, 1],
    ];
    file.extend(rows.into_iter().flatten().flat_map(u32::to_be_bytes));
    file.extend(["lib", version, "1", ""].join("\0").bytes());
    file.extend(1_u32.to_be_bytes());
    file
}

/// A virtual registry needs a signed upstream, which is this forge. It can respond only if the
/// request that waits for it holds no permit.
async fn check_virtual(t: &Test) {
    let (forge, base) = (&t.h.forge, "/api/packages/alice/debian");
    for fields in ["Version: 0", "Version: 1\nSource: ssl"] {
        let content = deb(&format!("{fields}\nArchitecture: amd64"));
        let upload = Request::new("PUT", &format!("{base}/pool/stable/main/upload")).by("alice");
        assert_eq!(
            forge
                .send(upload.body("application/octet-stream", &content[..]))
                .await
                .status,
            201
        );
    }
    let key = forge
        .send(Request::get(&format!("{base}/repository.key")).by("alice"))
        .await
        .text();
    let url = format!("http://{}{base}", forge.address);
    let remote = json!({"name": "signed", "type": "debian", "kind": "remote", "url": url,
        "signing_key": key, "username": "alice", "password": PASSWORD});
    t.registry(remote).await;
    let all = json!({"name": "all", "type": "debian", "kind": "virtual", "owners": [], "remotes": ["signed"]});
    t.registry(all).await;
    for (severity, reason) in [("critical", ""), ("high", "CVE-1-1")] {
        let rules = json!({"severity": severity, "distribution": "debian 12"});
        t.firewall("signed", rules, 200).await;
        expect(t, "all/pool/stable/main/lib_1_amd64.deb", reason).await;
        let index = t
            .read("all/dists/stable/main/binary-amd64/Packages")
            .await
            .text();
        assert!(index.contains("Version: 0"));
        assert_eq!(index.contains("Version: 1"), reason.is_empty());
    }
}

async fn check_debian(t: &Test, upstream: &Upstream) {
    for (name, content, reason) in [
        (
            "old",
            deb("Version: 1:1\nSource: ssl"),
            "lib@1:1: it is affected by CVE-1-1",
        ),
        ("fixed", deb("Version: 1:2\nSource: ssl"), ""),
        ("rebuilt", deb("Version: 3:9\nSource: ssl (1:1)"), "CVE-1-1"),
        (
            "signed",
            deb("Version: 3:9\nSource: ssl-signed\nBuilt-Using: ssl (= 1:1)"),
            "CVE-1-1",
        ),
        ("damaged", vec![1], "unreadable"),
    ] {
        upstream.put(&format!("/pool/{name}.deb"), content);
        expect(t, &format!("debian/pool/{name}.deb"), reason).await;
    }
    assert_eq!(t.read("debian/pool/missing.deb").await.status, 404);
    let rules = json!({"severity": "high", "distribution": "debian 13", "exempt": ["lib@1:1"]});
    t.firewall("debian", rules, 200).await;
    expect(t, "debian/pool/fixed.deb", "no advisories for Debian:13").await;
    expect(t, "debian/pool/old.deb", "").await;
}

async fn check_alpine(t: &Test, upstream: &Upstream) {
    for (branch, version, reason) in [
        ("v3.20", "2-r9", "CVE-1-2"),
        ("v3.20", "2-r10", ""),
        ("v3.21", "2-r10", "not v3.21"),
    ] {
        let info = format!("pkgname = lib\npkgver = {version}\norigin = ssl\nlicense = MIT\n");
        let path = format!("/{branch}/main/x86_64/lib-{version}.apk");
        upstream.put(&path, gzip(&layer(&[(".PKGINFO", info)])));
        expect(t, &format!("alpine{path}"), reason).await;
    }
    let entry = format!("C:Q1{}=\nP:lib\nV:2-r9\nA:x86_64\n", "A".repeat(27));
    upstream.put(
        "/v3.20/main/x86_64/APKINDEX.tar.gz",
        gzip(&layer(&[("APKINDEX", entry)])),
    );
    expect(t, "alpine/v3.20/main/x86_64/APKINDEX.tar.gz", "").await;
    t.firewall("alpine", json!({"denied_licenses": ["MIT"]}), 200)
        .await;
    expect(
        t,
        "alpine/v3.20/main/x86_64/lib-2-r10.apk",
        "MIT is not allowed",
    )
    .await;
}

#[tokio::test]
async fn system_packages_are_matched_by_their_headers() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    t.advise(&[
        "CVE-1-1|Debian:12|ssl|HIGH|1:2",
        "CVE-1-2|Alpine:v3.20|ssl|HIGH|2-r10",
        "CVE-1-3|AlmaLinux:9|lib|HIGH|1:2-1",
    ])
    .await;
    for (kind, wrong, right) in [
        ("debian", "", "debian 12"),
        ("alpine", "debian 12", "alpine 3.20"),
        ("rpm", "rocky 9", "almalinux 9"),
    ] {
        t.remote(kind, &upstream.url).await;
        for (distribution, status) in [(wrong, 422), (right, 200)] {
            let rules = json!({"severity": "high", "distribution": distribution});
            t.firewall(kind, rules, status).await;
        }
    }
    t.firewall("debian", json!({"denied_licenses": ["MIT"]}), 422)
        .await;
    check_debian(&t, &upstream).await;
    check_virtual(&t).await;
    check_alpine(&t, &upstream).await;
    for (version, reason) in [("1", "lib@1:1-1: it is affected by CVE-1-3"), ("2", "")] {
        let path = format!("/lib-{version}-1.noarch.rpm");
        upstream.put(&path, rpm(version));
        expect(&t, &format!("rpm{path}"), reason).await;
    }
}

/// Returns an Alpine or RPM package that can be published.
fn licensed(kind: &str, version: &str, license: &str) -> Vec<u8> {
    if kind == "alpine" {
        let data = gzip(&layer(&[("file", "x".to_owned())]));
        let hash = registry_protocol::Upload::from_bytes(data.clone())
            .checksums()
            .sha256;
        let info = format!(
            "pkgname = lib\npkgver = {version}-r0\narch = x86_64\nsize = 1\nlicense = {license}\ndatahash = {hash}\n"
        );
        return [gzip(&layer(&[(".PKGINFO", info)])[..1024]), data].concat();
    }
    let (mut rows, mut texts) = (Vec::new(), String::new());
    for (tag, text) in [
        (1000, "lib"),
        (1001, version),
        (1002, "1"),
        (1014, license),
        (1022, "noarch"),
        (1044, "lib.src.rpm"),
    ] {
        rows.extend([tag, 6, texts.len() as u32, 1]);
        texts.extend([text, "\0"]);
    }
    let mut file = vec![0xed, 0xab, 0xee, 0xdb, 3];
    file.resize(96, 0);
    let heads = [0x8ead_e801, 0, 0, 0, 0x8ead_e801, 0, 6, texts.len() as u32];
    file.extend(heads.into_iter().chain(rows).flat_map(u32::to_be_bytes));
    [file, texts.into()].concat()
}

#[tokio::test]
async fn the_indexes_of_alpine_and_rpm_offer_the_newest_allowed_version() {
    let t = Test::start().await;
    let forge = &t.h.forge;
    for (kind, upload, key, entry) in [
        ("alpine", "v3.20/main", "key", "\nV:"),
        ("rpm", "upload", "repository.key", " ver=\""),
    ] {
        let (base, remote) = (
            format!("/api/packages/alice/{kind}"),
            format!("{kind}-remote"),
        );
        for (version, license) in [("1", "MIT"), ("2", "GPL-3.0-only")] {
            let request = Request::new("PUT", &format!("{base}/{upload}")).by("alice");
            let response = forge
                .send(request.body(
                    "application/octet-stream",
                    &licensed(kind, version, license)[..],
                ))
                .await;
            assert_eq!(response.status, 201, "{}", response.text());
        }
        let key = forge
            .send(Request::get(&format!("{base}/{key}")).by("alice"))
            .await
            .text();
        let url = format!("http://{}{base}", forge.address);
        t.registry(
            json!({"name": remote, "type": kind, "kind": "remote", "url": url, "signing_key": key,
            "username": "alice", "password": PASSWORD}),
        )
        .await;
        t.registry(json!({"name": kind, "type": kind, "kind": "virtual", "owners": [], "remotes": [remote]})).await;
        for (denied, has_newest) in [("Zlib", true), ("GPL-3.0-only", false)] {
            t.firewall(&remote, json!({"denied_licenses": [denied]}), 200)
                .await;
            let mut path = "v3.20/main/x86_64/APKINDEX.tar.gz".to_owned();
            if kind == "rpm" {
                let parts = t.read("rpm/repodata/repomd.xml").await.text();
                path = parts
                    .split('"')
                    .find(|it| it.ends_with("primary.xml.gz"))
                    .unwrap()
                    .to_owned();
            }
            let (compressed, mut index) =
                (t.read(&format!("{kind}/{path}")).await.body, Vec::new());
            std::io::copy(
                &mut flate2::read::MultiGzDecoder::new(&compressed[..]),
                &mut index,
            )
            .unwrap();
            let listed =
                [1, 2].map(|it| String::from_utf8_lossy(&index).contains(&format!("{entry}{it}")));
            assert_eq!(listed, [true, has_newest], "{kind}");
        }
    }
}
