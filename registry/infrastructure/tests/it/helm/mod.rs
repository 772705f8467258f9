//! Helm.

mod client;
mod protocol;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::Value;
use sha2::{Digest, Sha256};

const BASE: &str = "/api/packages/alice/helm";

/// Returns a `Chart.yaml`. `rest` has further fields.
fn manifest(name: &str, version: &str, rest: &str) -> String {
    format!("apiVersion: v2\nname: {name}\nversion: {version}\n{rest}")
}

fn chart(name: &str, version: &str, rest: &str) -> Vec<u8> {
    tar_gz(&[("chart/Chart.yaml", manifest(name, version, rest).as_bytes())])
}

fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

/// Returns a provenance file whose signature is not a real one.
fn provenance(name: &str, version: &str, archive: &[u8]) -> Vec<u8> {
    let text = format!(
        "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA512\n\n{}\n...\nfiles:\n  {name}-{version}.tgz: sha256:{}\n\
         -----BEGIN PGP SIGNATURE-----\n\nAAAA\n-----END PGP SIGNATURE-----",
        manifest(name, version, "keywords:\n- - escaped\n"),
        sha256(archive),
    );
    text.into_bytes()
}

fn post(base: &str, route: &str) -> Request {
    Request::new("POST", &format!("{base}/api/{route}"))
}

fn upload_request(route: &str, body: Vec<u8>) -> Request {
    post(BASE, route).body("application/x-www-form-urlencoded", body)
}

async fn upload(h: &Harness, chart: Vec<u8>) {
    expect(201, h.send(upload_request("charts", chart)).await);
}

/// Returns the index, which must mean the same as YAML and as JSON.
async fn index(h: &Harness, base: &str) -> Value {
    let response = expect(200, h.get(&format!("{base}/index.yaml")).await);
    let index: Value = registry_common::parse::yaml("the index", &response.body).unwrap();
    assert_eq!(index, response.json());
    index
}

fn versions(entries: &Value) -> Vec<String> {
    let entries = entries.as_array().into_iter().flatten();
    Vec::from_iter(entries.map(|it| it["version"].as_str().unwrap().to_owned()))
}

struct Charts;

impl Fixture for Charts {
    const TYPE: &'static str = "helm";

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = chart(word, number, &format!("description: {payload}\n"));
        Sample {
            request: post(base, "charts").body("application/gzip", content.clone()),
            download: format!("{base}/{word}-{number}.tgz"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let files: [(&str, &str, &[u8]); 2] = [
            ("chart", "a.tgz", &chart("demo-lib", "1.0.0", "")),
            (
                "prov",
                "a.tgz.prov",
                &provenance("demo-lib", "1.0.0", b"other"),
            ),
        ];
        Some(registry_testkit::harness::archive::multipart(
            post(base, "charts"),
            &[],
            &files,
        ))
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/index.yaml")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        versions(&index.json()["entries"][word])
            .into_iter()
            .rev()
            .collect()
    }
}

shared_suite!(Charts, crate::registry_infrastructure::ALL);
