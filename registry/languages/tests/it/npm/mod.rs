//! npm.

mod account;
mod addresses;
mod client;
mod protocol;
mod publish;
mod upstream;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::{Value, json};
use sha2::{Digest, Sha512};

const BASE: &str = "/api/packages/alice/npm";
const ABBREVIATED: &str = "application/vnd.npm.install-v1+json";

fn integrity(content: &[u8]) -> String {
    format!("sha512-{}", STANDARD.encode(Sha512::digest(content)))
}

/// Builds a tarball of a manifest and other files.
fn tarball(manifest: &Value, files: &[(&str, &[u8])]) -> Vec<u8> {
    let manifest = serde_json::to_vec_pretty(manifest).unwrap();
    tar_gz(&[&[("package/package.json", &manifest[..])][..], files].concat())
}

/// Builds the body with which npm publishes a tarball.
fn publication(name: &str, version: &str, tarball: &[u8]) -> Value {
    json!({
        "name": name,
        "access": null,
        "dist-tags": {"latest": version},
        "versions": {version: {
            "name": name,
            "version": version,
            "_npmVersion": "11.0.0",
            "dist": {"integrity": integrity(tarball)},
        }},
        "_attachments": {format!("{name}-{version}.tgz"): {
            "data": STANDARD.encode(tarball),
            "length": tarball.len(),
        }},
    })
}

/// Like [`publication`] for a package that has only a name and a version.
fn minimal(name: &str, version: &str) -> Value {
    let content = tarball(&json!({"name": name, "version": version}), &[]);
    publication(name, version, &content)
}

fn request(method: &str, path: &str, body: &Value) -> Request {
    Request::new(method, &format!("{BASE}/{path}")).json(body)
}

async fn publish(h: &Harness, name: &str, versions: &[&str]) {
    for version in versions {
        expect(
            201,
            h.send(request("PUT", name, &minimal(name, version))).await,
        );
    }
}

/// Changes alice's settings for packages.
async fn set_policy(h: &Harness, change: Value) {
    let patch = Request::new("PATCH", "/api/v1/packages/alice/-/settings");
    expect(200, h.forge.send(patch.by("alice").json(&change)).await);
}

async fn read(h: &Harness, path: &str) -> Value {
    expect(200, h.get(&format!("{BASE}/{path}")).await).json()
}

/// Returns the versions of a packument in the order of its text.
fn versions(packument: &Response) -> Vec<String> {
    let (text, body) = (packument.text(), packument.json());
    let mut versions = Vec::from_iter(body["versions"].as_object().unwrap().keys().cloned());
    versions.sort_by_key(|version| text.find(&format!("\"{version}\":{{")));
    versions
}

struct Npm;

impl Fixture for Npm {
    const TYPE: &'static str = "npm";

    fn name(word: &str) -> String {
        format!("@acme/{word}")
    }

    fn similar_word() -> Option<&'static str> {
        Some("Demo-Lib")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let name = Self::name(word);
        let manifest = json!({"name": name, "version": number});
        let content = tarball(&manifest, &[("package/payload", payload.as_bytes())]);
        let body = publication(&name, number, &content);
        Sample {
            request: Request::new("PUT", &Self::index(base, word)).json(&body),
            download: format!("{base}/{name}/-/{word}-{number}.tgz"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let mut body = minimal("@acme/demo-lib", "1.0.0");
        body["versions"]["1.0.0"]["dist"]["integrity"] = integrity(b"other").into();
        Some(Request::new("PUT", &Self::index(base, "demo-lib")).json(&body))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/@acme%2f{word}")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        versions(index)
    }
}

shared_suite!(Npm, crate::registry_languages::ALL);
shared_suite!(Npm, crate::registry_languages::ALL, remote: a_lost_file_of_a_remote_is_fetched_again);
