//! Terraform providers.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::zip;
use registry_testkit::suite::{Fixture, Sample, shared_suite};

use crate::registry_infrastructure::{put, versions};

struct Providers;

impl Fixture for Providers {
    const TYPE: &'static str = "terraform";
    const LISTS_DIGESTS: bool = false;

    fn name(word: &str) -> String {
        format!("alice/{word}")
    }

    fn similar_word() -> Option<&'static str> {
        None
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let program = format!("terraform-provider-{word}");
        let download =
            format!("{base}/providers/alice/{word}/{number}/{program}_{number}_linux_amd64.zip");
        let content = zip(&[(&program, payload.as_bytes())]);
        Sample {
            request: put(&download, content.clone()),
            download,
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/providers/alice/{word}/versions")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        versions(&index.json()["versions"])
    }
}

shared_suite!(Providers, crate::registry_infrastructure::ALL);
