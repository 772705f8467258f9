//! An upstream in the shape of rubygems.org.

use platform_testkit::Request;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::index::marshalled;
use super::{gem, listed, push, sha256, text};

const HEADER: &str = "created_at: 2024-04-01T00:00:05Z\n---\n";
const MD5: &str = "0123456789abcdef0123456789abcdef";

async fn start(rules: VirtualSettings) -> (Harness, StaticUpstream, String) {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let all = h.virtual_registry("rubygems", &upstream.url, rules).await;
    (h, upstream, all)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_info_file_comes_out_as_it_came_in_without_malformed_lines() {
    let (h, upstream, all) = start(VirtualSettings::default()).await;
    let sum = sha256(b"gem");
    let good = format!(
        "---\n2.0.0 rack:< 4&>= 2.2.4,json:>= 0|checksum:{sum},ruby:< 3.5.dev&>= 3.1,rubygems:> 1.3.1\n\
         1.9.0-x86_64-linux-gnu |checksum:{sum},created_at:2024-05-01T12:00:00Z\n"
    );
    let bad = "\n3.0.0\n../x |checksum:\n3.1 a b:= 1|\n3.2 a:~ 1|\n3.3 |checksum:x\n2.0.0 |\n";
    upstream.put("/info/http-2", format!("{good}{bad}"));
    assert_eq!(text(&h, &all, "info/http-2").await, good);

    upstream.put("/gems/http-2-2.0.0.gem", "other");
    upstream.put("/gems/http-2-1.9.0-x86_64-linux-gnu.gem", "gem");
    upstream.put("/quick/Marshal.4.8/http-2-2.0.0.gemspec.rz", "spec");
    let damaged = expect(502, h.get(&format!("{all}/gems/http-2-2.0.0.gem")).await);
    assert!(damaged.text().contains("checksum"));
    assert_eq!(
        text(&h, &all, "gems/http-2-1.9.0-x86_64-linux-gnu.gem").await,
        "gem"
    );
    assert_eq!(
        text(&h, &all, "quick/Marshal.4.8/http-2-2.0.0.gemspec.rz").await,
        "spec"
    );

    upstream.put("/info/page", "<html>Sign in</html>");
    expect(502, h.get(&format!("{all}/info/page")).await);
    assert!(
        expect(502, h.get(&format!("{all}/versions")).await)
            .text()
            .contains("no compact index")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn upstream_lines_follow_local_ones_and_obey_the_rules() {
    let rules = VirtualSettings {
        deny: vec!["evil".into()],
        minimum_age_hours: 1,
        ..VirtualSettings::default()
    };
    let (h, upstream, all) = start(rules).await;
    let lines =
        |lines: &[&str]| String::from_iter(lines.iter().map(|line| format!("{line} {MD5}\n")));
    let kept = lines(&[
        "zeta 1.0,1.1,2.0.a",
        "gone 1.0",
        "new 1.0",
        "zeta -1.1,0.9",
        "gone -1.0",
    ]);
    let dropped = lines(&["evil 1.0", "my_gem 9.0", "a/b 1.0", "odd x", "odd"]);
    upstream.put("/versions", format!("{HEADER}{dropped}\n{kept}"));
    upstream.put("/info/gone", "---\n");
    upstream.put("/info/new", "---\n1.0 |created_at:2999-01-01T00:00:00Z\n");
    upstream.put(
        "/info/zeta",
        "---\n1.0 |created_at:2020-01-01T00:00:00Z\n0.9 |\n",
    );
    push(&h, gem("my-gem", "1.0", "")).await;

    let versions = text(&h, &all, "versions").await;
    let (local, rest) = versions
        .split_once("---\n")
        .unwrap()
        .1
        .split_once('\n')
        .unwrap();
    assert!(
        local.starts_with("my-gem 1.0 ") && rest == kept,
        "{versions}"
    );
    assert_eq!(text(&h, &all, "names").await, "---\nmy-gem\nnew\nzeta\n");
    assert_eq!(
        marshalled(&h, &all, "latest_specs").await,
        "my-gem 1.0 ruby new 1.0 ruby zeta 1.0 ruby"
    );
    for (name, offered) in [("zeta", &["1.0"][..]), ("gone", &[]), ("new", &[])] {
        assert_eq!(
            listed(&text(&h, &all, &format!("info/{name}")).await),
            offered
        );
    }
    for (path, status) in [
        ("info/evil", 403),
        ("info/absent", 404),
        ("info/my_gem", 404),
        ("gems/new-1.0.gem", 403),
    ] {
        expect(status, h.get(&format!("{all}/{path}")).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_gem_cannot_take_the_file_name_of_a_local_one() {
    let (h, upstream, all) = start(VirtualSettings::default()).await;
    upstream.put("/info/lib", "---\n2-core-1.0 |\n");
    upstream.put("/gems/lib-2-core-1.0.gem", "upstream");
    let local = gem("lib-2-core", "1.0", "");
    push(&h, local.clone()).await;
    assert_eq!(
        h.get(&format!("{all}/gems/lib-2-core-1.0.gem")).await.body,
        local
    );
}

/// Checks that `/versions` needs no other request, and that a client gets an update by range.
async fn follow_an_upstream_of(gems: usize) {
    let (h, upstream, all) = start(VirtualSettings::default()).await;
    let numbers = "0.1.0,0.2.0,0.3.0,0.4.0,1.0.0.rc1,1.0.0,1.0.0-java,1.1.0,1.2.0";
    let lines = (0..gems).map(|n| format!("some-gem{n} {numbers} {MD5}\n"));
    let lines = HEADER.to_owned() + &String::from_iter(lines);
    upstream.put("/versions", lines.as_str());
    push(&h, gem("local", "1.0", "")).await;
    let cached = text(&h, &all, "versions").await;
    assert_eq!(cached.lines().count(), gems + 3);

    let appended = format!("some-gem1 2.0.0 {MD5}\nanother 1.0 {MD5}\n");
    upstream.put("/versions", lines + &appended);
    let range = format!("bytes={}-", cached.len() - 1);
    let tail = h
        .send(Request::get(&format!("{all}/versions")).header("Range", &range))
        .await;
    assert_eq!(expect(206, tail).text(), format!("\n{appended}"));
    assert!(
        upstream
            .take_requests()
            .iter()
            .all(|(path, _)| path == "/versions")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_an_upstream_appends_is_appended() {
    Box::pin(follow_an_upstream_of(100)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: reads a /versions of 22 MB twice"]
async fn an_upstream_as_large_as_the_public_one_is_served() {
    Box::pin(follow_an_upstream_of(200_000)).await;
}

#[tokio::test]
async fn a_merged_version_has_no_other_spelling_or_platform_from_the_upstream() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let upstream = StaticUpstream::start().await;
    let lines = ["1.0.0", "1.0-x86_64-linux", "2.0", "2.0-java"]
        .map(|version| format!("{version} |checksum:{}\n", sha256(b"")));
    upstream.put("/info/demo", format!("---\n{}", lines.concat()));
    let rules = VirtualSettings {
        merge: vec!["demo".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("rubygems", &upstream.url, rules).await;
    push(&h, gem("demo", "1.0", "")).await;
    let info = text(&h, &all, "info/demo").await;
    let mut versions = listed(&info);
    versions.sort_unstable();
    assert_eq!(versions, ["1.0", "2.0", "2.0-java"]);
}
