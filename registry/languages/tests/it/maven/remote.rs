//! An upstream in the shape of Maven Central.

use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{RemoteSettings, Settings, VirtualSettings};

use super::{deploy, plugin_jar, sha1, texts};

async fn start(rules: VirtualSettings) -> (Harness, StaticUpstream, String) {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let all = h
        .virtual_registry("maven", &format!("{}/maven2/", upstream.url), rules)
        .await;
    (h, upstream, all)
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_and_snapshots_come_from_the_upstreams_metadata() {
    let (h, upstream, all) = start(VirtualSettings::default()).await;
    upstream.put(
        "/maven2/io/io/maven-metadata.xml",
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\r\n<metadata><groupId>other</groupId><artifactId>io</artifactId>
        <version>0.1</version><versioning><latest>absent</latest><release>2.11</release><versions>
        <version>20030203.000550</version><version>2.11</version><version>2.9</version><version>2.9</version>
        <version>../&lt;x&gt;</version><version/></versions><lastUpdated>20240101120000</lastUpdated></versioning></metadata>",
    );
    let path = format!("{all}/io/io/maven-metadata.xml");
    let index = expect(200, h.get(&path).await);
    assert_eq!(texts(&index, "version"), ["2.9", "2.11", "20030203.000550"]);
    let fields =
        ["groupId", "latest", "release", "lastUpdated"].map(|name| texts(&index, name).concat());
    assert_eq!(fields, ["io", "20030203.000550", "2.11", "20240101120000"]);
    assert_eq!(
        h.get(&format!("{path}.sha1")).await.text(),
        sha1(index.body)
    );

    for content in ["first", "second"] {
        for file in ["maven-metadata.xml", "io-3-SNAPSHOT.jar"] {
            upstream.put(&format!("/maven2/io/io/3-SNAPSHOT/{file}"), content);
            let path = format!("{all}/io/io/3-SNAPSHOT/{file}");
            assert_eq!(h.get(&path).await.text(), content);
            assert_eq!(h.get(&format!("{path}.sha1")).await.text(), sha1(content));
        }
    }
    upstream.put("/maven2/io/page/maven-metadata.xml", "<html>Sign in</html>");
    expect(
        502,
        h.get(&format!("{all}/io/page/maven-metadata.xml")).await,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn files_must_match_the_upstreams_sha1() {
    let (h, upstream, all) = start(VirtualSettings::default()).await;
    let cases = [
        (Some(sha1("jar")), 200),
        (
            Some(format!(
                "{}  /home/alice/io.jar\n",
                sha1("jar").to_uppercase()
            )),
            200,
        ),
        (None, 200),
        (Some(format!("SHA1(io.jar)= {}", sha1("other"))), 502),
    ];
    let path = |version: usize| format!("/io/io/{version}/io-{version}.jar");
    for (version, (checksum, _)) in cases.iter().enumerate() {
        upstream.put(&format!("/maven2{}", path(version)), "jar");
        if let Some(checksum) = checksum {
            upstream.put(&format!("/maven2{}.sha1", path(version)), checksum.clone());
        }
    }
    for is_down in [false, true] {
        upstream.set_down(is_down);
        for (version, (_, status)) in cases.iter().enumerate() {
            let response = expect(*status, h.get(&format!("{all}{}", path(version))).await);
            assert!(
                is_down || response.text() == "jar" || response.text().contains("SHA-1 checksum")
            );
        }
    }
    assert_eq!(
        expect(200, h.get(&format!("{all}{}.sha256", path(2))).await)
            .body
            .len(),
        64
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_has_local_plugins_first_and_obeys_patterns() {
    let rules = VirtualSettings {
        allow: vec!["org.example:*".to_owned()],
        minimum_age_hours: 1,
        ..VirtualSettings::default()
    };
    let (h, upstream, all) = start(rules).await;
    let plugin = |prefix: &str| {
        format!(
            "<plugin><name>x</name><prefix>{prefix}</prefix><artifactId>{prefix}-plugin</artifactId></plugin>"
        )
    };
    for group in ["example", "unlisted"] {
        let content = format!(
            "<metadata><plugins>{}{}</plugins></metadata>",
            plugin("run"),
            plugin("lint")
        );
        upstream.put(&format!("/maven2/org/{group}/maven-metadata.xml"), content);
    }
    deploy(&h, "ours/1/ours-1.jar", plugin_jar("run")).await;
    let index = expect(
        200,
        h.get(&format!("{all}/org/example/maven-metadata.xml"))
            .await,
    );
    assert_eq!(texts(&index, "artifactId"), ["ours", "lint-plugin"]);
    upstream.take_requests();
    expect(
        403,
        h.get(&format!("{all}/org/unlisted/maven-metadata.xml"))
            .await,
    );
    expect(
        200,
        h.get(&format!("{all}/org/example/ours/maven-metadata.xml"))
            .await,
    );
    expect(
        404,
        h.get(&format!("{all}/org/example/ours/2/ours-2.jar")).await,
    );
    assert_eq!(upstream.take_requests(), []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merged_artifact_has_the_versions_of_all_sources() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (central, vendor) = (StaticUpstream::start().await, StaticUpstream::start().await);
    let mut settings = VirtualSettings {
        owners: vec![h.alice.id],
        merge: vec!["*".to_owned()],
        ..VirtualSettings::default()
    };
    for (name, upstream, version) in [("central", &central, "2"), ("vendor", &vendor, "3")] {
        let metadata = format!(
            "<metadata><versioning><release>{version}</release><versions><version>{version}</version>
            </versions><lastUpdated>{version}9990101120000</lastUpdated></versioning></metadata>"
        );
        upstream.put("/org/example/lib/maven-metadata.xml", metadata);
        upstream.put(
            &format!("/org/example/lib/{version}/lib-{version}.txt"),
            name,
        );
        let remote = RemoteSettings {
            url: upstream.url.clone(),
            max_age_seconds: 0,
            skip_when_down: true,
            ..RemoteSettings::default()
        };
        let remote = h
            .create_registry(name, "maven", Settings::Remote(remote))
            .await;
        settings.remotes.push(remote.id);
    }
    h.create_registry("all", "maven", Settings::Virtual(settings))
        .await;
    deploy(&h, "lib/1-patched/lib-1-patched.txt", "local").await;

    let get = async |path: &str| {
        expect(
            200,
            h.get(&format!("/api/registries/alice/all/org/example/{path}"))
                .await,
        )
    };
    for is_down in [false, true] {
        central.set_down(is_down);
        let index = get("lib/maven-metadata.xml").await;
        assert_eq!(texts(&index, "version"), ["1-patched", "2", "3"]);
        let fields = ["release", "lastUpdated"].map(|name| texts(&index, name).concat());
        assert_eq!(fields, ["3", "39990101120000"]);
        assert_eq!(
            get("lib/maven-metadata.xml.sha1").await.text(),
            sha1(index.body)
        );
        for (version, source) in [("1-patched", "local"), ("2", "central"), ("3", "vendor")] {
            assert_eq!(
                get(&format!("lib/{version}/lib-{version}.txt"))
                    .await
                    .text(),
                source
            );
        }
        deploy(&h, &format!("{is_down}/1/{is_down}-1.txt"), "local").await;
        let own = get(&format!("{is_down}/maven-metadata.xml")).await;
        assert_eq!(own.header("warning").is_some(), is_down);
    }
}

#[tokio::test]
async fn a_public_remote_that_fails_is_skipped_except_for_packages_that_it_has_served() {
    fail_the_first_remote(true).await;
}

#[tokio::test]
async fn by_default_a_remote_that_fails_is_skipped_only_for_what_another_has_served() {
    fail_the_first_remote(RemoteSettings::default().skip_when_down).await;
    let stored: RemoteSettings = serde_json::from_str("{}").unwrap();
    assert_eq!(stored, RemoteSettings::default());
    assert!(!stored.skip_when_down);
}

async fn fail_the_first_remote(skip_when_down: bool) {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (first, second) = (StaticUpstream::start().await, StaticUpstream::start().await);
    let mut rules = VirtualSettings {
        owners: vec![h.alice.id],
        merge: vec!["*".to_owned()],
        ..VirtualSettings::default()
    };
    for (name, upstream) in [("first", &first), ("second", &second)] {
        for file in ["a/1/a-1.pom", "a/1/a-1.jar", "a/2/a-2.jar", "b/1/b-1.jar"] {
            upstream.put(&format!("/g/{file}"), name);
        }
        let settings = RemoteSettings {
            url: upstream.url.clone(),
            skip_when_down,
            ..RemoteSettings::default()
        };
        rules.remotes.push(
            h.create_registry(name, "maven", Settings::Remote(settings))
                .await
                .id,
        );
    }
    h.create_registry("all", "maven", Settings::Virtual(rules))
        .await;
    let get = async |file: &str| h.get(&format!("/api/registries/alice/all/g/{file}")).await;
    assert_eq!(get("a/1/a-1.pom").await.text(), "first");
    second.put("/g/c/1/c-1.jar", "second");
    expect(200, get("c/1/c-1.jar").await);
    first.set_down(true);
    assert_eq!(get("c/1/c-1.jar").await.text(), "second");
    expect(502, get("a/1/a-1.jar").await);
    expect(502, get("a/2/a-2.jar").await);
    let new = expect(
        if skip_when_down { 200 } else { 502 },
        get("b/1/b-1.jar").await,
    );
    assert_eq!(new.text() == "second", skip_when_down);
}
