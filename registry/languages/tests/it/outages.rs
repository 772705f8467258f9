//! Replayed absences, offline remotes, content that is found by its digest, and addresses of other servers.

use std::time::Duration;

use platform_testkit::Request;
use registry_protocol::Upload;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{AddressAlias, RemoteSettings, Settings, VirtualSettings};
use serde_json::json;

const ALL: &str = "/api/registries/alice/all";

/// Starts a virtual registry of a private and a public remote.
async fn start(package_type: &str) -> (Harness, [StaticUpstream; 2]) {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (upstreams, mut rules) = (
        [StaticUpstream::start().await, StaticUpstream::start().await],
        VirtualSettings::default(),
    );
    for (upstream, (name, username)) in upstreams
        .iter()
        .zip([("private", "reader"), ("public", "")])
    {
        let settings = RemoteSettings {
            url: upstream.url.clone(),
            username: username.to_owned(),
            max_age_seconds: 0,
            ..RemoteSettings::default()
        };
        rules.remotes.push(
            h.create_registry(name, package_type, Settings::Remote(settings))
                .await
                .id,
        );
    }
    h.create_registry("all", package_type, Settings::Virtual(rules))
        .await;
    (h, upstreams)
}

fn offer(upstream: &StaticUpstream, name: &str, version: &str) {
    let dist = json!({"tarball": format!("{name}-{version}"), "shasum": Upload::from_bytes("x").checksums().sha1, "attestations": {"url": "elsewhere"}});
    upstream.put(
        &format!("/{name}"),
        json!({"versions": {version: {"dist": dist}}}).to_string(),
    );
    upstream.put(&format!("/{name}-{version}"), "x");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_gives_no_name_a_new_source() {
    let (h, [private, public]) = start("npm").await;
    offer(&public, "known", "1.0.0");
    expect(200, h.get(&format!("{ALL}/known")).await);
    expect(404, h.get(&format!("{ALL}/planned")).await);
    expect(404, h.get("/api/registries/alice/private/probed").await);
    private.set_down(true);
    expect(200, h.get(&format!("{ALL}/known/-/known-1.0.0.tgz")).await);
    for (name, status) in [
        ("known", 404),
        ("planned", 404),
        ("probed", 502),
        ("new", 502),
    ] {
        offer(&public, name, "2.0.0");
        let response = h.get(&format!("{ALL}/{name}/-/{name}-2.0.0.tgz")).await;
        assert_eq!(response.status, status, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_remote_keeps_its_names_and_can_take_a_public_ones() {
    let (h, [private, public]) = start("npm").await;
    let text = async || expect(200, h.get(&format!("{ALL}/lib")).await).text();
    offer(&public, "lib", "99.0.0");
    assert!(text().await.contains("99.0.0"));
    offer(&private, "lib", "1.0.0");
    assert!(!text().await.contains("99.0.0"));
    private.remove("/lib");
    expect(404, h.get(&format!("{ALL}/lib/-/lib-99.0.0.tgz")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_moves_is_found_by_its_digest_also_at_an_alias() {
    let (h, [_private, public]) = start("pypi").await;
    let alias = AddressAlias {
        name: "pypi-all".to_owned(),
        owner_id: h.alice.id,
        owner: "alice".to_owned(),
        package_type: "pypi".to_owned(),
        registry_name: "all".to_owned(),
        path: String::new(),
    };
    h.server.upstreams.save_address_alias(&alias).await.unwrap();
    let (file, sha256) = ("lib-1.tar.gz", Upload::from_bytes("x").checksums().sha256);
    public.put(&format!("/0/{file}"), "x");
    let roots = [
        ("/repository/PyPI-all", "packages/lib/1"),
        ("/nexus/repository/pypi-all", "files/lib/1"),
        ("/artifactory/api/pypi/pypi-all", "packages/packages/ab/cd"),
    ];
    for (number, (root, directory)) in roots.into_iter().enumerate() {
        public.put(
            "/lib/",
            format!("<a href='/{number}/{file}#sha256={sha256}'>"),
        );
        assert_eq!(
            expect(200, h.get(&format!("{root}/{directory}/{file}")).await).text(),
            "x"
        );
        assert!(
            h.get(&format!("{root}/simple/lib/"))
                .await
                .text()
                .contains(&format!("{root}/files/"))
        );
    }
    expect(404, h.get("/repository/other/simple/lib").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_keys_and_attestations_are_relayed_and_survive_an_outage() {
    let (h, upstreams) = start("npm").await;
    offer(&upstreams[1], "lib", "1.0.0");
    upstreams[1].put("/-/npm/v1/attestations/lib@1.0.0", "[1]");
    for is_down in [false, true] {
        for (number, upstream) in upstreams.iter().enumerate() {
            upstream.put("/-/npm/v1/keys", json!({"keys": [number]}).to_string());
            upstream.set_down(is_down);
        }
        assert_eq!(
            h.get(&format!("{ALL}/-/npm/v1/keys")).await.json(),
            json!({"keys": [0, 1]})
        );
        let (manifest, path) = (
            h.get(&format!("{ALL}/lib/1.0.0")).await.json(),
            format!("{ALL}/-/npm/v1/attestations/lib@1.0.0"),
        );
        assert!(
            manifest["dist"]["attestations"]["url"]
                .as_str()
                .unwrap()
                .ends_with(&path)
        );
        assert_eq!(h.get(&path).await.text(), "[1]");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_hides_uncached_files_but_their_download_is_still_tried() {
    let ((h, clock), upstream) = (
        Harness::start_with_manual_clock(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let settings = RemoteSettings {
        url: upstream.url.clone(),
        ..RemoteSettings::default()
    };
    h.create_registry("all", "pypi", Settings::Remote(settings))
        .await;
    let wheels = ["lib-1-cp314-none-any.whl", "lib-1-cp315-none-any.whl"];
    upstream.put(
        "/lib/",
        wheels.map(|it| format!("<a href='/{it}'>")).concat(),
    );
    for wheel in wheels {
        upstream.put(&format!("/{wheel}"), wheel);
    }
    let listed = async || {
        let index = expect(200, h.get(&format!("{ALL}/simple/lib/")).await).text();
        wheels.map(|it| index.contains(it))
    };
    let [first, second] = wheels.map(|it| format!("{ALL}/files/lib/1/{it}"));
    expect(200, h.get(&first).await);
    upstream.set_down(true);
    clock.advance(Duration::from_secs(600));
    assert_eq!(listed().await, [true, false]);
    upstream.set_down(false);
    assert_eq!(expect(200, h.get(&second).await).text(), wheels[1]);
    assert_eq!(listed().await, [true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_failing_file_is_no_outage() {
    let (h, [_, public]) = start("npm").await;
    let get = async |path: &str| h.get(&format!("/api/registries/alice/public/{path}")).await;
    offer(&public, "lib", "1.0.0");
    expect(200, get("lib/-/lib-1.0.0.tgz").await);
    offer(&public, "broken", "1.0.0");
    public.put_with("/broken-1.0.0", &[("retry-after", "60")], "");
    let failed = get("broken/-/broken-1.0.0.tgz").await;
    assert!(matches!(failed.status, 502 | 503), "{}", failed.text());
    offer(&public, "lib", "1.1.0");
    assert!(get("lib").await.json()["versions"]["1.1.0"].is_object());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_notice_as_the_first_reply_is_neither_cached_nor_a_missing_name() {
    let (h, [private, public]) = start("pypi").await;
    let index = format!("{ALL}/simple/lib/");
    public.put("/lib/", "<a href='/lib-9.tar.gz'>");
    private.put("/lib/", "<html>Back soon</html>");
    let refused = expect(502, h.get(&index).await).text();
    assert!(refused.contains("instead of the index"), "{refused}");
    assert_eq!(h.count("registry_cache").await, 0);
    private.put("/lib/", "<a href='/lib-1.tar.gz'>");
    assert!(h.get(&index).await.text().contains("lib-1.tar.gz"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_offline_remote_expires_nothing_and_sends_no_search_or_audit() {
    let ((h, clock), upstream) = (
        Harness::start_with_manual_clock(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let set_offline = async |offline: bool| {
        let settings = RemoteSettings {
            url: upstream.url.clone(),
            offline,
            ..RemoteSettings::default()
        };
        h.create_registry("all", "npm", Settings::Remote(settings))
            .await;
    };
    let stored_after_a_year = async || {
        h.forge.run_jobs().await;
        clock.advance(Duration::from_secs(365 * 24 * 3600));
        h.forge.run_jobs().await;
        [
            h.count("registry_cache").await,
            h.count("registry_absences").await,
        ]
    };
    set_offline(false).await;
    offer(&upstream, "lib", "1.0.0");
    offer(&upstream, "viewed", "1.0.0");
    for (path, status) in [
        ("lib/-/lib-1.0.0.tgz", 200),
        ("viewed", 200),
        ("absent", 404),
    ] {
        expect(status, h.get(&format!("{ALL}/{path}")).await);
    }
    upstream.take_requests();

    set_offline(true).await;
    assert_eq!(stored_after_a_year().await, [3, 1]);
    let get = async |path: &str| h.forge.get(&format!("{ALL}/{path}")).await;
    expect(200, get("lib/-/lib-1.0.0.tgz").await);
    assert_eq!(get("viewed").await.json()["versions"], json!({}));
    assert!(expect(404, get("new").await).text().contains("offline"));
    get("-/v1/search?text=lib").await;
    let audit = Request::new("POST", &format!("{ALL}/-/npm/v1/security/advisories/bulk"));
    expect(
        405,
        h.forge.send(audit.json(&json!({"lib": ["1.0.0"]}))).await,
    );
    assert!(upstream.take_requests().is_empty());

    set_offline(false).await;
    assert_eq!(stored_after_a_year().await, [0, 0]);
}
