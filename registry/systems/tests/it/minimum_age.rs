//! The minimum age of all types whose publishers choose the dates in an index.

use std::time::Duration;

use platform_openpgp::SigningKey;
use registry_testkit::harness::archive::gzip;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{RemoteSettings, Settings, VirtualSettings};
use serde_json::{Value, json};

use super::distro::sha256;
use super::rpm;

const VERSIONS: [&str; 3] = ["1.0.0", "2.0.0", "3.0.0"];
const BACKDATED: &str = "1970-01-01T00:00:01+00:00";
const LONG_AGO: &[(&str, &str)] = &[("last-modified", "Thu, 01 Jan 1970 00:00:01 GMT")];

fn rpm_indexes(versions: &[&str], key: &SigningKey, now: u64) -> Vec<(String, Vec<u8>)> {
    let entries = String::from_iter(versions.iter().map(|it| {
        format!(
            r#"<package type="rpm"><name>lib</name><arch>noarch</arch><version epoch="0" ver="{it}" rel="1"/>
<checksum type="sha256">{}</checksum><time file="1" build="1"/><size package="5"/>
<location href="lib-{it}-0.conda"/></package>"#,
            sha256(it)
        )
    }));
    let primary = gzip(format!("<metadata>{entries}</metadata>").as_bytes());
    let hash = sha256(&primary);
    let repomd = format!(
        r#"<repomd><data type="primary"><checksum type="sha256">{hash}</checksum>
<location href="repodata/{hash}.xml.gz"/></data></repomd>"#
    );
    let signature = key.sign(repomd.as_bytes(), now).unwrap();
    vec![
        (format!("/noarch/repodata/{hash}.xml.gz"), primary),
        (
            "/noarch/repodata/repomd.xml.asc".to_owned(),
            signature.into(),
        ),
        ("/noarch/repodata/repomd.xml".to_owned(), repomd.into()),
    ]
}

/// Returns the path and the content of an index in which every version is backdated.
fn json_index(kind: &str, versions: &[&str]) -> (String, Vec<u8>) {
    let entries = versions.iter().map(|it| {
        let url = format!("/noarch/lib-{it}-0.conda");
        json!({"name": "lib", "version": it, "urls": [url], "dist": {"type": "zip", "url": url},
            "created": BACKDATED, "time": BACKDATED, "published-time": BACKDATED,
            "timestamp": 1, "indexed_timestamp": 1})
    });
    let (path, index) = match kind {
        "composer" => (
            "/p2/acme/lib.json",
            json!({"packages": {"acme/lib": Vec::from_iter(entries)}}),
        ),
        "helm" => (
            "/index.yaml",
            json!({"apiVersion": "v1", "entries": {"lib": Vec::from_iter(entries)}}),
        ),
        _ => {
            let files = versions.iter().map(|it| format!("lib-{it}-0.conda"));
            (
                "/noarch/repodata.json",
                json!({"packages.conda": Value::from_iter(files.zip(entries))}),
            )
        }
    };
    (path.to_owned(), index.to_string().into())
}

/// Returns the download paths of the versions that a registry lists, below its address and oldest first.
async fn offered(h: &Harness, kind: &str, base: &str) -> Vec<String> {
    let index = match kind {
        "composer" => "p2/acme/lib.json",
        "conda" => "noarch/repodata.json",
        "helm" => "index.yaml",
        _ => "noarch/repodata/repomd.xml",
    };
    let response = expect(200, h.get(&format!("{base}/{index}")).await);
    let mut paths = match kind {
        "composer" => {
            let index = response.json();
            let versions = index["packages"]["acme/lib"].as_array().unwrap().iter();
            let urls = versions.map(|it| it["dist"]["url"].as_str().unwrap());
            Vec::from_iter(urls.map(|it| it.split_once(base).unwrap().1.to_owned()))
        }
        "rpm" => {
            let primary = rpm::list(h, &format!("{base}/noarch"), "primary").await;
            Vec::from_iter(
                rpm::locations(&primary)
                    .iter()
                    .map(|it| format!("/noarch/{it}")),
            )
        }
        _ => {
            let text = response.text();
            let listed = VERSIONS
                .iter()
                .filter(|it| text.contains(&format!("lib-{it}")));
            Vec::from_iter(listed.map(|it| match kind {
                "helm" => format!("/lib-{it}.tgz"),
                _ => format!("/noarch/lib-{it}-0.conda"),
            }))
        }
    };
    paths.sort();
    paths
}

