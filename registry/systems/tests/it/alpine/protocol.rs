//! Packages, versions, places and the signed index.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::Request;
use registry_testkit::harness::archive::{gunzip, tar_gz};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};
use sha1::{Digest, Sha1};

use super::{BASE, INDEX, entries, get, package, put, stream, streams};

/// Versions from lowest to highest.
pub(super) const VERSIONS: &str = "0.9 1 1.0_alpha 1.0_alpha2 1.0_alpha10 1.0_beta_p1 1.0_pre \
    1.0_rc1 1.0 1.0-r0 1.0-r2 1.0-r10 1.0~1f 1.0~a-r1 1.0_cvs 1.0_git20250101 1.0_p1_rc1 1.0_p1 1.0a \
    1.0b 1.0.0 1.01 1.010 1.02 1.1 1.9 1.10 2 10";

#[test]
fn versions_are_in_apks_order() {
    let format = crate::registry_systems::ALL
        .iter()
        .find(|it| it.name() == "alpine")
        .unwrap();
    let versions = Vec::from_iter(["1.é", "v9"].into_iter().chain(VERSIONS.split_whitespace()));
    for (at, a) in versions.iter().enumerate() {
        for (other, b) in versions.iter().enumerate() {
            assert_eq!(format.compare_versions(a, b), at.cmp(&other), "{a} {b}");
        }
    }
    assert!(format.compare_versions("6.8p10", "6.8p2").is_gt());
    assert!(format.is_prerelease("1.0_rc1-r0") && !format.is_prerelease("1.0_p1-r0"));
}

#[tokio::test]
async fn bad_packages_are_refused() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let with = |rest: &str| package("a", "1-r0", rest);
    let (good, info) = (with(""), b"pkgname = a\npkgver = 1\narch = x86\n");
    for (body, status, cause) in [
        (b"ADBd and more".to_vec(), 400, "not in apk's v2 format"),
        (good[..40].to_vec(), 400, "not in apk's v2 format"),
        (good[..good.len() - 1].to_vec(), 400, "checksum"),
        (
            [good.clone(), stream(&[("b", b"")])].concat(),
            400,
            "checksum",
        ),
        (
            [stream(&[(".SIGN.RSA.a", b"")]).repeat(9), good.clone()].concat(),
            400,
            "8 signatures",
        ),
        (stream(&[("a", b"")]), 400, "one file .PKGINFO"),
        (
            stream(&[(".PKGINFO", info), (".PKGINFO", b"")]),
            400,
            "one file .PKGINFO",
        ),
        (tar_gz(&[(".PKGINFO", info)]), 400, "stream of their own"),
        (stream(&[(".PKGINFO", info)]), 400, "no datahash"),
        (with("pkgname = ../a"), 400, "invalid package name"),
        (with("pkgver = 1.0-beta"), 400, "invalid version"),
        (with("pkgver = 1.0\r"), 400, "invalid version"),
        (with("arch = x/y"), 400, "invalid architecture"),
        (with("depend = b>=1.0-beta"), 400, "invalid dependency"),
        (with("depend = b >= 1.0"), 400, "invalid dependency"),
        (with("depend = b@testing"), 400, "invalid dependency"),
        (with("size = -1"), 400, "invalid size"),
        (with("pkgdesc = \0"), 400, "NUL"),
        (with(&"depend = b\n".repeat(40_000)), 400, "65536 bytes"),
        (stream(&[(".PKGINFO", &vec![0; 8 << 20])]), 413, "metadata"),
    ] {
        h.assert_refused(put(BASE, "edge/main", body), status, cause)
            .await;
    }
    h.assert_refused(put(BASE, "a%20b/main", good), 400, "invalid branch")
        .await;
}

