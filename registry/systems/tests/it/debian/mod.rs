//! Debian packages and apt repositories.

mod client;
mod protocol;
mod upstream;

use std::collections::BTreeMap;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{gunzip, multipart, tar_gz};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

use crate::registry_systems::distro::{put, sha256};

const BASE: &str = "/api/packages/alice/debian";

/// Builds an ar archive.
fn ar(members: &[(&str, &[u8])]) -> Vec<u8> {
    let mut bytes = b"!<arch>\n".to_vec();
    for (name, content) in members {
        let size = content.len();
        bytes.extend(format!("{name:16}{:<12}0     0     100644  {size:<10}`\n", 0).bytes());
        bytes.extend(*content);
        bytes.extend(&b"\n"[..size % 2]);
    }
    bytes
}

fn deb_with_archive(control_archive: &[u8]) -> Vec<u8> {
    ar(&[
        ("debian-binary", b"2.0\n"),
        ("control.tar.gz", control_archive),
        ("data.tar.gz", &tar_gz(&[])),
    ])
}

fn deb(control: impl AsRef<[u8]>) -> Vec<u8> {
    deb_with_archive(&tar_gz(&[("./control", control.as_ref())]))
}

fn control(name: &str, version: &str, architecture: &str) -> String {
    format!("Package: {name}\nVersion: {version}\nArchitecture: {architecture}\n")
}

fn upload(place: &str, content: impl Into<Vec<u8>>) -> Request {
    put(&format!("{BASE}/pool/{place}/upload"), content)
}

/// Builds the `.dsc` file of `demo-lib` 1.0.0, which lists one file.
fn dsc(name: &str, content: &[u8]) -> String {
    use md5::Digest;
    let (md5, size) = (hex::encode(md5::Md5::digest(content)), content.len());
    format!(
        "Format: 3.0 (native)\nSource: demo-lib\nArchitecture: any all\nVersion: 1.0.0\n\
         Checksums-Sha256:\n {} {size} {name}\nFiles:\n {md5} {size} {name}\n",
        sha256(content)
    )
}

fn upload_source(base: &str, dsc: &str, files: &[(&str, &[u8])]) -> Request {
    let mut parts = vec![("file", "any.dsc", dsc.as_bytes())];
    parts.extend(
        files
            .iter()
            .map(|(name, content)| ("file", *name, *content)),
    );
    let request = Request::new("PUT", &format!("{base}/pool/stable/main/upload"));
    multipart(request, &[], &parts)
}

type Fields = BTreeMap<String, String>;

/// Parses an index, in which no paragraph may have a field twice.
fn paragraphs(text: &str) -> Vec<Fields> {
    let parse = |paragraph: &str| {
        let (mut fields, mut last) = (Fields::new(), String::new());
        for line in paragraph.lines() {
            if line.starts_with([' ', '\t']) {
                fields.get_mut(&last).unwrap().extend(["\n", line]);
            } else {
                let (name, value) = line.split_once(':').unwrap();
                last = name.to_lowercase();
                assert_eq!(fields.insert(last.clone(), value.trim().to_owned()), None);
            }
        }
        fields
    };
    text.split_terminator("\n\n").map(parse).collect()
}

/// Returns the path by hash of a file that a `Release` file lists.
fn by_hash(release: &str, file: &str) -> String {
    let line = release.lines().find(|it| it.ends_with(&format!(" {file}")));
    let hash = line.unwrap().split_whitespace().next().unwrap();
    format!("{}/by-hash/SHA256/{hash}", file.rsplit_once('/').unwrap().0)
}

/// Reads a compressed index below `dists/`.
async fn index(h: &Harness, base: &str, path: &str) -> Vec<Fields> {
    let response = expect(200, h.get(&format!("{base}/dists/{path}.gz")).await);
    paragraphs(&String::from_utf8(gunzip(&response.body)).unwrap())
}

struct Debian;

impl Fixture for Debian {
    const TYPE: &'static str = "debian";
    const KEY_PATH: Option<&'static str> = Some("/repository.key");

    fn similar_word() -> Option<&'static str> {
        Some("demo.lib")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = deb(control(word, number, "amd64") + &format!("Description: {payload}\n"));
        Sample {
            request: put(&format!("{base}/pool/stable/main/upload"), content.clone()),
            download: format!("{base}/pool/stable/main/{word}_{number}_amd64.deb"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let dsc = dsc("demo.tar.gz", b"one");
        Some(upload_source(base, &dsc, &[("demo.tar.gz", b"two")]))
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/dists/stable/InRelease")
    }

    async fn offered(
        base: &str,
        word: &str,
        index: &Response,
        get: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let path = by_hash(&index.text(), "main/binary-amd64/Packages.gz");
        let packages = expect(200, get(&format!("{base}/dists/stable/{path}")).await);
        let all = paragraphs(&String::from_utf8(gunzip(&packages.body)).unwrap());
        let named = all.iter().filter(|it| it["package"] == word);
        named.map(|it| it["version"].clone()).collect()
    }
}

shared_suite!(Debian, crate::registry_systems::ALL);