/// Creates a remote, and returns the addresses of two registries of it: without and with a minimum age.
async fn connect(h: &Harness, kind: &str, name: &str, remote: RemoteSettings) -> [String; 2] {
    let remote = h
        .create_registry(name, kind, Settings::Remote(remote))
        .await;
    for hours in [0, 2] {
        let rules = VirtualSettings {
            owners: vec![h.alice.id],
            remotes: vec![remote.id],
            minimum_age_hours: hours,
            ..VirtualSettings::default()
        };
        h.create_registry(&format!("{name}-{hours}"), kind, Settings::Virtual(rules))
            .await;
    }
    [0, 2].map(|hours| format!("/api/registries/alice/{name}-{hours}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backdated_version_waits_unless_the_server_vouches_for_its_age() {
    let formats = [
        super::ALL,
        registry_languages::ALL,
        registry_infrastructure::ALL,
    ];
    let (h, clock) = Harness::start_with_manual_clock(formats.concat().leak()).await;
    let now = h.forge.forge.db.now().seconds();
    let key = SigningKey::generate("Upstream", now).unwrap();
    let serve = |upstream: &StaticUpstream, kind: &str, count: usize, is_old: bool| {
        let indexes = match kind {
            "rpm" => rpm_indexes(&VERSIONS[..count], &key, now),
            _ => vec![json_index(kind, &VERSIONS[..count])],
        };
        for (path, content) in indexes {
            upstream.put_with(&path, if is_old { LONG_AGO } else { &[] }, content);
        }
    };
    let mut cases = Vec::new();
    for kind in ["composer", "conda", "helm", "rpm"] {
        for is_old in [false, true] {
            let upstream = StaticUpstream::start().await;
            upstream.put(
                "/packages.json",
                r#"{"metadata-url": "/p2/%package%.json"}"#,
            );
            // All types name the same files, because conda's index cannot name others.
            for version in VERSIONS {
                upstream.put_with(&format!("/noarch/lib-{version}-0.conda"), LONG_AGO, version);
            }
            serve(&upstream, kind, 2, is_old);
            let remote = RemoteSettings {
                url: upstream.url.clone(),
                signing_key: if kind == "rpm" {
                    key.public_text().unwrap()
                } else {
                    String::new()
                },
                max_age_seconds: 0,
                ..RemoteSettings::default()
            };
            let [open, guarded] = connect(&h, kind, &format!("{kind}-{is_old}"), remote).await;
            // The first version is cached before any date is recorded, as on an upgraded site.
            let paths = offered(&h, kind, &open).await;
            expect(200, h.get(&format!("{open}{}", paths[0])).await);

            let count = if is_old { 2 } else { 1 };
            assert_eq!(
                offered(&h, kind, &guarded).await,
                paths[..count],
                "{guarded}"
            );
            expect(200, h.get(&format!("{guarded}{}", paths[0])).await);
            let status = h.get(&format!("{guarded}{}", paths[1])).await.status;
            assert!(
                matches!((is_old, status), (true, 200) | (false, 403 | 404)),
                "{guarded}: {status}"
            );
            serve(&upstream, kind, 3, false);
            cases.push((kind, guarded, upstream));
        }
    }
    for count in [2, 3] {
        h.forge.run_jobs().await;
        clock.advance(Duration::from_secs(3 * 3600));
        for (kind, guarded, _) in &cases {
            assert_eq!(offered(&h, kind, guarded).await.len(), count, "{guarded}");
        }
    }
}
