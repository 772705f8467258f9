//! Pushing and yanking.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::Request;
use registry_testkit::harness::archive::{gzip, multipart, tar, tar_gz, tar_gz_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use super::{BASE, data, depends_on, gem, listed, manifest, pack, push, push_request, text};

#[tokio::test(flavor = "multi_thread")]
async fn bad_archives_are_refused() {
    let (h, good) = (
        Harness::start(crate::registry_languages::ALL).await,
        manifest("demo", "1.0.0", ""),
    );
    let (metadata, files) = (gzip(good.as_bytes()), data(""));
    let with_member = |name, content: &[u8]| {
        tar(&[
            ("metadata.gz", &metadata),
            ("data.tar.gz", &files),
            (name, content),
        ])
    };
    let with_checksums = |yaml: &str| with_member("checksums.yaml.gz", &gzip(yaml.as_bytes()));
    for (gem, status, cause) in [
        (b"not a gem".repeat(100), 400, "not a gem"),
        (gem("demo", "1.0.0", "")[..550].to_vec(), 400, "cut short"),
        (tar(&[("data.tar.gz", &files)]), 400, "no metadata.gz"),
        (tar(&[("metadata.gz", &metadata)]), 400, "no data.tar.gz"),
        (with_member("metadata.gz", &metadata), 400, "repeated entry"),
        (with_member("metadata", good.as_bytes()), 400, "unexpected"),
        (
            with_member("data.tar.gz.sig -> /etc", b""),
            400,
            "unexpected",
        ),
        (
            with_checksums("SHA512:\n  metadata.gz: ab\n"),
            400,
            "SHA512 checksum of metadata.gz",
        ),
        (with_checksums("SHA256:\n  other: ab\n"), 400, "lists other"),
        (
            with_checksums("CRC:\n  metadata.gz: ab\n"),
            400,
            "unknown algorithm CRC",
        ),
        (pack(&good, &tar(&[("a", b"")])), 400, "not compressed"),
        (
            pack(&good, &tar_gz(&[("../a", b"")])),
            400,
            "leaves its directory",
        ),
        (
            pack(&good, &tar_gz(&[("a -> /etc", b"")])),
            400,
            "leaves its directory",
        ),
        (pack(&good, &tar_gz_bomb("a")), 413, "unpacked archive"),
        (pack(vec![b' '; 9 << 20], &files), 413, "metadata.gz"),
    ] {
        h.assert_refused(push_request(BASE, gem), status, cause)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_specifications_are_refused() {
    let (h, files) = (
        Harness::start(crate::registry_languages::ALL).await,
        data(""),
    );
    let aliases =
        (1..12).map(|n| format!("a{n}: &a{n} [{}]\n", format!("*a{}, ", n - 1).repeat(9)));
    let yaml_bomb = format!("a0: &a0 [x]\n{}", String::from_iter(aliases));
    for (gem, status, cause) in [
        (
            gem("demo", "1.0.0", &yaml_bomb),
            400,
            "metadata.gz is invalid",
        ),
        (pack("name: demo\n", &files), 400, "no version"),
        (gem("", "1.0.0", ""), 400, "no name"),
        (gem("../demo", "1.0.0", ""), 400, "the name"),
        (gem("\"de\\nmo\"", "1.0.0", ""), 400, "the name"),
        (gem(&"a".repeat(129), "1.0.0", ""), 400, "the name"),
        (gem("demo", "one", ""), 400, "the version"),
        (gem("demo", "1..0", ""), 400, "the version"),
        (gem("demo", "1.0.0-x86 linux", ""), 400, "the version"),
        (
            gem("demo", "1.0.0", &depends_on("a|b", "=", "1")),
            400,
            "dependency name",
        ),
        (
            gem("demo", "1.0.0", &depends_on("a", "^", "1")),
            400,
            "requirement",
        ),
        (
            gem("demo", "1.0.0", &depends_on("a", "=", "1,b:= 2")),
            400,
            "requirement",
        ),
    ] {
        h.assert_refused(push_request(BASE, gem), status, cause)
            .await;
    }
    let form = Request::new("POST", &format!("{BASE}/api/v1/gems"));
    let form = multipart(
        form,
        &[("attestations", "{}")],
        &[("gem", "demo.gem", &gem("demo", "1", ""))],
    );
    h.assert_refused(form, 400, "attestations").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_version_or_file_name_is_published_once() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    push(&h, gem("demo", "1.0", "")).await;
    let ambiguous = gem("lib-2-core", "1.0", "");
    push(&h, ambiguous.clone()).await;
    push(&h, gem("lib", "2", "")).await;
    for (name, version, cause) in [
        ("demo", "1.0.0", "already exists"),
        ("Demo", "2.0", "differs only"),
        ("lib", "2-core-1.0", "as version 1.0 of lib-2-core"),
    ] {
        h.assert_refused(push_request(BASE, gem(name, version, "")), 409, cause)
            .await;
    }
    assert_eq!(
        h.get(&format!("{BASE}/gems/lib-2-core-1.0.gem")).await.body,
        ambiguous
    );
    expect(404, h.get(&format!("{BASE}/info/Demo")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn specifications_are_read_in_any_encoding() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let yaml = |name| {
        manifest(
            name,
            "1.10",
            "summary: Un caf\u{e9} tr\u{e8}s pr\u{e9}cieux\n",
        )
    };
    let utf16 = format!("\u{feff}{}", yaml("utf16"));
    for (name, bytes) in [
        ("bom", format!("\u{feff}{}", yaml("bom")).into_bytes()),
        ("crlf", yaml("crlf").replace('\n', "\r\n").into_bytes()),
        ("latin1", yaml("latin1").chars().map(|c| c as u8).collect()),
        (
            "utf16",
            utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ),
        ("unquoted", yaml("unquoted").replace('\'', "").into_bytes()),
    ] {
        push(&h, pack(bytes, &data(""))).await;
        assert_eq!(
            listed(&text(&h, BASE, &format!("info/{name}")).await),
            ["1.10"]
        );
    }
    let described = "registry_packages WHERE description = 'Un caf\u{e9} tr\u{e8}s pr\u{e9}cieux'";
    assert_eq!(h.count(described).await, 5);
}

/// A specification with the forms that RubyGems 1 wrote.
const OLD_MANIFEST: &str = "--- !ruby/object:Gem::Specification
name: old
version: !ruby/object:Gem::Version
  hash: 23
  prerelease:
  segments: [1, 0]
  version: \"1.0\"
platform: !ruby/object:Gem::Platform
  cpu: x86
  os: mswin32
  version: \"60\"
authors: alice
email:
date: 2009-07-25 00:00:00 -07:00
dependencies:
- !ruby/object:Gem::Dependency
  name: rake
  version_requirement:
  version_requirements: !ruby/object:Gem::Requirement
    requirements:
    - - ! '>='
      - &id002 !ruby/object:Gem::Version
        version: 0.8.0
    - - !binary |-
        PA==
      - !ruby/object:Gem::Version
        version: \"2\"
    version:
- !ruby/object:Gem::Dependency
  name: rspec
  type: :development
  requirement: !ruby/object:Gem::Requirement
    none: false
    requirements:
    - - =
      - *id002
required_ruby_version:
summary:
";

#[tokio::test(flavor = "multi_thread")]
async fn gems_of_old_versions_of_rubygems_are_read() {
    let (h, metadata) = (
        Harness::start(crate::registry_languages::ALL).await,
        gzip(OLD_MANIFEST.as_bytes()),
    );
    let files = tar_gz(&[
        ("README.md", b"# Old"),
        ("docs/README -> ../README.md", b""),
    ]);
    let sha1 = STANDARD.encode(hex::encode(Sha1::digest(&metadata)));
    let checksums = gzip(
        format!("---\n!binary \"U0hBMQ==\":\n  metadata.gz: !binary |-\n    {sha1}\n").as_bytes(),
    );
    push(
        &h,
        tar(&[
            ("data.tar.gz", &files),
            ("metadata.gz", &metadata),
            ("checksums.yaml.gz", &checksums),
        ]),
    )
    .await;
    let info = text(&h, BASE, "info/old").await;
    assert!(
        info.starts_with("---\n1.0-x86-mswin32-60 rake:>= 0.8.0&< 2|checksum:"),
        "{info}"
    );
    let path = "/1.0-x86-mswin32-60/dependencies";
    let expected = json!([
        {"kind": "runtime", "name": "rake", "requirement": ">= 0.8.0, < 2"},
        {"kind": "development", "name": "rspec", "requirement": "= 0.8.0"},
    ]);
    assert_eq!(
        h.manage("GET", ("rubygems", "old"), path, Value::Null)
            .await
            .json(),
        expected
    );
    assert_eq!(
        h.count("registry_details WHERE details LIKE '%# Old%'")
            .await,
        1
    );

    let unchecked = gzip(manifest("older", "1", "").as_bytes());
    push(
        &h,
        tar(&[("metadata.gz", &unchecked), ("data.tar.gz", &files)]),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_platform_is_yanked_on_its_own() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for version in ["1.0.0", "1.0.0-java", "1.0.0-x86_64-linux"] {
        push(&h, gem("demo", version, "")).await;
    }
    let yank = |form: &str| {
        Request::new("DELETE", &format!("{BASE}/api/v1/gems/yank"))
            .body("application/x-www-form-urlencoded", form)
    };
    let all = "gem_name=demo&version=1.0.0";
    expect(401, h.forge.send(yank(all)).await);
    expect(403, h.forge.send(yank(all).by("bob")).await);
    for (form, status, left) in [
        ("gem_name=demo", 400, 3),
        ("gem_name=other&version=1.0.0", 404, 3),
        ("gem_name=demo&version=1.0.0&platform=arm64-darwin", 404, 3),
        ("gem_name=demo&version=1.0.0&platform=java", 200, 2),
        ("gem_name=demo&version=1.0&platform=", 200, 1),
        (all, 200, 1),
    ] {
        expect(status, h.send(yank(form)).await);
        assert_eq!(
            listed(&text(&h, BASE, "info/demo").await).len(),
            left,
            "{form}"
        );
    }
    let versions = text(&h, "/api/packages/alice/gem", "versions").await;
    assert!(
        versions.contains("\ndemo -1.0.0-java,1.0.0-x86_64-linux,-1.0.0 "),
        "{versions}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn attestations_are_published_and_proxied() {
    let (h, list) = (
        Harness::start(crate::registry_languages::ALL).await,
        r#"[{"mediaType":"bundle"}]"#,
    );
    h.publish_publicly().await;
    let form = Request::new("POST", &format!("{BASE}/api/v1/gems"));
    expect(
        201,
        h.send(multipart(
            form,
            &[("attestations", list)],
            &[("gem", "demo.gem", &gem("demo", "1", ""))],
        ))
        .await,
    );
    h.virtual_registry("rubygems", &h.url(BASE), Default::default())
        .await;
    for base in [BASE, "/api/registries/alice/remote"] {
        assert_eq!(
            h.get(&format!("{base}/api/v1/attestations/demo-1.json"))
                .await
                .text(),
            list
        );
    }
}
