//! Conda channels.

mod client;
mod protocol;

use std::io::Read;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{tar, zip};
use registry_testkit::harness::checks::put;
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::{Value, json};

const BASE: &str = "/api/packages/alice/conda";

fn manifest(name: &str, version: &str) -> Value {
    json!({"name": name, "version": version, "build": "0", "build_number": 0, "subdir": "noarch", "noarch": "generic"})
}

fn conda_package(manifest: &Value, payload: &str) -> Vec<u8> {
    let part =
        |path: &str, text: &str| zstd::bulk::compress(&tar(&[(path, text.as_bytes())]), 1).unwrap();
    zip(&[
        (
            "info-x.tar.zst",
            &part("info/index.json", &manifest.to_string()),
        ),
        ("pkg-x.tar.zst", &part("payload", payload)),
    ])
}

fn tar_bz2(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let (archive, mut bytes) = (tar(entries), Vec::new());
    bzip2::read::BzEncoder::new(&archive[..], bzip2::Compression::fast())
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}

struct Conda;

impl Fixture for Conda {
    const TYPE: &'static str = "conda";

    fn similar_word() -> Option<&'static str> {
        None
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let (file, content) = (
            format!("{word}-{number}-0.conda"),
            conda_package(&manifest(word, number), payload),
        );
        Sample {
            request: put(&format!("{base}/{file}"), content.clone()),
            download: format!("{base}/noarch/{file}"),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/noarch/repodata.json")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let index: Value = serde_json::from_slice(&index.body).unwrap();
        let records = index["packages.conda"]
            .as_object()
            .unwrap()
            .values()
            .filter(|it| it["name"] == word);
        let mut versions =
            Vec::from_iter(records.map(|it| it["version"].as_str().unwrap().to_owned()));
        versions.sort_by_key(|it| (it.len(), it.clone()));
        versions
    }
}

shared_suite!(Conda, crate::registry_systems::ALL);
