//! Arch Linux packages and pacman repositories.

mod client;
mod protocol;

use std::collections::BTreeMap;
use std::io::read_to_string;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{gunzip, tar_gz};
use registry_testkit::harness::checks::put;
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/arch";

/// Versions in the order of `vercmp`.
const ORDER: &str = "1.0a-1 1.0b-1 1.0rc1-1 1.0-1 1.0-1.1 1.0-2 1.0-10 1.0.a-1 1.0~rc-1 1.0.0-1 1.0+1-1 \
    1.0..a-1 1.9-1 1.010-1 99999999999999999999-1 1:0.1-1 10:0-1";

fn info(name: &str, version: &str, architecture: &str) -> String {
    format!("# A comment\npkgname = {name}\npkgver = {version}\narch = {architecture}\n")
}

fn package(info: &str, payload: &str) -> Vec<u8> {
    tar_gz(&[
        (".PKGINFO", info.as_bytes()),
        ("payload", payload.as_bytes()),
    ])
}

/// Returns the files of a database.
fn entries(database: &[u8]) -> BTreeMap<String, String> {
    let bytes = gunzip(database);
    let mut archive = tar::Archive::new(&bytes[..]);
    let files = archive.entries().unwrap().map(Result::unwrap);
    files
        .map(|it| {
            (
                it.path().unwrap().display().to_string(),
                read_to_string(it).unwrap(),
            )
        })
        .collect()
}

struct Arch;

impl Fixture for Arch {
    const TYPE: &'static str = "arch";
    const KEY_PATH: Option<&'static str> = Some("/repository.key");

    fn version(number: &str) -> String {
        format!("{number}-1")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = package(&info(word, &Self::version(number), "any"), payload);
        Sample {
            request: put(&format!("{base}/core"), content.clone()),
            download: format!("{base}/core/x86_64/{word}-{number}-1-any.pkg.tar.gz"),
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/core/x86_64/core.db")
    }

    /// A database lists one version. `pacman -U` installs the lower ones whose signatures exist.
    async fn offered(
        base: &str,
        word: &str,
        index: &Response,
        get: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let (listed, mut offered) = (entries(&index.body), Vec::new());
        let numbers = ["1.0.0", "1.9.0", "1.10.0", "2.0.0", "99.0.0"];
        let newest = numbers
            .iter()
            .position(|it| listed.contains_key(&format!("{word}-{it}-1/desc")));
        for number in &numbers[..newest.map_or(0, |at| at + 1)] {
            let signature = Self::sample(base, word, number, "").download + ".sig";
            if get(&signature).await.status == 200 {
                offered.push((*number).to_owned());
            }
        }
        offered
    }
}

shared_suite!(Arch, crate::registry_systems::ALL, local);
shared_suite!(Arch, crate::registry_systems::ALL, local_names);
shared_suite!(Arch, crate::registry_systems::ALL, mutated_upstreams);
// The test of the minimum age expects an upstream to keep listing a superseded version, which a
// database never does. `protocol` tests the rules instead.
shared_suite!(Arch, crate::registry_systems::ALL, remote:
    a_remote_serves_from_its_cache_while_the_upstream_is_down
);
