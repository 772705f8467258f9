//! Generic files.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::checks::put;
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/generic";

/// Returns the targets of a listing's links, without its parent.
fn links(listing: &Response) -> Vec<String> {
    let text = listing.text();
    let targets = text
        .split("href=\"")
        .skip(1)
        .filter_map(|it| it.split('"').next());
    targets
        .filter(|it| *it != "../")
        .map(str::to_owned)
        .collect()
}

struct Generic;

impl Fixture for Generic {
    const TYPE: &'static str = "generic";
    const HAS_REPLACEABLE_FILES: bool = true;

    fn similar_word() -> Option<&'static str> {
        Some("Demo-lib")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let download = format!("{base}/{word}/{number}/image.bin");
        let content = format!("{word} {number} {payload}").into_bytes();
        Sample {
            request: put(&download, content.clone()),
            download,
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        Some(
            Self::sample(base, "demo-lib", "1.0.0", "")
                .request
                .header("X-Checksum-Sha256", "00"),
        )
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/{word}/")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        links(index).iter().map(|it| it.replace('/', "")).collect()
    }
}

// Listings have no dates, so `protocol` tests the minimum age on files alone.
shared_suite!(Generic, crate::registry_systems::ALL, local);
shared_suite!(Generic, crate::registry_systems::ALL, local_names);
shared_suite!(Generic, crate::registry_systems::ALL, mutated_upstreams);
shared_suite!(Generic, crate::registry_systems::ALL, remote: a_remote_serves_from_its_cache_while_the_upstream_is_down);
