//! Metadata, searches, bad input and upstreams over HTTP.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use platform_testkit::Request;
use registry_protocol::{Documents, Result};
use registry_testkit::harness::archive::{tar_gz, zip, zip_bomb};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};

use super::{BASE, package, publish, put, start_packagist};

async fn get(h: &Harness, path: &str) -> Value {
    expect(200, h.get(&format!("{BASE}/{path}")).await).json()
}

#[tokio::test(flavor = "multi_thread")]
async fn metadata_lists_and_searches_follow_each_change() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let manifest = "\u{feff}{\r\n\"name\": \"acme/log\", \"version\": \"v1.0\", \"description\": \"Writes logs\", \
        \"license\": null, \"require\": [], \"extra\": {\"z\":1,\"a\":2}, \"dist\": 1, \"transport-options\": {}}";
    let nested = zip(&[
        ("log/composer.json", manifest.as_bytes()),
        ("log/README.md", b"# Log"),
    ]);
    expect(201, h.send(put(BASE, "", nested)).await);
    for version in ["1.0.0-RC10", "1.0.0-rc9", "dev-main", "1.x-dev"] {
        publish(&h, version, &json!({"name": "acme/log"})).await;
    }
    h.assert_refused(
        put(BASE, "1.0.0.0", package(&json!({"name": "acme/log"}))),
        409,
        "already exists",
    )
    .await;
    h.publish_publicly().await;
    publish(
        &h,
        "1.0.0",
        &json!({"name": "other/plugin", "type": "composer-plugin"}),
    )
    .await;

    let since = Request::get(&format!("{BASE}/p2/acme/log.json"))
        .header("If-Modified-Since", "Fri, 01 Jan 2100 00:00:00 GMT");
    let response = expect(200, h.send(since).await);
    assert_eq!(response.header("last-modified"), None);
    assert!(response.text().contains(r#"{"z":1,"a":2}"#) && !response.text().contains("transport"));
    let versions = &response.json()["packages"]["acme/log"];
    assert_eq!(
        [0, 1, 2].map(|at| &versions[at]["version_normalized"]),
        ["1.0.0.0", "1.0.0.0-RC10", "1.0.0.0-RC9"]
    );
    assert_eq!(
        (
            &versions[1]["extra"],
            versions[1].get("name"),
            versions.get(3)
        ),
        (&json!("__unset"), None, None)
    );
    let branches = &get(&h, "p2/acme/log~dev.json").await["packages"]["acme/log"];
    assert_eq!(
        [0, 1].map(|at| &branches[at]["version"]),
        ["1.x-dev", "dev-main"]
    );

    for (query, names) in [
        ("", json!(["acme/log", "other/plugin"])),
        ("?filter=a**e/*g", json!(["acme/log"])),
        ("?filter=acme", json!([])),
        ("?vendor=other", json!(["other/plugin"])),
        ("?type=library", json!(["acme/log"])),
    ] {
        assert_eq!(
            get(&h, &format!("list.json{query}")).await["packageNames"],
            names,
            "{query}"
        );
    }
    let root = expect(200, h.forge.get(&format!("{BASE}/packages.json")).await).json();
    assert_eq!(root["available-packages"], json!(["other/plugin"]));
    let page = get(&h, "search.json?per_page=1").await;
    let next = get(
        &h,
        page["next"].as_str().unwrap().rsplit('/').next().unwrap(),
    )
    .await;
    assert!(
        page["total"] == 2
            && next["results"][0]["name"] != page["results"][0]["name"]
            && next["next"].is_null()
    );
    assert_eq!(
        get(&h, "search.json?q=log&type=library").await["results"][0]["description"],
        "Writes logs"
    );
    expect(400, h.get(&format!("{BASE}/search.json?page=0")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn archives_that_composer_cannot_load_store_nothing() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let with = |field: &str, value: Value| {
        let mut manifest = json!({"name": "acme/log"});
        manifest[field] = value;
        package(&manifest)
    };
    for (version, archive, cause) in [
        ("1.0", b"text".to_vec(), "not a valid zip"),
        (
            "1.0",
            tar_gz(&[("./", b""), ("./composer.json", b"{}")]),
            "PHP cannot unpack",
        ),
        (
            "1.0",
            zip(&[("a/composer.json", b"{}"), ("b/c", b"")]),
            "no composer.json",
        ),
        (
            "1.0",
            zip(&[("composer.json", b"{,}")]),
            "composer.json is invalid",
        ),
        (
            "1.0",
            zip(&[("../composer.json", b"{}")]),
            "leaves its directory",
        ),
        ("1.0", with("name", json!("Acme/log")), "not a package name"),
        (
            "1.0",
            with("name", json!("acme/a..b")),
            "not a package name",
        ),
        ("", with("type", json!("library")), "?version="),
        ("1.0-final", with("type", json!("library")), "not a version"),
        ("1.0", with("version", json!("2.0")), "but the URL has"),
        ("1.0", with("type", json!(1)), "wrong type"),
        ("1.0", with("require", json!({"a/b": 1})), "must map names"),
        (
            "1.0",
            with("conflict", json!({"a/b": "latest"})),
            "not a version constraint",
        ),
    ] {
        h.assert_refused(put(BASE, version, archive), 400, cause)
            .await;
    }
    h.assert_refused(put(BASE, "1.0", zip_bomb("big")), 413, "larger than")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn packagist_is_expanded_and_its_archives_come_from_other_hosts() {
    let (h, [packagist, host]) = (
        Harness::start(crate::registry_languages::ALL).await,
        start_packagist().await,
    );
    let all = h
        .virtual_registry("composer", &packagist.url, VirtualSettings::default())
        .await;
    let metadata = async |file: &str| h.get(&format!("{all}/p2/public/{file}.json")).await;
    let versions = &metadata("log").await.json()["packages"]["public/log"];
    assert_eq!(
        [0, 1, 2].map(|at| &versions[at]["version"]),
        ["v3.0.0", "2.0.0", "1.0.0"]
    );
    assert!(versions[1]["require"] == "__unset" && !versions[0].to_string().contains(&host.url));
    assert_eq!(
        versions[2]["source"]["url"], host.url,
        "a version without an archive keeps its source"
    );
    let branch = metadata("log~dev").await.json()["packages"]["public/log"][0]["dist"].take();
    let path = format!("{all}/files/public%2Flog/dev-feature%2Fx/public-log.dev-feature-x.d1.zip");
    assert!(branch["url"].as_str().unwrap().ends_with(&path) && branch["reference"] == "d1");
    expect(200, h.get(&path).await);

    let dist =
        json!({"type": "zip", "url": format!("{}/zipball/c2", host.url), "shasum": "0".repeat(40)});
    let damaged = json!({"packages": {"public/bad": [{"version": "1.0", "dist": dist}]}});
    packagist.put("/p2/public/bad.json", damaged.to_string());
    let download = h
        .get(&format!("{all}/files/public/bad/1.0/public-bad.1.0.zip"))
        .await;
    assert!(expect(502, download).text().contains("checksum"));
    let mut versions = vec![json!({}); 100];
    versions[0] = json!({"description": "x".repeat(1 << 20)});
    let bomb = json!({"minified": "composer/2.0", "packages": {"public/bad": versions}});
    for (path, body, cause) in [
        ("/p2/public/bad.json", bomb.to_string(), "larger than"),
        (
            "/p2/public/bad.json",
            json!({"packages": 1}).to_string(),
            "is invalid",
        ),
        (
            "/packages.json",
            json!({"packages": []}).to_string(),
            "no metadata-url",
        ),
    ] {
        packagist.put(path, body);
        assert!(
            expect(502, metadata("bad").await).text().contains(cause),
            "{cause}"
        );
    }
}

#[tokio::test]
async fn a_version_is_as_old_as_the_first_document_that_listed_it() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_languages::ALL).await;
    let upstream = StaticUpstream::start().await;
    let root = json!({"metadata-url": "/p2/%package%.json"});
    upstream.put("/packages.json", root.to_string());
    let rules = VirtualSettings {
        minimum_age_hours: 2,
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("composer", &upstream.url, rules).await;
    let path = "/p2/public/log.json";
    let metadata = |count: usize| {
        let entry = |version| json!({"version": version, "time": "1970-01-02T00:00:00+00:00"});
        let versions = ["1.0.0", "2.0.0"].map(entry);
        json!({"packages": {"public/log": &versions[..count]}}).to_string()
    };
    let count_and_wait = async || {
        let response = h.get(&format!("{all}{path}")).await;
        h.forge.run_jobs().await;
        clock.advance(Duration::from_secs(3 * 3600));
        if response.status != 200 {
            return 0;
        }
        let index = response.json();
        index["packages"]["public/log"]
            .as_array()
            .map_or(0, Vec::len)
    };
    assert_eq!(count_and_wait().await, 0);
    // The name was missing, so its first version waits. An empty document does not make it wait again.
    for (published, offered) in [(1, 0), (1, 1), (0, 0), (1, 1)] {
        upstream.put(path, metadata(published));
        assert_eq!(count_and_wait().await, offered);
    }

    upstream.put("/packages.json", format!("{root} "));
    upstream.put("/p2/public/log~dev.json", metadata(0));
    let modified = [("last-modified", "Fri, 02 Jan 1970 00:00:00 GMT")];
    upstream.put_with(path, &modified, metadata(2));
    assert_eq!(count_and_wait().await, 2);
    assert_only_packagists_dates_are_trusted(&h).await;
}

/// A repository in memory that responds for any host.
#[derive(Debug)]
struct DatedRepository;

#[async_trait::async_trait]
impl Documents for DatedRepository {
    async fn get(&self, _url: &str, _accept: &'static str) -> Result<Option<Bytes>> {
        let date = "2020-01-01T00:00:00+00:00";
        let document = json!({"metadata-url": "/p2/%package%.json", "packages": {"a/b": [
            {"version": "1.0.0", "time": date, "published-time": date},
            {"version": "2.0.0", "time": date, "published-time": "never"},
            {"version": "3.0.0", "time": date},
        ]}});
        Ok(Some(document.to_string().into()))
    }
}

async fn assert_only_packagists_dates_are_trusted(h: &Harness) {
    let format = h.server.format("composer").unwrap();
    for (url, is_trusted) in [
        ("https://repo.packagist.org/", true),
        ("https://repo.packagist.org.example.org", false),
    ] {
        let upstream = h
            .server
            .foreign_upstream(url.to_owned(), Arc::new(DatedRepository));
        let package = format
            .fetch_package(&upstream, "a/b")
            .await
            .unwrap()
            .unwrap();
        let claimed = package
            .releases
            .iter()
            .map(|it| format.has_claimed_date(it));
        assert_eq!(Vec::from_iter(claimed), [!is_trusted, true, true], "{url}");
    }
}
