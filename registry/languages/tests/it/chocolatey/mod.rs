//! Chocolatey feeds.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

use crate::registry_languages::nuget::{nupkg, push_to};

const BASE: &str = "/api/packages/alice/chocolatey";

struct Chocolatey;

async fn push(h: &Harness, id: &str, version: &str, rest: &str) {
    expect(201, h.send(push_to(BASE, &nupkg(id, version, rest))).await);
}

impl Fixture for Chocolatey {
    const TYPE: &'static str = "chocolatey";

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = nupkg(
            word,
            number,
            &format!("<description>{payload}</description>"),
        );
        Sample {
            request: push_to(base, &content),
            download: format!("{base}/package/{word}/{number}"),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/FindPackagesById()?id='{word}'&$filter=Listed")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let entries = crate::registry_languages::nuget::v2::read(index).0;
        entries
            .iter()
            .map(|it| it.split_once(' ').unwrap().1.to_owned())
            .collect()
    }
}

shared_suite!(Chocolatey, crate::registry_languages::ALL);
