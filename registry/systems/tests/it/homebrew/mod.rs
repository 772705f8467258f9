//! Homebrew taps and bottles.

mod client;
mod protocol;

use std::io::Read;

use flate2::read::ZlibDecoder;
use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::multipart;
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use sha2::{Digest, Sha256};

const BASE: &str = "/api/packages/alice/homebrew";

struct Homebrew;

fn sha256(content: &[u8]) -> String {
    hex::encode(Sha256::digest(content))
}

fn formula(class: &str, version: &str, rest: &str) -> String {
    format!(
        "class {class} < Formula\n  desc \"Makes café\"\n  url \"https://example.org/demo-{version}.tar.gz\"\n  \
         license \"MIT\"\n{rest}\n  def install\n    bin.install \"demo\"\n  end\nend\n"
    )
}

fn bottle_block(bottles: &[(&str, &[u8])]) -> String {
    let line = |(platform, content): &(&str, &[u8])| {
        format!(
            "    sha256 cellar: :any, {platform}: \"{}\"\n",
            sha256(content)
        )
    };
    format!(
        "  bottle do\n{}  end\n",
        String::from_iter(bottles.iter().map(line))
    )
}

fn upload(base: &str, fields: &[(&str, &str)], files: &[(&str, &[u8])]) -> Request {
    let files = Vec::from_iter(
        files
            .iter()
            .map(|(name, content)| ("file", *name, *content)),
    );
    multipart(
        Request::new("POST", &format!("{base}/upload")),
        fields,
        &files,
    )
}

fn sample_with(base: &str, word: &str, number: &str, announced: &[u8], content: &[u8]) -> Request {
    let class = String::from_iter(
        word.split(['-', '_'])
            .map(|it| it[..1].to_uppercase() + &it[1..]),
    );
    let rest = format!(
        "  # {}\n{}",
        sha256(content),
        bottle_block(&[("all", announced)])
    );
    let (ruby, bottle) = (
        format!("{word}.rb"),
        format!("{word}--{number}.all.bottle.tar.gz"),
    );
    upload(
        base,
        &[],
        &[
            (&ruby, formula(&class, number, &rest).as_bytes()),
            (&bottle, content),
        ],
    )
}

/// Returns the content of a loose git object, given its response.
fn object(response: &Response) -> Vec<u8> {
    let mut bytes = Vec::new();
    ZlibDecoder::new(&response.body[..])
        .read_to_end(&mut bytes)
        .unwrap();
    bytes.split_off(bytes.iter().position(|it| *it == 0).unwrap() + 1)
}

/// Reads a file of the tap by git's dumb protocol.
async fn tap_file(base: &str, path: &str, get: impl AsyncFn(&str) -> Response) -> Option<String> {
    let read =
        async |id: &str| object(&get(&format!("{base}/objects/{}/{}", &id[..2], &id[2..40])).await);
    let commit = read(&get(&format!("{base}/info/refs")).await.text()).await;
    let mut content = read(&String::from_utf8(commit).unwrap()["tree ".len()..]).await;
    for name in path.split('/') {
        let entry = format!(" {name}\0");
        let at = content
            .windows(entry.len())
            .position(|it| it == entry.as_bytes())?
            + entry.len();
        content = read(&hex::encode(&content[at..at + 20])).await;
    }
    Some(String::from_utf8(content).unwrap())
}

impl Fixture for Homebrew {
    const TYPE: &'static str = "homebrew";

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = format!("{word} {number} {payload}").into_bytes();
        Sample {
            request: sample_with(base, word, number, &content, &content),
            download: format!("{base}/files/{word}/{number}/{word}-{number}.all.bottle.tar.gz"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        Some(sample_with(base, "demo-lib", "1.0.0", b"one", b"another"))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/files/{word}")
    }

    /// Also checks that the tap has the highest version.
    async fn offered(
        base: &str,
        word: &str,
        index: &Response,
        get: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let index = index.json();
        let offered = index
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| it["yanked"] == false);
        let versions = Vec::from_iter(offered.map(|it| it["version"].as_str().unwrap().to_owned()));
        let text = tap_file(base, &format!("Formula/{word}.rb"), get)
            .await
            .unwrap();
        assert!(
            text.contains(&format!("demo-{}.tar.gz", versions.last().unwrap())),
            "{text}"
        );
        versions
    }
}

shared_suite!(Homebrew, crate::registry_systems::ALL, local);