#[tokio::test]
async fn the_index_describes_a_package_and_is_signed_under_the_name_of_the_key() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let rest = "pkgdesc = Café = good\nurl = \ndepend = b>=1.2\ndepend = !c so:libc.so.1\n\
        provides = cmd:a=1\nbuilddate = 1700000000\npackager = bob";
    let [control, data] = streams("a++", "1.0-r1", rest);
    let checksum = STANDARD.encode(Sha1::digest(&control));
    let body = [stream(&[(".SIGN.RSA.bob.rsa.pub", b"any")]), control, data].concat();
    let expected = format!(
        "C:Q1{checksum}\nP:a++\nV:1.0-r1\nA:x86_64\nS:{}\nI:5\nT:Café = good\nt:1700000000\n\
         D:b>=1.2 !c so:libc.so.1\np:cmd:a=1",
        body.len()
    );
    expect(
        201,
        h.send(put("/api/packages/alice/apk", "v3.22/main", body))
            .await,
    );
    let index = get(&h, BASE, INDEX).await;
    assert_eq!(entries(&index), [expected]);
    assert_eq!(
        h.count("registry_dependencies WHERE name IN ('b', 'c')")
            .await,
        2
    );

    let Some(shell) = Shell::with(&["openssl", "tar"]) else {
        return;
    };
    let key = expect(200, h.get(&format!("{BASE}/key")).await);
    let name = key
        .header("content-disposition")
        .unwrap()
        .split('"')
        .nth(1)
        .unwrap();
    let mut signed = flate2::bufread::GzDecoder::new(&index[..]);
    std::io::copy(&mut signed, &mut std::io::sink()).unwrap();
    shell.write("signed", signed.into_inner());
    shell.write("index", &index);
    shell.write("key", &key.body);
    assert_eq!(gunzip(&index)[156], b'0', "apk needs this type of entry");
    let verify = format!("openssl dgst -sha256 -verify key -signature .SIGN.RSA256.{name} signed");
    shell.run(&format!("tar xzf index\n{verify}")).await;
}

#[tokio::test]
async fn each_branch_has_its_own_build_and_every_architecture_lists_noarch() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let build = |rest: &str| package("a-1", "2-r0", rest);
    let (old, new, all) = (
        build("commit = 1"),
        build("commit = 2"),
        build("arch = noarch"),
    );
    for (place, body) in [
        ("v1/main", &old),
        ("v1/testing", &old),
        ("v1/other", &new),
        ("v2/main", &new),
        ("v2/main", &all),
    ] {
        expect(201, h.send(put(BASE, place, body.clone())).await);
    }
    h.assert_refused(put(BASE, "v1/testing", new.clone()), 409, "other content")
        .await;
    for (section, body) in [
        ("v1/testing/x86_64", &old),
        ("v1/other/x86_64", &new),
        ("v2/main/x86_64", &new),
        ("v2/main/armv7", &all),
        ("v2/main/noarch", &all),
    ] {
        assert_eq!(
            get(&h, BASE, &format!("{section}/a-1-2-r0.apk")).await,
            *body
        );
        let listed = entries(&get(&h, BASE, &format!("{section}/APKINDEX.tar.gz")).await);
        let architecture = format!("\nA:{}\n", section.rsplit('/').next().unwrap());
        assert!(
            listed.len() == 1 && listed[0].contains(&architecture),
            "{listed:?}"
        );
    }
    assert!(entries(&get(&h, BASE, "v1/main/armv7/APKINDEX.tar.gz").await).is_empty());

    let path = |section: &str| format!("{BASE}/{section}/a-1-2-r0.apk");
    for (section, status) in [
        ("v2/main/armv7", 404),
        ("v2/main/noarch", 204),
        ("v1/main/x86_64", 204),
    ] {
        expect(status, h.send(Request::new("DELETE", &path(section))).await);
    }
    for (section, status) in [
        ("v2/main/armv7", 404),
        ("v1/main/x86_64", 404),
        ("v1/testing/x86_64", 200),
    ] {
        expect(status, h.get(&path(section)).await);
    }
}
