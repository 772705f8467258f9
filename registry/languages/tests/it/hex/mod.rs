//! Hex.

mod client;
mod protocol;
mod upstream;

use platform_testkit::{Request, Response};
use prost::encoding::decode_varint;
use registry_testkit::harness::archive::{gunzip, tar, tar_gz};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use sha2::{Digest, Sha256};

const BASE: &str = "/api/packages/alice/hex";

/// Returns a `metadata.config`. `rest` has further terms.
fn config(name: &str, version: &str, rest: &str) -> String {
    format!("{{<<\"name\">>,<<\"{name}\">>}}.\n{{<<\"version\">>,<<\"{version}\">>}}.\n{rest}")
}

fn pack(config: impl AsRef<[u8]>, contents: &[u8]) -> Vec<u8> {
    let checksum = hex::encode_upper(Sha256::digest([b"3", config.as_ref(), contents].concat()));
    tar(&[
        ("VERSION", b"3"),
        ("CHECKSUM", checksum.as_bytes()),
        ("metadata.config", config.as_ref()),
        ("contents.tar.gz", contents),
    ])
}

fn tarball(name: &str, version: &str, rest: &str) -> Vec<u8> {
    pack(
        config(name, version, rest),
        &tar_gz(&[("README.md", b"# Read me")]),
    )
}

fn publish(base: &str, tarball: Vec<u8>) -> Request {
    Request::new("POST", &format!("{base}/api/publish")).body("application/octet-stream", tarball)
}

/// Returns the values of a Protocol Buffers field. A number becomes its decimal digits.
fn fields(mut message: &[u8], tag: u64) -> Vec<Vec<u8>> {
    let mut values = Vec::new();
    while !message.is_empty() {
        let [key, number] = [(); 2].map(|()| decode_varint(&mut message).unwrap());
        let value = match key & 7 {
            0 => number.to_string().into_bytes(),
            _ => message.split_off(..number as usize).unwrap().to_vec(),
        };
        values.extend((key >> 3 == tag).then_some(value));
    }
    values
}

/// Returns the values to which a path of tags leads in a signed index. Its payload has the tag 1.
fn values(index: &[u8], tags: &[u64]) -> Vec<Vec<u8>> {
    tags.iter().fold(vec![gunzip(index)], |messages, tag| {
        messages.iter().flat_map(|it| fields(it, *tag)).collect()
    })
}

fn texts(index: &[u8], tags: &[u64]) -> Vec<String> {
    Vec::from_iter(
        values(index, tags)
            .into_iter()
            .map(|it| String::from_utf8(it).unwrap()),
    )
}

async fn get(h: &Harness, base: &str, path: &str) -> Vec<u8> {
    expect(200, h.get(&format!("{base}/{path}")).await).body
}

struct Packages;

impl Fixture for Packages {
    const TYPE: &'static str = "hex";
    const KEY_PATH: Option<&'static str> = Some("/public_key");

    fn name(word: &str) -> String {
        word.replace('-', "_")
    }

    fn similar_word() -> Option<&'static str> {
        Some("demo__lib")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let name = Self::name(word);
        let content = tarball(
            &name,
            number,
            &format!("{{<<\"description\">>,<<\"{payload}\">>}}."),
        );
        Sample {
            request: publish(base, content.clone()),
            download: format!("{base}/tarballs/{name}-{number}.tar"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let mut content = tarball("demo_lib", "1.0.0", "");
        // The first digit of CHECKSUM, which follows two headers and VERSION.
        content[3 * 512] ^= 1;
        Some(publish(base, content))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/packages/{}", Self::name(word))
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        texts(&index.body, &[1, 1, 1])
    }
}

shared_suite!(Packages, crate::registry_languages::ALL);
