//! Rust crates.

mod client;
mod protocol;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::{Value, json};

const BASE: &str = "/api/packages/alice/cargo";

/// Builds a publish of any JSON and archive.
fn publish_request(base: &str, announced: &Value, archive: &[u8]) -> Request {
    let framed = |bytes: &[u8]| [&(bytes.len() as u32).to_le_bytes(), bytes].concat();
    let body = [framed(announced.to_string().as_bytes()), framed(archive)].concat();
    Request::new("PUT", &format!("{base}/api/v1/crates/new")).body("application/octet-stream", body)
}

/// Returns a manifest whose `[package]` table continues with `rest`.
fn manifest(name: &str, version: &str, rest: &str) -> String {
    format!("[package]\nname = \"{name}\"\nversion = \"{version}\"\nedition = \"2021\"\n{rest}\n")
}

/// Builds a crate and its publish.
fn crate_with(base: &str, name: &str, version: &str, rest: &str) -> Sample {
    let root = format!("{name}-{version}");
    let content = tar_gz(&[
        (
            &format!("{root}/Cargo.toml"),
            manifest(name, version, rest).as_bytes(),
        ),
        (&format!("{root}/src/lib.rs"), b""),
    ]);
    Sample {
        request: publish_request(base, &json!({"name": name, "vers": version}), &content),
        download: format!("{base}/api/v1/crates/{name}/{version}/download"),
        content,
    }
}

fn lines(index: &Response) -> Vec<Value> {
    assert_eq!(index.status, 200, "{}", index.text());
    Vec::from_iter(
        index
            .text()
            .lines()
            .map(|line| serde_json::from_str(line).unwrap()),
    )
}

struct Cargo;

impl Fixture for Cargo {
    const TYPE: &'static str = "cargo";

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        crate_with(base, word, number, &format!("# {payload}"))
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/{}/{}/{word}", &word[..2], &word[2..4])
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let offered = lines(index).into_iter().filter(|it| it["yanked"] == false);
        Vec::from_iter(offered.map(|it| it["vers"].as_str().unwrap().to_owned()))
    }
}

shared_suite!(Cargo, crate::registry_languages::ALL);
