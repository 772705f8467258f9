//! The audits of package managers.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::Request;
use serde_json::json;

use crate::review_images::harness::{Test, layer, rows};
use crate::review_images::upstream::{Upstream, gzip};

const BULK: &str = "/-/npm/v1/security/advisories/bulk";

async fn publish(t: &Test, owner: &str, name: &str) {
    let manifest = json!({"name": name, "version": "1.0.0"});
    let tarball = gzip(&layer(&[("package/package.json", manifest.to_string())]));
    let file = json!({"data": STANDARD.encode(&tarball), "length": tarball.len()});
    let body = json!({"name": name, "versions": {"1.0.0": manifest}, "_attachments": {format!("{name}-1.0.0.tgz"): file}});
    let request = Request::new("PUT", &format!("/api/packages/{owner}/npm/{name}"));
    let request = request
        .by(owner)
        .body("application/json", body.to_string().as_bytes());
    let response = t.h.forge.send(request).await;
    assert_eq!(response.status, 201, "{}", response.text());
}

#[tokio::test]
async fn npm_audits_are_relayed_without_private_names_and_never_pass_unchecked() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    t.remote("npm", &upstream.url).await;
    let all = json!({"name": "all", "type": "npm", "kind": "virtual", "remotes": ["npm"], "deny": ["@planned/*"]});
    t.registry(all).await;
    for (owner, name) in [
        ("alice", "internal"),
        ("carol", "@carol/hidden"),
        ("carol", "pad"),
    ] {
        publish(&t, owner, name).await;
    }
    let one = ["1.0.0"];
    let names = json!({"pad": one, "internal": one, "@carol/hidden": one, "@planned/x": one});
    let (path, body) = (format!("all{BULK}"), gzip(names.to_string().as_bytes()));
    assert_eq!(t.post(&path, &body).await.status, 405);
    for broken in ["<html>", r#"{"error": "down"}"#] {
        upstream.put(BULK, broken);
        assert_eq!(t.post(&path, &body).await.status, 502);
    }
    assert_eq!(t.post(&path, b"{\"pad\": 1}").await.status, 400);

    let url = "https://github.com/advisories/GHSA-a";
    let relayed = json!({"pad": [{"id": 1, "url": url, "severity": "high", "vulnerable_versions": ">= 0.1 <2.0.0"}]});
    upstream.put(BULK, gzip(relayed.to_string().as_bytes()));
    upstream.take_bodies();
    let response = t.post(&path, &body).await;
    assert_eq!(response.json(), relayed);
    assert!(format!("{:?}", response.header("npm-notice")).contains("3 of the packages"));
    assert_eq!(upstream.take_bodies(), r#"{"pad":["1.0.0"]}"#);

    let node = |version| json!({"version": version, "integrity": ""});
    let internal = json!({"version": "1.0.0", "integrity": "", "requires": {"pad": "1"}, "dependencies": {"pad": node("1.0.0")}});
    let project = json!({"version": "0.0.0", "requires": {"internal": "1", "pad": "2"}, "dependencies": {"internal": internal, "pad": node("2.0.0")}});
    let tree = json!({"requires": {"web": "0"}, "dependencies": {"web": project}}).to_string();
    let report = t
        .post("npm/-/npm/v1/security/audits", tree.as_bytes())
        .await
        .json();
    assert_eq!(
        report["advisories"]["1"]["findings"],
        json!([{"version": "1.0.0", "paths": ["web>internal>pad"]}])
    );
    assert_eq!(report["advisories"]["1"]["patched_versions"], ">=2.0.0");
    assert_eq!(report["metadata"]["vulnerabilities"]["high"], 1);
    assert_eq!(upstream.take_bodies(), r#"{"pad":["1.0.0","2.0.0"]}"#);

    t.advise(&[
        "GHSA-a|npm|pad|LOW|2.0.0",
        "X-1|npm|pad|MODERATE",
        "X-2|npm|pad|LOW|1.0.0",
    ])
    .await;
    let found = t.post(&path, &body).await.json();
    assert_eq!(rows(&found["pad"], &["severity"]), ["high", "moderate"]);
    upstream.put(BULK, "<html>");
    let found = t.post(&path, &body).await.json();
    assert_eq!(
        rows(&found["pad"], &["vulnerable_versions"]),
        ["<2.0.0", "*"]
    );
}

/// Offers a package with one advisory for NuGet, Composer and PyPI.
fn offer_advisories(upstream: &Upstream) {
    let kinds = [
        "VulnerabilityInfo/6.7.0",
        "RegistrationsBaseUrl",
        "PackageBaseAddress/3.0.0",
    ];
    upstream.json(
        "/index.json",
        &json!({"resources": [{"@id": "~/n", "@type": kinds}]}),
    );
    upstream.json("/n", &json!([{"@id": "~/page"}]));
    upstream.json(
        "/page",
        &json!({"lib": [{"url": "u", "severity": 1, "versions": "[1.0.0]"}]}),
    );
    let entry = json!({"id": "Lib", "version": "1.0.0", "vulnerabilities": [{"advisoryUrl": "u", "severity": "1"}]});
    upstream.json(
        "/n/lib/index.json",
        &json!({"items": [{"items": [{"catalogEntry": entry}]}]}),
    );
    upstream.json(
        "/packages.json",
        &json!({"metadata-url": "/p2/%package%.json", "security-advisories": {"api-url": "~/api"}}),
    );
    upstream.json(
        "/api",
        &json!({"advisories": {"a/lib": [{"advisoryId": "PKSA-1", "cve": "CVE-1-1"}]}}),
    );
    upstream.put(
        "/simple/lib/",
        "<a href='/lib-1.0.tar.gz'>lib-1.0.tar.gz</a><a href='/lib-2.0.tar.gz'>lib-2.0.tar.gz</a>",
    );
    upstream.json(
        "/pypi/lib/1.0/json",
        &json!({"vulnerabilities": [{"id": "PYSEC-1"}]}),
    );
}

#[tokio::test]
async fn nuget_composer_and_pypi_combine_both_sources() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    for (kind, path) in [("nuget", ""), ("composer", ""), ("pypi", "/simple")] {
        t.remote(kind, &format!("{}{path}", upstream.url)).await;
    }
    offer_advisories(&upstream);
    for (path, is_offered) in [("registries", true), ("packages", false)] {
        let request = Request::get(&format!("/api/{path}/alice/nuget/index.json"));
        assert_eq!(
            t.h.forge
                .send(request)
                .await
                .text()
                .contains("VulnerabilityInfo"),
            is_offered
        );
    }
    let unknown = t.read("pypi/pypi/lib/2.0/json").await.json();
    assert_eq!(unknown.get("vulnerabilities"), None);

    t.advise(&[
        "N-1|NuGet|Lib|CRITICAL|2.0.0",
        "CVE-1-1|Packagist|a/lib|LOW",
        "C-2|Packagist|a/lib|LOW|2",
        "P-1|PyPI|Lib|LOW|2.0.0",
    ])
    .await;
    let list = t.read("nuget/vulnerabilities/all.json").await.json();
    assert_eq!(rows(&list["lib"], &["versions"]), ["[1.0.0]", "(, 2.0.0)"]);
    let index = t.read("nuget/registration/lib/index.json").await.json();
    let listed = &index["items"][0]["items"][0]["catalogEntry"]["vulnerabilities"];
    assert_eq!(rows(listed, &["severity"]), ["1", "3"]);
    let audit = t
        .post("composer/security-advisories", b"packages%5B0%5D=a%2Flib")
        .await
        .json();
    assert_eq!(
        rows(&audit["advisories"]["a/lib"], &["advisoryId"]),
        ["PKSA-1", "OSV-C-2"]
    );
    for (version, ids) in [("1.0", "PYSEC-1 OSV-P-1"), ("2.0", "")] {
        let described = t
            .read(&format!("pypi/pypi/lib/{version}/json"))
            .await
            .json();
        assert_eq!(rows(&described["vulnerabilities"], &["id"]).join(" "), ids);
    }
}

#[tokio::test]
async fn an_unrelated_private_package_does_not_hide_the_advisories_of_a_public_one() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    t.remote("npm", &upstream.url).await;
    publish(&t, "carol", "@public/pad").await;
    let relayed =
        json!({"@public/pad": [{"id": 1, "severity": "high", "vulnerable_versions": "*"}]});
    upstream.json(BULK, &relayed);
    assert_eq!(
        t.post(&format!("npm{BULK}"), br#"{"@public/pad": ["1.0.0"]}"#)
            .await
            .json(),
        relayed
    );
}
