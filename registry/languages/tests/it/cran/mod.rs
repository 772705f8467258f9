//! R packages and CRAN-like repositories.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{gunzip, tar_gz};
use registry_testkit::harness::checks::put;
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/cran";

fn description(name: &str, version: &str, rest: &str) -> String {
    format!("Package: {name}\nVersion: {version}\nLicense: GPL-3\n{rest}")
}

fn source(name: &str, version: &str, rest: &str, code: &str) -> Vec<u8> {
    tar_gz(&[
        (
            &format!("{name}/DESCRIPTION"),
            description(name, version, rest).as_bytes(),
        ),
        (&format!("{name}/NAMESPACE"), b"exportPattern(\".\")\n"),
        (&format!("{name}/R/code.R"), code.as_bytes()),
    ])
}

struct Cran;

impl Fixture for Cran {
    const TYPE: &'static str = "cran";

    fn name(word: &str) -> String {
        word.replace('-', ".")
    }

    fn similar_word() -> Option<&'static str> {
        Some("Demo-lib")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = source(&Self::name(word), number, "", payload);
        Sample {
            request: put(&format!("{base}/src"), content.clone()),
            download: format!("{base}/src/contrib/{}_{number}.tar.gz", Self::name(word)),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/src/contrib/PACKAGES.gz")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let text = String::from_utf8(gunzip(&index.body)).unwrap();
        let start = format!("Package: {}\nVersion: ", Self::name(word));
        let versions = text
            .rsplit("\n\n")
            .filter_map(|it| it.strip_prefix(&start)?.lines().next());
        versions.map(str::to_owned).collect()
    }
}

shared_suite!(Cran, crate::registry_languages::ALL);
