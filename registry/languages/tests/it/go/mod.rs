//! Go modules.

mod client;
mod protocol;
mod repository;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::zip;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/go";

/// Builds the zip of `MODULE@VERSION`.
fn module(id: &str, files: &[(&str, &str)]) -> Vec<u8> {
    let files = Vec::from_iter(
        files
            .iter()
            .map(|(path, text)| (format!("{id}/{path}"), text)),
    );
    zip(&Vec::from_iter(
        files
            .iter()
            .map(|(path, text)| (path.as_str(), text.as_bytes())),
    ))
}

fn put(base: &str, zip: Vec<u8>) -> Request {
    Request::new("PUT", &format!("{base}/upload")).body("application/zip", zip)
}

/// Asserts the status of each path below `base`, and a part of its body.
async fn assert_responses(h: &Harness, base: &str, cases: &[(&str, u16, &str)]) {
    for (path, status, part) in cases {
        let response = h.get(&format!("{base}/{path}")).await;
        let text = String::from_utf8_lossy(&response.body);
        assert!(
            response.status == *status && text.contains(part),
            "{path}: {} {text}",
            response.status
        );
    }
}

async fn list(h: &Harness, base: &str, path: &str) -> String {
    let list = expect(200, h.get(&format!("{base}/{path}/@v/list")).await);
    list.text().trim_end().replace('\n', " ")
}

struct Modules;

impl Fixture for Modules {
    const TYPE: &'static str = "go";

    fn name(word: &str) -> String {
        format!("example.org/{word}")
    }

    fn version(number: &str) -> String {
        format!(
            "v{number}{}",
            if number.starts_with("1.") {
                ""
            } else {
                "+incompatible"
            }
        )
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let (name, version) = (Self::name(word), Self::version(number));
        let content = module(&format!("{name}@{version}"), &[("payload", payload)]);
        Sample {
            request: put(base, content.clone()),
            download: format!("{base}/{name}/@v/{version}.zip"),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/{}/@v/list", Self::name(word))
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        index
            .text()
            .lines()
            .map(|it| it[1..].replace("+incompatible", ""))
            .collect()
    }
}

// The shared test of private packages expects 401, which would stop the go command, and the one of
// deleted versions protects the pattern `2.*`, which lacks the `v`. `protocol` covers both subjects.
shared_suite!(Modules, crate::registry_languages::ALL, local:
    versions_are_listed_in_order_and_fetched_whole_or_by_range
    yanked_versions_are_not_offered_but_stay_downloadable
    a_version_is_published_once
    a_wrong_hash_or_a_similar_name_stores_nothing
    publishing_needs_the_right_token
    a_frontend_that_dies_while_publishing_leaves_all_or_nothing
);
shared_suite!(Modules, crate::registry_languages::ALL, fuzz: mutated_uploads_are_refused_or_served);
shared_suite!(Modules, crate::registry_languages::ALL, mutated_upstreams);
shared_suite!(Modules, crate::registry_languages::ALL, local_names);
shared_suite!(Modules, crate::registry_languages::ALL, remote:
    a_remote_serves_from_its_cache_while_the_upstream_is_down
    a_virtual_registry_applies_patterns_and_the_minimum_age
);
