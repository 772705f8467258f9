//! Upstreams in the shape that `helm repo index` writes.

use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{RemoteSettings, Settings, VirtualSettings};

use super::{index, sha256, versions};

/// Returns an entry of the chart `web`. `rest` has further fields.
fn entry(version: &str, url: &str, rest: &str) -> String {
    format!("  - name: web\n    version: {version}\n    urls:\n    - {url}\n    {rest}\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn charts_on_other_hosts_are_served_and_malformed_entries_are_skipped() {
    let (h, upstream, other) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        StaticUpstream::start().await,
        StaticUpstream::start().await,
    );
    let digest = format!("digest: {}", sha256(b"chart"));
    let entries = [
        entry(
            "v3.0.0",
            &format!("{}/releases/web.tgz", other.url),
            &digest,
        ),
        entry(
            "2.0.0",
            "charts/web-2.0.0.tgz",
            "created: 2024-05-01T14:00:00.123456789+02:00\n    appVersion: 5",
        ),
        entry("1.0.0", "/damaged.tgz", &digest),
        entry("1.0.0", "again.tgz", ""),
        entry("0.9.0", "oci://registry.example.org/web:0.9.0", ""),
        entry("0.8.0", "a.tgz", "keywords: {a: b}"),
        entry("0.7.0", "a.tgz", "digest: short"),
        entry("0.6.0", "a.tgz", "removed: true"),
        entry("latest", "a.tgz", ""),
        "  - null\n  - {name: other, version: 0.5.0, urls: [a.tgz]}\n  broken: 1\n  empty:\n"
            .to_owned(),
    ];
    upstream.put(
        "/stable/index.yaml",
        format!("apiVersion: v1\nentries:\n  web:\n{}", entries.concat()),
    );
    upstream.put("/stable/charts/web-2.0.0.tgz", "relative");
    upstream.put("/damaged.tgz", "damaged");
    other.put("/releases/web.tgz", "chart");
    other.put("/releases/web.tgz.prov", "signed");
    let all = h
        .virtual_registry(
            "helm",
            &format!("{}/stable", upstream.url),
            VirtualSettings::default(),
        )
        .await;

    let entries = &index(&h, &all).await["entries"];
    assert_eq!(entries.as_object().unwrap().len(), 1);
    assert_eq!(
        versions(&entries["web"]),
        ["v3.0.0", "2.0.0", "1.0.0", "0.9.0"]
    );
    assert_eq!(entries["web"][0]["urls"][0], "web-v3.0.0.tgz");
    assert_eq!(entries["web"][1]["created"], "2024-05-01T12:00:00Z");
    assert_eq!(entries["web"][1]["appVersion"], "5");
    for (file, status, content) in [
        ("web-1.0.0.tgz", 502, "checksum"),
        ("web-v3.0.0.tgz", 200, "chart"),
        ("web-v3.0.0.tgz.prov", 200, "signed"),
        ("web-2.0.0.tgz", 200, "relative"),
        ("web-2.0.0.tgz.prov", 404, "no file"),
    ] {
        let text = expect(status, h.get(&format!("{all}/{file}")).await).text();
        assert!(text.contains(content), "{file}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_without_a_readable_index_is_reported() {
    let (h, upstream) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        StaticUpstream::start().await,
    );
    let settings = RemoteSettings {
        url: upstream.url.clone(),
        max_age_seconds: 0,
        ..RemoteSettings::default()
    };
    h.create_registry("remote", "helm", Settings::Remote(settings))
        .await;
    let bomb = format!(
        "apiVersion: v1\na: &a {}\nb: [{}]",
        "x".repeat(4 << 20),
        "*a, ".repeat(50)
    );
    for (body, cause) in [
        (None, "no index.yaml"),
        (Some("entries: <html>"), "is invalid"),
        (Some(bomb.as_str()), "is invalid"),
    ] {
        if let Some(body) = body {
            upstream.put("/index.yaml", body);
        }
        let response = expect(502, h.get("/api/registries/alice/remote/index.yaml").await);
        assert!(response.text().contains(cause), "{}", response.text());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: reads an index of 35 MB"]
async fn an_index_beyond_the_limits_of_a_manifest_is_read() {
    let (h, upstream) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        StaticUpstream::start().await,
    );
    let rest = format!(
        "description: {}\n    keywords: [a, b, c, d, e, f]\n    maintainers:\n    - {{name: alice, email: a}}",
        "word ".repeat(200),
    );
    let mut yaml = "apiVersion: v1\nentries:\n".to_owned();
    for chart in 0..100 {
        let entries =
            String::from_iter((0..300).map(|n| entry(&format!("1.{n}.0"), "a.tgz", &rest)));
        yaml += &format!("  web:\n{entries}").replace("web", &format!("web{chart}"));
    }
    assert!(yaml.len() > 30 << 20);
    upstream.put_with("/index.yaml", &[("etag", "\"1\"")], yaml);
    upstream.put("/a.tgz", "chart");
    let all = h
        .virtual_registry("helm", &upstream.url, VirtualSettings::default())
        .await;
    let index = expect(200, h.get(&format!("{all}/index.yaml")).await).json();
    assert_eq!(versions(&index["entries"]["web99"]).len(), 300);
    assert_eq!(
        h.get(&format!("{all}/web99-1.299.0.tgz")).await.text(),
        "chart"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn charts_at_oci_addresses_are_verified_and_cached() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let (upstream, registry) = (StaticUpstream::start().await, StaticUpstream::start().await);
    let layer = |kind: &str, content: &str| {
        let digest = format!("sha256:{}", sha256(content.as_bytes()));
        registry.put(&format!("/v2/charts/web/blobs/{digest}"), content);
        registry.put(&format!("/v2/damaged/blobs/{digest}"), "other");
        serde_json::json!({"mediaType": format!("application/vnd.cncf.helm.chart.{kind}"), "digest": digest})
    };
    let layers = [
        layer("provenance.v1.prov", "signed"),
        layer("content.v1.tar+gzip", "chart"),
    ];
    let manifest = serde_json::json!({"layers": layers}).to_string();
    for path in [
        "charts/web/manifests/a",
        "charts/web/manifests/4.0.0_b",
        "damaged/manifests/a",
    ] {
        registry.put(&format!("/v2/{path}"), manifest.clone());
    }
    let oci = registry.url.replace("http", "oci");
    let entries = [
        ("4.0.0+b", "charts/web", "chart"),
        ("3.0.0", "charts/web:a", &manifest),
        ("2.0.0", "charts/web:a", "other"),
        ("1.0.0", "damaged:a", "chart"),
    ]
    .map(|(version, path, hashed)| {
        entry(
            version,
            &format!("{oci}/{path}"),
            &format!("digest: sha256:{}", sha256(hashed.as_bytes())),
        )
    });
    upstream.put(
        "/index.yaml",
        format!("apiVersion: v1\nentries:\n  web:\n{}", entries.concat()),
    );
    let all = h
        .virtual_registry("helm", &upstream.url, VirtualSettings::default())
        .await;
    assert_eq!(
        index(&h, &all).await["entries"]["web"][1]["urls"][0],
        "web-3.0.0.tgz"
    );
    for (file, status, content) in [
        ("web-4.0.0+b.tgz", 200, "chart"),
        ("web-3.0.0.tgz", 200, "chart"),
        ("web-3.0.0.tgz.prov", 200, "signed"),
        ("web-2.0.0.tgz", 502, "checksum"),
        ("web-1.0.0.tgz", 502, "checksum"),
    ] {
        let text = expect(status, h.get(&format!("{all}/{file}")).await).text();
        assert!(text.contains(content), "{file}: {text}");
    }
    registry.set_down(true);
    assert_eq!(h.get(&format!("{all}/web-3.0.0.tgz")).await.text(), "chart");
}
