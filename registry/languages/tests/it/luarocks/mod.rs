//! LuaRocks.

mod client;
mod protocol;
mod rockspec;
mod upstream;

use platform_testkit::{Request, Response};
use registry_languages::ALL;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/luarocks";

/// Returns a rockspec. `rest` has further statements.
fn rockspec(name: &str, version: &str, rest: &str) -> String {
    format!(
        "package = '{name}'\nversion = '{version}'\nsource = {{url = 'file:///absent'}}\n{rest}\n"
    )
}

fn put(base: &str, file: &str, content: impl Into<Vec<u8>>) -> Request {
    Request::new("PUT", &format!("{base}/{file}")).body("application/octet-stream", content)
}

async fn upload(h: &Harness, name: &str, version: &str, rest: &str) {
    let file = format!("{name}-{version}.rockspec");
    expect(
        201,
        h.send(put(BASE, &file, rockspec(name, version, rest)))
            .await,
    );
}

/// Returns the entries of the manifest at `path` as sorted `NAME VERSION ARCH`.
async fn entries(h: &Harness, path: &str) -> Vec<String> {
    let manifest = expect(200, h.get(&format!("{path}.json")).await).json();
    let mut entries = Vec::new();
    for (name, versions) in manifest["repository"].as_object().unwrap() {
        for (version, files) in versions.as_object().unwrap() {
            let archs = files
                .as_array()
                .unwrap()
                .iter()
                .map(|it| it["arch"].as_str().unwrap());
            entries.extend(archs.map(|arch| format!("{name} {version} {arch}")));
        }
    }
    entries.sort();
    entries
}

struct Rocks;

impl Fixture for Rocks {
    const TYPE: &'static str = "luarocks";
    const LISTS_DIGESTS: bool = false;

    fn version(number: &str) -> String {
        format!("{number}-1")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let file = format!("{word}-{number}-1.rockspec");
        let content = rockspec(word, &Self::version(number), &format!("-- {payload}"));
        Sample {
            request: put(base, &file, content.clone()),
            download: format!("{base}/{file}"),
            content: content.into_bytes(),
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/manifest-5.4")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let (text, start) = (index.text(), format!("  [\"{word}\"] = {{"));
        let lines = text.lines().skip_while(|it| *it != start).skip(1);
        let versions = lines.map_while(|it| it.strip_prefix("    [\"")?.split_once("-1\""));
        versions.map(|(number, _)| number.to_owned()).collect()
    }
}

shared_suite!(Rocks, ALL);
