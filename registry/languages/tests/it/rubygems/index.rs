//! The order of versions, and the indexes.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::Md5;
use platform_testkit::Request;
use proptest::prelude::{prop_assert, proptest};
use registry_protocol::Format;
use registry_testkit::harness::archive::gunzip;
use registry_testkit::harness::{Harness, expect};
use sha2::{Digest, Sha256};

use super::{BASE, depends_on, gem, listed, push, sha256, text};

/// Versions in ascending order.
pub(super) const ORDERED: &str = "0.9 1.0.A 1.0.a 1.0.a.2 1.0.0.a10 1.0.b1 1.0.0.pre.rc1 1.0.0.pre 1.0.0.rc1 \
    1.0 1.0.1.a 1.0.1 1.9 1.10 1.99999999999999999999998 1.99999999999999999999999 02";

fn format() -> &'static dyn Format {
    *crate::registry_languages::ALL
        .iter()
        .find(|it| it.name() == "rubygems")
        .unwrap()
}

#[test]
fn versions_are_ordered_as_gem_version_orders_them() {
    let versions =
        Vec::from_iter(
            ORDERED
                .split(' ')
                .chain(["3-java", "3-x86_64-linux", "3", "3.1-java"]),
        );
    for (i, a) in versions.iter().enumerate() {
        for (j, b) in versions.iter().enumerate() {
            assert_eq!(format().compare_versions(a, b), i.cmp(&j), "{a} {b}");
        }
    }
    assert!(format().is_prerelease("1.0.rc1-java") && !format().is_prerelease("1.0-java"));
}

proptest! {
    #[test]
    fn the_order_is_total(mut versions in proptest::collection::vec("[01ab.é-]{0,6}", 8)) {
        versions.sort_by(|a, b| format().compare_versions(a, b));
        for (at, a) in versions.iter().enumerate() {
            prop_assert!(versions[at..].iter().all(|b| format().compare_versions(a, b).is_le()));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_compact_index_can_be_verified_whole_or_by_range() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let ruby = "required_ruby_version:\n  requirements:\n  - ['>=', {version: '3.1'}]\n";
    let first = gem("demo", "2.0.0", &(depends_on("rack", "~>", "3.0") + ruby));
    push(&h, first.clone()).await;
    let before = text(&h, BASE, "info/demo").await;
    let line = format!(
        "---\n2.0.0 rack:~> 3.0|checksum:{},ruby:>= 3.1,created_at:2",
        sha256(&first)
    );
    assert!(before.starts_with(&line), "{before}");
    push(&h, gem("demo", "1.0.0", "")).await;
    let after = text(&h, BASE, "info/demo").await;
    assert!(
        after.starts_with(&before) && listed(&after) == ["2.0.0", "1.0.0"],
        "{after}"
    );
    let line = format!(
        "\n---\ndemo 1.0.0,2.0.0 {}\n",
        hex::encode(Md5::digest(&after))
    );
    assert!(text(&h, BASE, "versions").await.ends_with(&line));
    assert_eq!(text(&h, BASE, "names").await, "---\ndemo\n");

    for path in ["versions", "names", "info/demo"] {
        let whole = text(&h, BASE, path).await;
        let etag = format!("\"{}\"", hex::encode(Md5::digest(&whole)));
        let digest = format!("sha-256=:{}:", STANDARD.encode(Sha256::digest(&whole)));
        for (header, value, status, body) in [
            ("Accept-Encoding", "gzip", 200, whole.as_str()),
            ("Range", "bytes=3-", 206, &whole[3..]),
            ("Range", "bytes=9999-", 416, ""),
            ("If-None-Match", etag.as_str(), 304, ""),
        ] {
            let request = Request::get(&format!("{BASE}/{path}")).header(header, value);
            let response = expect(status, h.send(request).await);
            assert_eq!(response.text(), body);
            assert_eq!(response.header("etag"), Some(etag.as_str()));
            assert_eq!(response.header("repr-digest"), Some(digest.as_str()));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gem_without_offered_versions_still_tells_clients_to_update() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    push(&h, gem("demo", "1.0.0", "")).await;
    h.yank(("rubygems", "demo"), "1.0.0", "").await;
    let line = format!("\ndemo -1.0.0 {}\n", hex::encode(Md5::digest("---\n")));
    assert!(text(&h, BASE, "versions").await.ends_with(&line));
    for path in ["info/demo", "names"] {
        assert_eq!(text(&h, BASE, path).await, "---\n");
    }
    assert_eq!(
        gunzip(&h.get(&format!("{BASE}/specs.4.8.gz")).await.body),
        b"\x04\x08[\x00"
    );
}

/// Returns the strings of a Marshal list of short strings, joined by spaces.
pub(super) async fn marshalled(h: &Harness, base: &str, list: &str) -> String {
    let bytes = gunzip(&expect(200, h.get(&format!("{base}/{list}.4.8.gz")).await).body);
    let starts = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(b"I\""));
    let strings = starts
        .map(|at| str::from_utf8(&bytes[at + 3..][..usize::from(bytes[at + 2] - 5)]).unwrap());
    Vec::from_iter(strings).join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_marshal_lists_select_versions() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for version in ["1.10", "1.9", "1.9-java", "2.0.rc1"] {
        push(&h, gem("a", version, "")).await;
    }
    for (list, expected) in [
        ("specs", "a 1.9 java a 1.9 ruby a 1.10 ruby"),
        ("latest_specs", "a 1.9 java a 1.10 ruby"),
        ("prerelease_specs", "a 2.0.rc1 ruby"),
    ] {
        assert_eq!(marshalled(&h, BASE, list).await, expected);
    }
    for (file, status) in [
        ("a-1.9-java.gemspec.rz", 200),
        ("a-1.10-java.gemspec.rz", 404),
        ("a.gemspec.rz", 404),
    ] {
        expect(
            status,
            h.get(&format!("{BASE}/quick/Marshal.4.8/{file}")).await,
        );
    }
}
