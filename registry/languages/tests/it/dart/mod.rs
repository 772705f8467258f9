//! Dart packages and pub repositories.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{multipart, tar_gz};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/pub";

fn pubspec(name: &str, version: &str, rest: &str) -> String {
    format!("name: {name}\nversion: {version}\nenvironment: {{sdk: ^3.0.0}}\n{rest}\n")
}

fn archive(pubspec: &str, library: &str) -> Vec<u8> {
    tar_gz(&[
        ("pubspec.yaml", pubspec.as_bytes()),
        ("lib/lib.dart", library.as_bytes()),
    ])
}

fn upload(base: &str, content: &[u8]) -> Request {
    let request = Request::new("POST", &format!("{base}/api/packages/versions/new/upload"));
    multipart(request, &[], &[("file", "package.tar.gz", content)])
}

struct Pub;

impl Fixture for Pub {
    const TYPE: &'static str = "pub";

    fn name(word: &str) -> String {
        word.replace('-', "_")
    }

    fn similar_word() -> Option<&'static str> {
        Some("demo--lib")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = archive(&pubspec(&Self::name(word), number, ""), payload);
        Sample {
            request: upload(base, &content),
            download: format!("{}/files/{number}.tar.gz", Self::index(base, word)),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/api/packages/{}", Self::name(word))
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let listing = index.json();
        let versions = listing["versions"].as_array().unwrap().iter();
        let offered = versions.filter(|it| it["retracted"] != true);
        offered
            .map(|it| it["version"].as_str().unwrap().to_owned())
            .collect()
    }
}

shared_suite!(Pub, crate::registry_languages::ALL);
