//! Databases, signatures, bad input, and an upstream in the shape of an Arch Linux mirror.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_openpgp::{Signature, SigningKey};
use platform_testkit::Request;
use registry_testkit::harness::archive::{tar, tar_gz};
use registry_testkit::harness::checks::{assert_ascending, put};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{Settings, VirtualSettings};
use sha2::{Digest, Sha256};

use super::{BASE, ORDER, entries, info, package};

/// Returns a file of a registry after verifying its signature with the registry's key.
async fn get_signed(h: &Harness, base: &str, path: &str) -> Vec<u8> {
    let get = async |path: &str| expect(200, h.get(&format!("{base}/{path}")).await);
    let key = platform_openpgp::import(&get("repository.key").await.text()).unwrap();
    let (content, digits) = (
        get(path).await.body,
        STANDARD.encode(get(&format!("{path}.sig")).await.body),
    );
    let armored = format!("-----BEGIN PGP SIGNATURE-----\n\n{digits}\n-----END PGP SIGNATURE-----");
    let signature = Signature::parse(armored.as_bytes()).unwrap();
    signature
        .verify(&key, &content, h.forge.forge.db.now().seconds())
        .unwrap();
    content
}

#[tokio::test]
async fn databases_merge_architectures_and_always_match_their_signatures() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let publish = async |repository: &str, version, architecture| {
        let content = package(&info("c++", version, architecture), "");
        expect(
            201,
            h.send(put(&format!("{BASE}{repository}"), content)).await,
        );
    };
    let listed =
        async |path| Vec::from_iter(entries(&get_signed(&h, BASE, path).await).into_keys());
    publish("/a/b", "2.0-1", "any").await;
    publish("", "2.0-1", "any").await;
    let pacman =
        Request::get(&format!("{BASE}/a/b/x86_64/x.db")).header("User-Agent", "pacman/6.0.2");
    let redirect = expect(302, h.send(pacman).await);
    let lasting = format!("a/b/x86_64/{}", redirect.header("location").unwrap());
    publish("/a/b", "1:1.0-1", "x86_64").await;
    assert_eq!(listed(&lasting).await, ["c++-2.0-1/desc"]);
    assert_eq!(listed("a/b/x86_64/x.db.tar.gz").await, ["c++-1:1.0-1/desc"]);
    assert_eq!(
        listed("a/b/i686/x.files").await,
        ["c++-2.0-1/desc", "c++-2.0-1/files"]
    );
    assert!(listed("a/x86_64/x.db").await.is_empty());
    get_signed(&h, BASE, "a/b/x86_64/c++-1:1.0-1-x86_64.pkg.tar.gz").await;
    let other = h.forge.add_frontend("second").await;
    for path in ["x.db.sig", "x.files.sig"].map(|it| format!("{BASE}/a/b/x86_64/{it}")) {
        let theirs = Request::get(&path).token(&h.token).send(other.http).await;
        assert_eq!(expect(200, theirs).body, h.get(&path).await.body);
    }
    for status in [204, 404] {
        expect(
            status,
            h.send(Request::new("DELETE", &format!("{BASE}/a/b/c++/2.0-1/any")))
                .await,
        );
    }
    assert!(listed("a/b/i686/x.db").await.is_empty());
    assert_eq!(listed("i686/x.db").await, ["c++-2.0-1/desc"]);
    assert_ascending(h.server.format("pacman").unwrap(), ORDER);
}

#[tokio::test]
async fn a_package_of_another_owner_is_signed_with_the_key_of_the_virtual_registry() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let carol = h.forge.user("carol").await;
    let request = put(
        "/api/packages/carol/arch/core",
        package(&info("demo", "1-1", "any"), ""),
    );
    expect(201, h.forge.send(request.by("carol")).await);
    let reveal = Request::new("PATCH", "/api/v1/packages/carol/arch/demo/-/settings");
    let reveal = reveal.json(&serde_json::json!({"visibility": "public"}));
    expect(200, h.forge.send(reveal.by("carol")).await);
    let settings = VirtualSettings {
        owners: vec![carol.id],
        ..VirtualSettings::default()
    };
    h.create_registry("all", "arch", Settings::Virtual(settings))
        .await;
    let all = "/api/registries/alice/all";
    let database = entries(&get_signed(&h, all, "core/x86_64/core.db").await);
    assert!(!database["demo-1-1/desc"].contains("PGPSIG"));
    get_signed(&h, all, "core/x86_64/demo-1-1-any.pkg.tar.gz").await;
}

#[tokio::test]
async fn a_package_is_described_and_bad_input_is_refused() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let upload = |content: &[u8]| put(&format!("{BASE}/core"), content);
    let rest = "pkgdesc = a\npkgdesc = %URL%\nurl = \ndepend = b>=1:2\noptdepend = c: for  more\n";
    let text = info("demo", "1.0-1", "any") + rest;
    let good = tar_gz(&[
        (".PKGINFO", text.as_bytes()),
        ("usr/b -> /etc/b", b""),
        ("usr/a", b""),
    ]);
    expect(201, h.send(upload(&good)).await);
    assert_eq!(
        h.only_details().await.1,
        ["depends b >=1:2", "optdepends c"]
    );
    let database = entries(&get_signed(&h, BASE, "core/any/core.files").await);
    assert_eq!(database["demo-1.0-1/files"], "%FILES%\nusr/a\nusr/b\n");
    assert!(database["demo-1.0-1/desc"].contains("\n%DESC%\n%URL%\n\n%CSIZE%\n"));

    let with = |name, version, architecture| package(&info(name, version, architecture), "");
    for (content, status, cause) in [
        (tar(&[(".PKGINFO", b"")]), 400, "not a .pkg.tar"),
        (good[..good.len() / 2].to_vec(), 400, "archive"),
        (tar_gz(&[("a", b"")]), 400, "no .PKGINFO"),
        (
            tar_gz(&[(".PKGINFO", b""), (".PKGINFO", b"")]),
            400,
            "two .PKGINFO",
        ),
        (tar_gz(&[("../a", b"")]), 400, "leaves its directory"),
        (tar_gz(&[("a\n\n%URL%", b"")]), 400, "control character"),
        (package("pkgname", ""), 400, "KEY = VALUE"),
        (package(&text.replace('\n', "\r\n"), ""), 400, "CRLF"),
        (package(&"#".repeat(200_000), ""), 413, ".PKGINFO is larger"),
        (with("a/b", "1-1", "any"), 400, "the name"),
        (with("demo", "2.0", "any"), 400, "the version"),
        (with("demo", "2.0-1", ""), 400, "the architecture"),
        (with("demo", "1.00-1", "any"), 409, "exists as 1.0-1"),
    ] {
        h.assert_refused(upload(&content), status, cause).await;
    }
    h.assert_refused(put(&format!("{BASE}/a%20b"), good), 400, "the repository")
        .await;
}

