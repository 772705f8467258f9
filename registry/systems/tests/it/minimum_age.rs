//! The minimum age of the types whose publishers choose the dates in an index, or can replace content.

use std::time::Duration;

use platform_openpgp::SigningKey;
use registry_testkit::harness::archive::{gunzip, gzip};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{Remote, RemoteSettings, Settings, VirtualSettings};
use serde_json::{Value, json};

use super::distro::sha256;
use super::rpm;

const VERSIONS: [&str; 3] = ["1.0.0", "2.0.0", "3.0.0"];
const BACKDATED: &str = "1970-01-01T00:00:01+00:00";
const LONG_AGO: &[(&str, &str)] = &[("last-modified", "Thu, 01 Jan 1970 00:00:01 GMT")];

/// Versions, each with the content of its file.
type Entries<'a> = [(&'a str, &'a str)];

/// Returns a suite that has `amd64`, and with `has_arm` the same files for `arm64` too.
fn debian_indexes(
    entries: &Entries<'_>,
    has_arm: bool,
    key: &SigningKey,
    now: u64,
) -> Vec<(String, Vec<u8>)> {
    let (mut release, mut files) = ("Suite: stable\nSHA256:\n".to_owned(), Vec::new());
    for architecture in ["amd64"].into_iter().chain(has_arm.then_some("arm64")) {
        let text = String::from_iter(entries.iter().map(|(version, content)| {
            format!(
                "Package: lib\nVersion: {version}\nArchitecture: {architecture}\n\
                 Filename: noarch/lib-{version}-0.conda\nSize: 5\nSHA256: {}\n\n",
                sha256(content)
            )
        }));
        let (path, bytes) = (
            format!("main/binary-{architecture}/Packages.gz"),
            gzip(text.as_bytes()),
        );
        release += &format!(" {} {} {path}\n", sha256(&bytes), bytes.len());
        files.push((format!("/dists/stable/{path}"), bytes));
    }
    let signed = key.clearsign(&release, now).unwrap();
    files.push(("/dists/stable/InRelease".to_owned(), signed.into()));
    files
}

