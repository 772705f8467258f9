//! Composer.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::zip;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::{Value, json};

const BASE: &str = "/api/packages/alice/composer";

fn package(manifest: &Value) -> Vec<u8> {
    zip(&[("composer.json", manifest.to_string().as_bytes())])
}

fn put(base: &str, version: &str, archive: Vec<u8>) -> Request {
    Request::new("PUT", &format!("{base}?version={version}")).body("application/zip", archive)
}

async fn publish(h: &Harness, version: &str, manifest: &Value) {
    expect(201, h.send(put(BASE, version, package(manifest))).await);
}

/// Starts an upstream in Packagist's shape with `public/log`, and another host with its archives.
async fn start_packagist() -> [StaticUpstream; 2] {
    let (packagist, host) = (StaticUpstream::start().await, StaticUpstream::start().await);
    let dist = |reference: &str| {
        let source = format!("<?php echo '[{reference}]';");
        host.put(
            &format!("/zipball/{reference}"),
            zip(&[("log-abc/log.php", source.as_bytes())]),
        );
        json!({"type": "zip", "url": format!("{}/zipball/{reference}", host.url), "reference": reference, "shasum": ""})
    };
    let first = |version: &str, reference: &str| {
        json!({
            "name": "public/log", "version": version, "time": "2024-05-01T12:00:00+00:00", "dist": dist(reference),
            "autoload": {"files": ["log.php"]}, "require": {"php": ">=99"}, "notification-url": host.url,
            "source": {"type": "git", "url": host.url, "reference": reference},
        })
    };
    let releases = json!([
        first("v3.0.0", "c3"),
        {"version": "2.0.0", "dist": dist("c2"), "require": "__unset"},
        {"version": "not a version"},
        {"version": "1.1.0", "dist": {"type": "path", "url": "/etc"}},
        {"version": "1.0.0", "dist": null},
    ]);
    for (file, versions) in [
        ("log", releases),
        ("log~dev", json!([first("dev-feature/x", "d1")])),
    ] {
        let metadata = json!({"minified": "composer/2.0", "packages": {"public/log": versions}});
        packagist.put(&format!("/p2/public/{file}.json"), metadata.to_string());
    }
    packagist.put(
        "/packages.json",
        r#"{"packages": [], "metadata-url": "/p2/%package%.json"}"#,
    );
    [packagist, host]
}

struct Packages;

impl Fixture for Packages {
    const TYPE: &'static str = "composer";

    fn name(word: &str) -> String {
        format!("acme/{word}")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = package(&json!({"name": Self::name(word), "description": payload}));
        Sample {
            request: put(base, number, content.clone()),
            download: format!("{base}/files/acme%2F{word}/{number}/acme-{word}.{number}.zip"),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/p2/acme/{word}.json")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let index = index.json();
        let versions = index["packages"][Self::name(word)].as_array().unwrap();
        versions
            .iter()
            .rev()
            .map(|it| it["version"].as_str().unwrap().to_owned())
            .collect()
    }
}

shared_suite!(Packages, crate::registry_languages::ALL);