/// Returns an upstream's entry for a file whose content is `pkg`.
fn desc(name: &str, file: &str, rest: &str) -> String {
    format!(
        "%FILENAME%\n{file}.pkg.tar.zst\n\n%NAME%\n{name}\n\n%VERSION%\n1-1\n\n%CSIZE%\n3\n\n\
         %SHA256SUM%\n{}\n\n{rest}%ARCH%\nx86_64\n\n%DEPENDS%\nx\ny\n\n",
        hex::encode(Sha256::digest("pkg"))
    )
}

#[tokio::test]
async fn a_virtual_registry_signs_the_verified_entries_that_its_rules_allow() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_systems::ALL).await;
    let (upstream, now) = (
        StaticUpstream::start().await,
        h.forge.forge.db.now().seconds(),
    );
    let serve =
        |file: &str, content: &[u8]| upstream.put(&format!("/core/os/x86_64/{file}"), content);
    let signed = desc("a", "a-1-1-x86_64", "%PGPSIG%\nc2ln\n\n");
    let database = tar_gz(&[
        ("a-1-1/desc", signed.as_bytes()),
        ("a-1-1/files", b"%FILES%\nusr/\n"),
        ("b-1-1/desc", desc("b", "renamed", "").as_bytes()),
        ("c-1-1/desc", desc("c", "../../../c", "").as_bytes()),
        ("denied-1-1/desc", desc("denied", "denied", "").as_bytes()),
    ]);
    let key = SigningKey::generate("Upstream", now).unwrap();
    for file in ["core.db", "core.files"] {
        serve(file, &database);
    }
    serve(
        "core.files.sig",
        &key.sign_binary(&database[..], now).unwrap(),
    );
    serve("core.db.sig", &key.sign_binary(&b"other"[..], now).unwrap());
    let rules = VirtualSettings {
        deny: vec!["denied".to_owned()],
        minimum_age_hours: 2,
        ..VirtualSettings::default()
    };
    let key_text = key.public_text().unwrap();
    let all = h
        .virtual_registry_with_key("arch", &upstream.url, &key_text, rules)
        .await;
    let get = async |file: &str| h.get(&format!("{all}/core/os/x86_64/{file}")).await;
    assert!(
        expect(502, get("core.db").await)
            .text()
            .contains("is not signed")
    );
    serve("core.db.sig", &key.sign_binary(&database[..], now).unwrap());
    for file in ["core.db", "core.files"] {
        assert!(entries(&expect(200, get(file).await).body).is_empty());
    }
    expect(403, get("a-1-1-x86_64.pkg.tar.zst").await);

    h.forge.run_jobs().await;
    clock.advance(Duration::from_secs(3 * 3600));
    let ours = entries(&get_signed(&h, &all, "core/os/x86_64/core.files").await);
    assert_eq!((ours.len(), &ours["a-1-1/desc"]), (4, &signed));
    assert_eq!(ours["a-1-1/files"], "%FILES%\nusr/\n");
    serve("a-1-1-x86_64.pkg.tar.zst", b"bad");
    serve("renamed.pkg.tar.zst", b"pkg");
    serve("renamed.pkg.tar.zst.sig", b"beside");
    for (file, status, text) in [
        ("a-1-1-x86_64.pkg.tar.zst.sig", 200, "sig"),
        ("a-1-1-x86_64.pkg.tar.zst", 502, "checksum"),
        ("b-1-1-x86_64.pkg.tar.zst.sig", 200, "beside"),
        ("b-1-1-x86_64.pkg.tar.zst", 200, "pkg"),
        ("denied-1-1-x86_64.pkg.tar.zst", 403, "rules"),
    ] {
        assert!(
            expect(status, get(file).await).text().contains(text),
            "{file}"
        );
    }
    let remote = "/api/registries/alice/remote";
    assert_eq!(
        get_signed(&h, remote, "core/os/x86_64/core.db").await,
        database
    );
}

#[tokio::test]
async fn the_private_address_challenges_even_if_some_packages_are_public() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let upload = |name| {
        put(
            &format!("{BASE}/core"),
            package(&info(name, "1-1", "any"), ""),
        )
    };
    expect(201, h.send(upload("hidden")).await);
    h.publish_publicly().await;
    expect(201, h.send(upload("open")).await);
    let public = h.forge.get(&format!("{BASE}/core/x86_64/core.db")).await;
    assert_eq!(entries(&expect(200, public).body).len(), 1);
    let path = "_private/core/x86_64/core.db";
    expect(401, h.forge.get(&format!("{BASE}/{path}")).await);
    assert_eq!(entries(&get_signed(&h, BASE, path).await).len(), 2);
}
