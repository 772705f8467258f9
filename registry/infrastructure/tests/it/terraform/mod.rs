//! Terraform modules.

mod client;
mod protocol;
mod provider;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

use crate::registry_infrastructure::{put, versions};

const BASE: &str = "/api/packages/alice/terraform";

/// Returns a configuration whose output `text` has a value.
fn configuration(text: &str) -> String {
    format!("output \"text\" {{\n  value = \"{text}\"\n}}\n")
}

fn module(text: &str) -> Vec<u8> {
    tar_gz(&[("main.tf", configuration(text).as_bytes())])
}

/// Publishes at `NAMESPACE/NAME/SYSTEM/VERSION`.
async fn upload(h: &Harness, path: &str, archive: Vec<u8>) {
    expect(
        201,
        h.send(put(&format!("{BASE}/modules/{path}"), archive))
            .await,
    );
}

/// Returns the download address of the version at `path` for alice.
async fn address(h: &Harness, path: &str) -> String {
    let response = expect(204, h.get(&format!("{path}/download")).await);
    response.header("x-terraform-get").unwrap().to_owned()
}

struct Modules;

impl Fixture for Modules {
    const TYPE: &'static str = "terraform";
    const LISTS_DIGESTS: bool = false;

    fn name(word: &str) -> String {
        format!("alice/{word}/aws")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let (path, content) = (
            format!("{base}/modules/alice/{word}/aws/{number}"),
            module(payload),
        );
        Sample {
            request: put(&path, content.clone()),
            download: format!("{path}/module.tar.gz"),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/modules/alice/{word}/aws/versions")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        versions(&index.json()["modules"][0]["versions"])
    }
}

shared_suite!(Modules, crate::registry_infrastructure::ALL);
