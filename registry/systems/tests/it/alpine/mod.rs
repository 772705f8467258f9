//! Alpine.

mod client;
mod protocol;
mod upstream;

use std::io::Read;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{gunzip, gzip, tar};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use sha1::Sha1;
use sha2::{Digest, Sha256};

const BASE: &str = "/api/packages/alice/alpine";
const REMOTE: &str = "/api/registries/alice/remote";
const INDEX: &str = "v3.22/main/x86_64/APKINDEX.tar.gz";

/// Builds a gzip stream of tar entries without the end of the archive.
fn stream(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let archive = tar(entries);
    gzip(&archive[..archive.len() - 1024])
}

/// Builds the PAX header with a file's hash, without which apk does not unpack the file.
fn checksum_header(content: &str) -> Vec<u8> {
    let record = format!(
        "68 APK-TOOLS.checksum.SHA1={}\n",
        hex::encode(Sha1::digest(content))
    );
    let (mut archive, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_ustar());
    header.set_entry_type(tar::EntryType::XHeader);
    header.set_size(record.len() as u64);
    (archive.append_data(&mut header, "PaxHeader", record.as_bytes())).unwrap();
    archive.get_ref().clone()
}

/// Returns the control and data streams of a package that installs a file of its own name. `rest`
/// has further lines of `.PKGINFO`, which replace earlier ones.
fn streams(name: &str, version: &str, rest: &str) -> [Vec<u8>; 2] {
    let data = [checksum_header(version), tar(&[(name, version.as_bytes())])];
    let data = gzip(&data.concat());
    let info = format!(
        "# A comment\npkgname = {name}\npkgver = {version}\narch = x86_64\nsize = 5\ndatahash = {}\n{rest}\n",
        hex::encode(Sha256::digest(&data))
    );
    [stream(&[(".PKGINFO", info.as_bytes())]), data]
}

fn package(name: &str, version: &str, rest: &str) -> Vec<u8> {
    streams(name, version, rest).concat()
}

fn put(base: &str, place: &str, body: Vec<u8>) -> Request {
    Request::new("PUT", &format!("{base}/{place}")).body("application/octet-stream", body)
}

async fn get(h: &Harness, base: &str, path: &str) -> Vec<u8> {
    expect(200, h.get(&format!("{base}/{path}")).await).body
}

/// Returns the entries of an index.
fn entries(index: &[u8]) -> Vec<String> {
    let (bytes, mut text) = (gunzip(index), String::new());
    let mut archive = tar::Archive::new(&bytes[..]);
    let mut files = archive.entries().unwrap().map(Result::unwrap);
    let mut file = files.find(|it| *it.path_bytes() == *b"APKINDEX").unwrap();
    file.read_to_string(&mut text).unwrap();
    text.split_terminator("\n\n").map(str::to_owned).collect()
}

struct Packages;

impl Fixture for Packages {
    const TYPE: &'static str = "alpine";
    const KEY_PATH: Option<&'static str> = Some("/key");

    fn version(number: &str) -> String {
        format!("{number}-r0")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = package(
            word,
            &Self::version(number),
            &format!("pkgdesc = {payload}"),
        );
        Sample {
            request: put(base, "v3.22/main", content.clone()),
            download: format!("{base}/v3.22/main/x86_64/{word}-{number}-r0.apk"),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        Some(put(
            base,
            "v3.22/main",
            package("demo-lib", "1.0.0-r0", "datahash = 00"),
        ))
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/{INDEX}")
    }

    async fn offered(
        _: &str,
        word: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let number = |entry: &String| {
            let (_, rest) = entry.split_once(&format!("\nP:{word}\nV:"))?;
            Some(rest.split_once("-r0")?.0.to_owned())
        };
        entries(&index.body).iter().filter_map(number).collect()
    }
}

shared_suite!(Packages, crate::registry_systems::ALL);
