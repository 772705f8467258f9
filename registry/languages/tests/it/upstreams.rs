//! The pull-through cache, which works alike for every type.

use std::time::Duration;

use domain::Viewer;
use futures_util::future::join_all;
use platform_db::sql;
use registry_core::{Checksums, NewVersion, Owners, PackageKey, Visibility};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{
    Definition, Fetch, Remote, RemoteSettings, Settings, UpstreamError, VirtualSettings,
};

const MINUTE: Duration = Duration::from_secs(60);

fn settings(url: &str) -> RemoteSettings {
    RemoteSettings {
        url: url.to_owned(),
        username: "carol".to_owned(),
        ..RemoteSettings::default()
    }
}

/// Creates or changes the remote `remote`.
async fn save(
    h: &Harness,
    settings: RemoteSettings,
    password: Option<&str>,
) -> Result<Remote, UpstreamError> {
    let (upstreams, viewer) = (&h.server.upstreams, Viewer::with_password(h.alice.clone()));
    let access = h.server.registry.open_owner(&viewer, "alice").await?;
    let definition = Definition {
        name: "remote".to_owned(),
        package_type: "npm".to_owned(),
        visibility: Visibility::Public,
        settings: Settings::Remote(settings),
        password: password.map(str::to_owned),
    };
    let existing = upstreams.find("alice", "remote").await?;
    let named = upstreams
        .save(&access, existing.as_ref(), definition)
        .await?;
    Ok(upstreams.remotes(&named).await?.remove(0))
}

