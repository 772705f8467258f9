//! RubyGems.

mod client;
mod index;
mod publish;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{gzip, tar, tar_gz};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use sha2::{Digest, Sha256};

const BASE: &str = "/api/packages/alice/rubygems";

/// Returns a specification as RubyGems writes it. `rest` has further fields.
fn manifest(name: &str, version: &str, rest: &str) -> String {
    let (number, platform) = version.split_once('-').unwrap_or((version, "ruby"));
    format!(
        "--- !ruby/object:Gem::Specification\nname: {name}\nversion: !ruby/object:Gem::Version\n  \
         version: '{number}'\nplatform: {platform}\n{rest}"
    )
}

/// Returns a `dependencies` field with one runtime dependency.
fn depends_on(name: &str, operator: &str, number: &str) -> String {
    format!(
        "dependencies:
- !ruby/object:Gem::Dependency
  name: {name}
  requirement: &id001 !ruby/object:Gem::Requirement
    requirements:
    - - \"{operator}\"
      - !ruby/object:Gem::Version
        version: '{number}'
  type: :runtime
  version_requirements: *id001
"
    )
}

fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

/// Builds a gem from its specification and its `data.tar.gz`.
fn pack(manifest: impl AsRef<[u8]>, data: &[u8]) -> Vec<u8> {
    let metadata = gzip(manifest.as_ref());
    let (of_metadata, of_data) = (sha256(&metadata), sha256(data));
    let checksums =
        format!("---\nSHA256:\n  metadata.gz: {of_metadata}\n  data.tar.gz: {of_data}\n");
    tar(&[
        ("metadata.gz", &metadata),
        ("data.tar.gz", data),
        ("checksums.yaml.gz", &gzip(checksums.as_bytes())),
    ])
}

fn data(payload: &str) -> Vec<u8> {
    tar_gz(&[("lib/demo.rb", payload.as_bytes())])
}

fn gem(name: &str, version: &str, rest: &str) -> Vec<u8> {
    pack(manifest(name, version, rest), &data(""))
}

fn push_request(base: &str, gem: Vec<u8>) -> Request {
    Request::new("POST", &format!("{base}/api/v1/gems")).body("application/octet-stream", gem)
}

async fn push(h: &Harness, gem: Vec<u8>) {
    expect(201, h.send(push_request(BASE, gem)).await);
}

async fn text(h: &Harness, base: &str, path: &str) -> String {
    expect(200, h.get(&format!("{base}/{path}")).await).text()
}

/// Returns the versions in the text of `/info/NAME`.
fn listed(info: &str) -> Vec<&str> {
    Vec::from_iter(
        info.lines()
            .skip(1)
            .map(|line| line.split_once(' ').unwrap().0),
    )
}

struct Gems;

impl Fixture for Gems {
    const TYPE: &'static str = "rubygems";

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = pack(manifest(word, number, ""), &data(payload));
        Sample {
            request: push_request(base, content.clone()),
            download: format!("{base}/gems/{word}-{number}.gem"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let checksums = format!("SHA256:\n  data.tar.gz: {}\n", sha256(b"other"));
        let members: [(&str, &[u8]); 3] = [
            (
                "metadata.gz",
                &gzip(manifest("demo-lib", "1.0.0", "").as_bytes()),
            ),
            ("data.tar.gz", &data("")),
            ("checksums.yaml.gz", &gzip(checksums.as_bytes())),
        ];
        Some(push_request(base, tar(&members)))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/info/{word}")
    }

    /// Returns the versions of `/info` in the order of `/versions`, which must list them all.
    async fn offered(
        base: &str,
        word: &str,
        index: &Response,
        get: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let (info, all) = (
            index.text(),
            expect(200, get(&format!("{base}/versions")).await).text(),
        );
        let line = all
            .lines()
            .find(|it| it.starts_with(&format!("{word} ")))
            .unwrap();
        let versions = line
            .split([' ', ','])
            .filter(|it| listed(&info).contains(it));
        let versions = Vec::from_iter(versions.map(str::to_owned));
        assert_eq!(versions.len(), listed(&info).len(), "{line}");
        versions
    }
}

shared_suite!(Gems, crate::registry_languages::ALL);
