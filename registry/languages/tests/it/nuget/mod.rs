//! NuGet feeds.

pub(crate) mod client;
mod protocol;
mod remote;
pub(crate) mod v2;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{multipart, zip};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::Value;

const BASE: &str = "/api/packages/alice/nuget";

struct NuGet;

fn nuspec(id: &str, version: &str, rest: &str) -> String {
    format!(
        "<package xmlns='http://schemas.microsoft.com/packaging/2013/05/nuspec.xsd'>\n<metadata><id>{id}</id>\n\
         <version>{version}</version>{rest}</metadata></package>"
    )
}

pub(crate) fn nupkg(id: &str, version: &str, rest: &str) -> Vec<u8> {
    zip(&[(
        &format!("{id}.nuspec"),
        nuspec(id, version, rest).as_bytes(),
    )])
}

pub(crate) fn push_to(path: &str, content: &[u8]) -> Request {
    multipart(
        Request::new("PUT", path),
        &[],
        &[("package", "package.nupkg", content)],
    )
}

async fn push(h: &Harness, id: &str, version: &str, rest: &str) {
    expect(201, h.send(push_to(BASE, &nupkg(id, version, rest))).await);
}

/// Returns the JSON at a path below alice's feed.
async fn get_json(h: &Harness, path: &str) -> Value {
    expect(200, h.get(&format!("{BASE}/{path}")).await).json()
}

/// Returns the path of one of the server's own URLs.
fn path_of(url: &str) -> &str {
    url.strip_prefix("http://forge.example").unwrap()
}

/// Returns the catalog entries of the pages that a registration index holds.
fn entries(index: &Value) -> Vec<&Value> {
    let leaves = index["items"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|page| page["items"].as_array().unwrap());
    leaves.map(|leaf| &leaf["catalogEntry"]).collect()
}

impl Fixture for NuGet {
    const TYPE: &'static str = "nuget";

    fn upstream_url(url: &str) -> String {
        format!("{url}/index.json")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = nupkg(
            word,
            number,
            &format!("<description>{payload}</description>"),
        );
        let download = format!("{base}/package/{word}/{number}/{word}.{number}.nupkg");
        Sample {
            request: push_to(base, &content),
            download,
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/registration/{word}/index.json")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let index = index.json();
        let listed = entries(&index)
            .into_iter()
            .filter(|entry| entry["listed"] == true);
        listed
            .map(|entry| entry["version"].as_str().unwrap().to_owned())
            .collect()
    }
}

shared_suite!(NuGet, crate::registry_languages::ALL);