async fn read(
    h: &Harness,
    remote: &Remote,
    fetch: &Fetch,
) -> Result<Option<String>, UpstreamError> {
    let Some(entry) = h.server.upstreams.fetch(remote, fetch).await? else {
        return Ok(None);
    };
    let bytes = h
        .server
        .registry
        .state
        .forge
        .blobs
        .read_to_bytes(&entry.blob, 1 << 20)
        .await?;
    Ok(Some(String::from_utf8(bytes.to_vec()).unwrap()))
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_reads_of_a_file_cause_one_download_that_is_verified() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let remote = save(&h, settings(&upstream.url), None).await.unwrap();
    let expected = registry_protocol::Upload::from_bytes("content").checksums();
    let fetch = Fetch::file(
        "file",
        Checksums {
            sha1: expected.sha1,
            ..Checksums::default()
        },
    );
    upstream.put("/file", "tampered");
    let error = read(&h, &remote, &fetch).await.unwrap_err().to_string();
    assert!(error.contains("SHA-1 checksum"), "{error}");
    assert_eq!(h.count("registry_cache").await, 0);

    upstream.put("/file", "content");
    upstream.take_requests();
    for outcome in join_all((0..20).map(|_| read(&h, &remote, &fetch))).await {
        assert_eq!(outcome.unwrap().unwrap(), "content");
    }
    assert_eq!(upstream.take_requests().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_is_revalidated_after_its_maximum_age_and_survives_an_outage() {
    let ((h, clock), upstream) = (
        Harness::start_with_manual_clock(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let (remote, fetch) = (
        save(&h, settings(&upstream.url), None).await.unwrap(),
        Fetch::index("index"),
    );
    let read_after = async |time| {
        clock.advance(time);
        (
            read(&h, &remote, &fetch).await.unwrap(),
            upstream.take_requests(),
        )
    };
    assert_eq!(read_after(Duration::ZERO).await.0, None);
    upstream.put_with("/index", &[("etag", "\"1\"")], "one");
    assert_eq!(read_after(2 * MINUTE).await.0.unwrap(), "one");
    assert!(read_after(2 * MINUTE).await.1.is_empty());
    let (content, requests) = read_after(4 * MINUTE).await;
    assert_eq!(
        (
            content.unwrap().as_str(),
            requests[0].1["if-none-match"].as_bytes()
        ),
        ("one", &b"\"1\""[..])
    );
    assert!(read_after(2 * MINUTE).await.1.is_empty());

    upstream.put_with("/index", &[("etag", "\"2\"")], "two");
    upstream.set_down(true);
    assert_eq!(read_after(6 * MINUTE).await.0.unwrap(), "one");
    assert!(
        read_after(Duration::from_secs(1)).await.1.is_empty(),
        "a failing upstream gets a pause"
    );
    assert!(
        read(&h, &remote, &Fetch::index("other"))
            .await
            .unwrap_err()
            .to_string()
            .contains("503")
    );
    upstream.set_down(false);
    assert_eq!(read_after(MINUTE).await.0.unwrap(), "two");
    assert_eq!(h.count("blob_references").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn unused_content_expires() {
    let ((h, clock), upstream) = (
        Harness::start_with_manual_clock(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let remote = save(&h, settings(&upstream.url), None).await.unwrap();
    let [used, unused] = ["used", "unused"].map(|name| {
        upstream.put(&format!("/{name}"), name);
        Fetch::file(name, Checksums::default())
    });
    read(&h, &remote, &unused).await.unwrap();
    for _ in 0..2 {
        read(&h, &remote, &used).await.unwrap();
        h.forge.run_jobs().await;
        clock.advance(60 * 24 * 60 * MINUTE);
        h.forge.run_jobs().await;
    }
    assert_eq!(
        (
            h.count("registry_cache").await,
            h.count("blob_references").await
        ),
        (1, 1)
    );
    upstream.set_down(true);
    assert_eq!(read(&h, &remote, &used).await.unwrap().unwrap(), "used");
}

#[tokio::test(flavor = "multi_thread")]
async fn credentials_go_only_to_the_upstream_that_they_were_given_for() {
    let (h, upstream, other) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
        StaticUpstream::start().await,
    );
    let remote = save(&h, settings(&upstream.url), Some("s3cret"))
        .await
        .unwrap();
    assert_eq!(
        h.count("module_secrets WHERE encrypted NOT LIKE '%s3cret%'")
            .await,
        1
    );
    for location in ["file".to_owned(), format!("{}/file", other.url)] {
        read(&h, &remote, &Fetch::index(location)).await.unwrap();
    }
    assert_eq!(
        upstream.take_requests()[0].1["authorization"],
        "Basic Y2Fyb2w6czNjcmV0"
    );
    assert!(!other.take_requests()[0].1.contains_key("authorization"));

    let moved = save(&h, settings(&other.url), None).await.unwrap();
    read(&h, &moved, &Fetch::index("next")).await.unwrap();
    assert!(!other.take_requests()[0].1.contains_key("authorization"));
    assert_eq!(h.count("module_secrets").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn addresses_outside_the_allowed_networks_are_refused() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    // The harness allows only 127.0.0.1, and the port is this test's own.
    let refused = upstream.url.replace("127.0.0.1", "127.0.0.2");
    for url in [
        &refused,
        "file:///",
        &upstream.url.replace("//", "//carol:s3cret@"),
    ] {
        let error = save(&h, settings(url), None).await.unwrap_err();
        assert!(
            matches!(error, UpstreamError::Invalid { field: "url", .. }),
            "{url}"
        );
    }
    let remote = save(&h, settings(&upstream.url), None).await.unwrap();
    let error = read(&h, &remote, &Fetch::index(format!("{refused}/file")))
        .await
        .unwrap_err();
    assert!(error.to_string().contains("outbound.allow"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn withdrawn_content_does_not_come_back_during_an_outage() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let always_revalidate = RemoteSettings {
        max_age_seconds: 0,
        ..settings(&upstream.url)
    };
    let (remote, fetch) = (
        save(&h, always_revalidate, None).await.unwrap(),
        Fetch::index("index"),
    );
    upstream.put("/index", "withdrawn");
    assert!(read(&h, &remote, &fetch).await.unwrap().is_some());
    upstream.remove("/index");
    assert_eq!(read(&h, &remote, &fetch).await.unwrap(), None);
    upstream.set_down(true);
    assert_eq!(read(&h, &remote, &fetch).await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_packages_of_a_disabled_owner_keep_their_names() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (registry, viewer) = (&h.server.registry, Viewer::with_password(h.alice.clone()));
    let key = PackageKey {
        owner: "alice".to_owned(),
        package_type: "npm".to_owned(),
        name: "internal".to_owned(),
    };
    let version = NewVersion {
        name: "1.0.0".to_owned(),
        ..NewVersion::default()
    };
    let target = registry.open(&viewer, key).await.unwrap();
    Box::pin(registry.publish(target, &version)).await.unwrap();
    let disable = sql!("UPDATE users SET is_active = 0 WHERE id = $1", h.alice.id);
    registry.db.execute(disable).await.unwrap();

    let owners = Owners::Ids(vec![h.alice.id]);
    let found = registry
        .find_by_name(&owners, "npm", "internal")
        .await
        .unwrap();
    assert!(found.is_taken && found.exact.is_empty());
    assert_eq!(
        registry.taken_names(&owners, "npm").await.unwrap(),
        ["internal"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_maven_artifact_comes_from_only_one_remote() {
    let (h, mut remotes, mut servers) = (
        Harness::start(crate::registry_languages::ALL).await,
        Vec::new(),
        Vec::new(),
    );
    for name in ["first", "second"] {
        let upstream = StaticUpstream::start().await;
        let remote = h.create_registry(name, "maven", Settings::Remote(settings(&upstream.url)));
        remotes.push(remote.await.id);
        servers.push(upstream);
    }
    let versions =
        "<metadata><versioning><versions><version>1</version></versions></versioning></metadata>";
    servers[0].put("/org/lib/maven-metadata.xml", versions);
    servers[1].put("/org/lib/2/lib-2.jar", "foreign");
    servers[1].put("/org/other/2/other-2.jar", "foreign");
    let members = VirtualSettings {
        remotes,
        ..VirtualSettings::default()
    };
    h.create_registry("all", "maven", Settings::Virtual(members))
        .await;
    for (path, status) in [("lib/2/lib-2.jar", 404), ("other/2/other-2.jar", 200)] {
        expect(
            status,
            h.get(&format!("/api/registries/alice/all/org/{path}"))
                .await,
        );
    }
}
