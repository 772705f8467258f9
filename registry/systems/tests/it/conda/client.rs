//! conda and micromamba.

use std::io::Write;

use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_upstream::VirtualSettings;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::{manifest, tar_bz2};
use crate::registry_management::set_up::follow_pages;

fn package(name: &str, depends: &[&str]) -> Vec<u8> {
    let (mut index, path) = (manifest(name, "1.0"), format!("share/{name}"));
    index["depends"] = json!(depends);
    let paths = json!({"paths_version": 1, "paths": [{"_path": path, "path_type": "hardlink",
        "sha256": hex::encode(Sha256::digest(name)), "size_in_bytes": name.len()}]});
    tar_bz2(&[
        ("info/index.json", index.to_string().as_bytes()),
        ("info/paths.json", paths.to_string().as_bytes()),
        (&path, name.as_bytes()),
    ])
}

/// Returns a compressed index of the package `lib` and of `others` records of about 580 bytes.
fn repodata(lib: &[u8], others: u32) -> Vec<u8> {
    let mut record = manifest("lib", "1.0");
    record["sha256"] = hex::encode(Sha256::digest(lib)).into();
    record["size"] = lib.len().into();
    let mut output = zstd::Encoder::new(Vec::new(), 1).unwrap();
    write!(output, r#"{{"packages":{{"lib-1.0-0.tar.bz2":{record}"#).unwrap();
    let depends = json!(Vec::from_iter(
        (0..12).map(|it| format!("library{it} >=1.2.3,<2.0a0"))
    ))
    .to_string();
    for n in 0..others {
        let (name, version, hash) = (
            n / 50,
            n % 50 / 5,
            hex::encode(Sha256::digest(n.to_le_bytes())),
        );
        let record = format!(
            r#","p{name}-{version}-h{n}.tar.bz2":{{"name":"p{name}","version":"{version}","build":"h{n}","build_number":0,"depends":{depends},"license":"MIT","sha256":"{hash}","size":{n},"subdir":"noarch","timestamp":1600000000000}}"#
        );
        output.write_all(record.as_bytes()).unwrap();
    }
    output.write_all(b"}}").unwrap();
    output.finish().unwrap()
}

/// Publishes a private `.conda` package, and installs it with its upstream dependency.
async fn install_with_both_clients(other_records: u32) {
    let Some(mut shell) = Shell::with(&["conda", "cph", "micromamba", "curl"]) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let lib = package("lib", &[]);
    upstream.put("/noarch/repodata.json.zst", repodata(&lib, other_records));
    upstream.put("/noarch/lib-1.0-0.tar.bz2", lib);
    let all = h
        .virtual_registry("conda", &upstream.url, VirtualSettings::default())
        .await;
    let step = |title: &str| h.step(("conda", &all), true, ("app", "1.0"), title);
    shell.set("DEVFLOW_TOKEN", &h.token);
    // The marker keeps out the channels that conda's own installation configures.
    shell.write(
        ".condarc",
        step("Set up").replace("channels:", "channels: #!final"),
    );
    shell.write("app-1.0-0.tar.bz2", package("app", &["lib >=1"]));
    shell.run("cph transmute app-1.0-0.tar.bz2 .conda").await;
    shell
        .run(&step("Publish").replace("VERSION-BUILD", "1.0-0"))
        .await;
    // This waits for the first index, which takes an unoptimised build longer than clients wait.
    let index = h.url(&format!("{all}/noarch/repodata.json.zst"));
    shell
        .run(&format!(
            "curl -fsS -u \"token:$DEVFLOW_TOKEN\" -o index {index}"
        ))
        .await;
    for client in ["micromamba", "conda"] {
        shell.run(&format!("CONDA_PKGS_DIRS=\"$HOME/{client}-cache\" {client} create -y -p \"$HOME/{client}-env\" app==1.0")).await;
        for name in ["app", "lib"] {
            assert_eq!(
                shell.read(&format!("{client}-env/share/{name}")),
                name.as_bytes()
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts conda"]
async fn conda_and_micromamba_install_through_a_virtual_registry() {
    Box::pin(install_with_both_clients(100)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: an index of over 400 MB"]
async fn an_index_as_large_as_that_of_conda_forge_is_merged() {
    Box::pin(install_with_both_clients(750_000)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts conda in several new home directories"]
async fn conda_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("conda", &["conda", "bzip2"])).await;
}
