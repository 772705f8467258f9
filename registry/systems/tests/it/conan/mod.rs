//! Conan recipes and binaries.

mod client;
mod protocol;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::checks::put;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/conan";

/// Returns the revisions of the recipe or binary at a path, the latest first.
async fn revisions(h: &Harness, path: &str) -> Vec<String> {
    let list = expect(200, h.get(&format!("{path}/revisions")).await).json();
    let list = list["revisions"].as_array().unwrap().iter();
    Vec::from_iter(list.map(|it| it["revision"].as_str().unwrap().to_owned()))
}

/// Revisions with only an empty manifest, since the shared tests publish with one request.
struct Recipes;

impl Fixture for Recipes {
    const TYPE: &'static str = "conan";

    fn version(number: &str) -> String {
        format!("{number}#r1")
    }

    fn upstream_version(number: &str) -> String {
        number.to_owned()
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let download =
            format!("{base}/v2/conans/{word}/{number}/_/_/revisions/r1/files/conanmanifest.txt");
        let time: u64 = payload.bytes().map(u64::from).sum();
        let content = format!("{time:012}\n").into_bytes();
        Sample {
            request: put(&download, content.clone()),
            download,
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let request = Self::sample(base, "demo-lib", "1.0.0", "wrong").request;
        Some(request.header("X-Checksum-Sha1", &"0".repeat(40)))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/v2/conans/search?q={word}/*")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let found: Vec<String> = serde_json::from_value(index.json()["results"].take()).unwrap();
        Vec::from_iter(found.iter().map(|it| it[word.len() + 1..].to_owned()))
    }
}

// A revision can be uploaded again, also after its removal, so `protocol` tests those cases.
shared_suite!(Recipes, crate::registry_systems::ALL, local:
    versions_are_listed_in_order_and_fetched_whole_or_by_range
    yanked_versions_are_not_offered_but_stay_downloadable
    a_wrong_hash_or_a_similar_name_stores_nothing
    publishing_needs_the_right_token
    private_packages_are_hidden_and_public_files_are_cacheable
);
shared_suite!(Recipes, crate::registry_systems::ALL, fuzz: mutated_uploads_are_refused_or_served);
shared_suite!(Recipes, crate::registry_systems::ALL, remote:
    a_remote_serves_from_its_cache_while_the_upstream_is_down
    a_virtual_registry_applies_patterns_and_the_minimum_age
);
shared_suite!(Recipes, crate::registry_systems::ALL, local_names);
shared_suite!(Recipes, crate::registry_systems::ALL, mutated_upstreams);