fn rpm_indexes(versions: &Entries<'_>, key: &SigningKey, now: u64) -> Vec<(String, Vec<u8>)> {
    let entries = String::from_iter(versions.iter().map(|(it, content)| {
        format!(
            r#"<package type="rpm"><name>lib</name><arch>noarch</arch><version epoch="0" ver="{it}" rel="1"/>
<checksum type="sha256">{}</checksum><time file="1" build="1"/><size package="5"/>
<location href="lib-{it}-0.conda"/></package>"#,
            sha256(content)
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
fn json_index(kind: &str, versions: &Entries<'_>) -> (String, Vec<u8>) {
    let entries = versions.iter().map(|(it, content)| {
        let (url, hash) = (format!("/noarch/lib-{it}-0.conda"), sha256(content));
        json!({"name": "lib", "version": it, "urls": [url], "digest": hash, "sha256": hash,
            "dist": {"type": "zip", "url": format!("/commits/{hash}"), "reference": hash},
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
            let files = versions.iter().map(|(it, _)| format!("lib-{it}-0.conda"));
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
        "debian" => "dists/stable/InRelease",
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
        "debian" => {
            let mut paths = Vec::new();
            for architecture in ["amd64", "arm64"] {
                let path = format!("{base}/dists/stable/main/binary-{architecture}/Packages.gz");
                let text =
                    String::from_utf8(gunzip(&expect(200, h.get(&path).await).body)).unwrap();
                let files = text.lines().filter_map(|it| it.strip_prefix("Filename: "));
                paths.extend(files.map(|it| format!("/{it}")));
            }
            paths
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

/// Returns the distinct contents of the files that a registry lists.
async fn offered_contents(h: &Harness, kind: &str, base: &str) -> Vec<String> {
    let mut contents = Vec::new();
    for path in offered(h, kind, base).await {
        contents.push(expect(200, h.get(&format!("{base}{path}")).await).text());
    }
    contents.dedup();
    contents
}

/// Serves the files of `entries` and their index. Only a changed Debian suite has `arm64`.
fn serve(
    upstream: &StaticUpstream,
    kind: &str,
    entries: &Entries<'_>,
    (key, now): (&SigningKey, u64),
    is_old: bool,
) {
    upstream.put(
        "/packages.json",
        r#"{"metadata-url": "/p2/%package%.json"}"#,
    );
    for (version, content) in entries {
        let headers = if version == content { LONG_AGO } else { &[] };
        // The other types name conda's files, because its index cannot name others.
        upstream.put_with(&format!("/noarch/lib-{version}-0.conda"), headers, *content);
        upstream.put_with(&format!("/commits/{}", sha256(content)), headers, *content);
    }
    let indexes = match kind {
        "debian" => debian_indexes(entries, entries.iter().any(|it| it.0 != it.1), key, now),
        "rpm" => rpm_indexes(entries, key, now),
        _ => vec![json_index(kind, entries)],
    };
    for (path, content) in indexes {
        upstream.put_with(&path, if is_old { LONG_AGO } else { &[] }, content);
    }
}

/// Creates a remote, and returns it with the addresses of two registries of it: without and with a minimum age.
async fn connect(
    h: &Harness,
    kind: &str,
    name: &str,
    upstream: &StaticUpstream,
    key: &SigningKey,
) -> (Remote, [String; 2]) {
    let remote = RemoteSettings {
        url: upstream.url.clone(),
        signing_key: match kind {
            "debian" | "rpm" => key.public_text().unwrap(),
            _ => String::new(),
        },
        max_age_seconds: 0,
        ..RemoteSettings::default()
    };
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
    let addresses = [0, 2].map(|hours| format!("/api/registries/alice/{name}-{hours}"));
    (
        h.server.upstreams.remotes(&remote).await.unwrap().remove(0),
        addresses,
    )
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
    let entries = VERSIONS.map(|it| (it, it));
    let mut cases = Vec::new();
    for kind in ["composer", "conda", "helm", "rpm"] {
        for is_old in [false, true] {
            let upstream = StaticUpstream::start().await;
            serve(&upstream, kind, &entries[..2], (&key, now), is_old);
            let name = format!("{kind}-{is_old}");
            let (_, [open, guarded]) = connect(&h, kind, &name, &upstream, &key).await;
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
            serve(&upstream, kind, &entries, (&key, now), false);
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

#[tokio::test(flavor = "multi_thread")]
async fn replaced_content_waits_while_the_cached_file_stays_available() {
    let formats = [
        super::ALL,
        registry_languages::ALL,
        registry_infrastructure::ALL,
    ];
    let (h, clock) = Harness::start_with_manual_clock(formats.concat().leak()).await;
    let now = h.forge.forge.db.now().seconds();
    let key = SigningKey::generate("Upstream", now).unwrap();
    let original = [("1.0.0", "1.0.0"), ("2.0.0", "2.0.0")];
    let replaced = [("1.0.0", "new 1"), ("2.0.0", "new 2")];
    let mut cases = Vec::new();
    for kind in ["composer", "conda", "debian", "helm", "rpm"] {
        let upstream = StaticUpstream::start().await;
        let (remote, [_, base]) = connect(&h, kind, kind, &upstream, &key).await;
        // Debian's index is new, and only a record as release 1.1.0 wrote it shows that its versions are old.
        serve(&upstream, kind, &original, (&key, now), kind != "debian");
        if kind == "debian" {
            let name = "first-seen catalog stable amd64,arm64";
            let record = r#"{"lib 1.0.0":1000,"lib 2.0.0":1000}"#;
            let upstreams = &h.server.upstreams;
            upstreams
                .cache_bytes(&remote.scope, name, "", record.into())
                .await
                .unwrap();
        }
        let paths = offered(&h, kind, &base).await;
        assert_eq!(paths.len(), 2, "{kind}");
        let [cached, uncached] = [0, 1].map(|at| format!("{base}{}", paths[at]));
        assert_eq!(expect(200, h.get(&cached).await).text(), "1.0.0", "{kind}");

        serve(&upstream, kind, &replaced, (&key, now), false);
        let count = usize::from(kind != "conda");
        assert_eq!(offered(&h, kind, &base).await, paths[..count], "{kind}");
        assert_eq!(expect(200, h.get(&cached).await).text(), "1.0.0", "{kind}");
        let status = h.get(&uncached).await.status;
        assert!(matches!(status, 403 | 404), "{kind}: {status}");
        cases.push((kind, base, upstream));
    }
    h.forge.run_jobs().await;
    clock.advance(Duration::from_secs(3 * 3600));
    for (kind, base, _) in &cases {
        assert_eq!(
            offered_contents(&h, kind, base).await,
            ["new 1", "new 2"],
            "{kind}"
        );
    }
}

/// Serves an old index without digests that lists `lib` 1.0.0. Returns the path of its file there, and in a registry.
fn serve_without_digests(
    upstream: &StaticUpstream,
    kind: &str,
    host: &str,
) -> (&'static str, &'static str) {
    let put = |path, index: &str| upstream.put_with(path, LONG_AGO, index.to_owned());
    let url = format!("{host}/lib.zip");
    match kind {
        "composer" => {
            let version = json!({"name": "acme/lib", "version": "1.0.0", "dist": {"type": "zip", "url": url}});
            put(
                "/packages.json",
                r#"{"metadata-url": "/p2/%package%.json"}"#,
            );
            put(
                "/p2/acme/lib.json",
                &json!({"packages": {"acme/lib": [version]}}).to_string(),
            );
            ("/lib.zip", "")
        }
        "cran" => {
            upstream.put_with(
                "/src/contrib/PACKAGES.gz",
                LONG_AGO,
                gzip(b"Package: lib\nVersion: 1.0.0\n"),
            );
            (
                "/src/contrib/lib_1.0.0.tar.gz",
                "/src/contrib/lib_1.0.0.tar.gz",
            )
        }
        "helm" => {
            let entries = json!({"lib": [{"name": "lib", "version": "1.0.0", "urls": [url]}]});
            put(
                "/index.yaml",
                &json!({"apiVersion": "v1", "entries": entries}).to_string(),
            );
            ("/lib.zip", "/lib-1.0.0.tgz")
        }
        "luarocks" => {
            put(
                "/manifest",
                r#"repository = { lib = { ["1.0.0-1"] = { { arch = "src" } } } }"#,
            );
            ("/lib-1.0.0-1.src.rock", "/lib-1.0.0-1.src.rock")
        }
        _ => {
            put("/.well-known/terraform.json", r#"{"modules.v1": "/v1/"}"#);
            put(
                "/v1/acme/lib/aws/versions",
                r#"{"modules": [{"versions": [{"version": "1.0.0"}]}]}"#,
            );
            put(
                "/v1/acme/lib/aws/1.0.0/download",
                &json!({"location": url}).to_string(),
            );
            ("/lib.zip", "/modules/acme/lib/aws/1.0.0/module.zip")
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_without_a_digest_is_dated_when_it_is_downloaded() {
    let formats = [registry_languages::ALL, registry_infrastructure::ALL];
    let (h, clock) = Harness::start_with_manual_clock(formats.concat().leak()).await;
    let key = SigningKey::generate("Upstream", 0).unwrap();
    let (publisher, mut waiting) = (StaticUpstream::start().await, Vec::new());
    for kind in ["composer", "cran", "helm", "luarocks", "terraform"] {
        for case in ["old", "replaced", "backdated"] {
            if case == "backdated" && matches!(kind, "cran" | "luarocks") {
                continue;
            }
            let upstream = StaticUpstream::start().await;
            let host = if case == "backdated" {
                &publisher
            } else {
                &upstream
            };
            let (file, path) = serve_without_digests(&upstream, kind, &host.url);
            host.put_with(file, if case == "replaced" { &[] } else { LONG_AGO }, case);
            let (_, [_, base]) =
                connect(&h, kind, &format!("{kind}-{case}"), &upstream, &key).await;
            let path = match path {
                "" => format!("{base}{}", offered(&h, kind, &base).await[0]),
                path => format!("{base}{path}"),
            };
            if case == "old" {
                assert_eq!(expect(200, h.get(&path).await).text(), case);
            } else {
                let refusal = expect(403, h.get(&path).await).text();
                assert!(refusal.contains("the content of"), "{path}: {refusal}");
                waiting.push((path, case, upstream));
            }
        }
    }
    clock.advance(Duration::from_secs(3 * 3600));
    for (path, case, _upstream) in waiting {
        assert_eq!(expect(200, h.get(&path).await).text(), case);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_module_that_clients_would_download_directly_is_refused() {
    let h = Harness::start(registry_infrastructure::ALL).await;
    let (key, upstream) = (
        SigningKey::generate("Upstream", 0).unwrap(),
        StaticUpstream::start().await,
    );
    serve_without_digests(&upstream, "terraform", &format!("git::{}", upstream.url));
    let (_, [open, guarded]) = connect(&h, "terraform", "modules", &upstream, &key).await;
    let path = "modules/acme/lib/aws/1.0.0/download";
    expect(204, h.get(&format!("{open}/{path}")).await);
    let refusal = expect(403, h.get(&format!("{guarded}/{path}")).await);
    assert!(refusal.text().contains("minimum_age_exempt"));
}
