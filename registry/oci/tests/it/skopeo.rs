//! Round trips with the real skopeo.

use std::io::Write;
use std::path::Path;

use flate2::{Compression, write::GzEncoder};
use registry_upstream::VirtualSettings;
use runtime::{Random, SeededRandom};
use serde_json::json;
use tokio::process::Command;

use crate::registry_management::set_up::follow_pages;
use crate::registry_oci::harness::{Expect, Harness};
use crate::registry_oci::image::{Image, sha256};

fn build_image(architecture: &str, seed: u64) -> Image {
    let mut content = vec![0; 1_500_000];
    SeededRandom::new(seed).fill(&mut content);
    let mut header = tar::Header::new_gnu();
    header.set_size(content.len() as u64);
    let mut archive = tar::Builder::new(Vec::new());
    archive
        .append_data(&mut header, "app", &content[..])
        .unwrap();
    let archive = archive.into_inner().unwrap();
    let mut layer = GzEncoder::new(Vec::new(), Compression::fast());
    layer.write_all(&archive).unwrap();
    let rootfs = json!({"type": "layers", "diff_ids": [sha256(&archive)]});
    let config = json!({"os": "linux", "architecture": architecture, "rootfs": rootfs});
    Image::with_config(&config, &[layer.finish().unwrap()])
}

/// Returns the file names and contents of an index's blobs in an OCI layout.
fn layout_blobs(index: &Image) -> Vec<(String, Vec<u8>)> {
    let images = || index.children.iter().chain([index]);
    let manifests = images().map(|image| image.manifest.to_string().into_bytes());
    let blobs = manifests.chain(images().flat_map(|image| image.blobs.clone()));
    blobs
        .map(|blob| (format!("blobs/{}", sha256(&blob).replace(':', "/")), blob))
        .collect()
}

fn write_layout(source: &Path, index: &Image) {
    std::fs::create_dir_all(source.join("blobs/sha256")).unwrap();
    let mut files = layout_blobs(index);
    files.push((
        "oci-layout".to_owned(),
        br#"{"imageLayoutVersion":"1.0.0"}"#.to_vec(),
    ));
    files.push((
        "index.json".to_owned(),
        json!({"schemaVersion": 2, "manifests": [index.descriptor()]})
            .to_string()
            .into_bytes(),
    ));
    for (name, content) in files {
        std::fs::write(source.join(name), content).unwrap();
    }
}

/// Runs skopeo with the arguments in `line`, and returns its output or its error message.
async fn skopeo(directory: &Path, line: &str) -> Result<String, String> {
    let mut command = Command::new("skopeo");
    command
        .arg("--insecure-policy")
        .args(line.split(' '))
        .current_dir(directory);
    let output = command
        .env("REGISTRY_AUTH_FILE", directory.join("auth.json"))
        .output()
        .await
        .unwrap();
    match output.status.success() {
        true => Ok(String::from_utf8(output.stdout).unwrap()),
        false => Err(String::from_utf8(output.stderr).unwrap()),
    }
}

async fn is_installed() -> bool {
    let version = Command::new("skopeo").arg("--version").output().await;
    version.is_ok()
}

fn assert_layout(directory: &Path, index: &Image) {
    for (name, content) in layout_blobs(index) {
        assert!(
            std::fs::read(directory.join(&name)).unwrap() == content,
            "{name}"
        );
    }
}

#[tokio::test]
async fn skopeo_pushes_through_one_frontend_and_pulls_through_another() {
    if !is_installed().await {
        return println!("SKIPPED: skopeo is not installed");
    }
    let h = Harness::start().await;
    let other = h.forge.add_frontend("second").await;
    let (directory, first, second) = (h.forge.scratch.path(), h.forge.address, other.http);
    let index = Image::index(&[&build_image("amd64", 1), &build_image("arm64", 2)]);
    write_layout(&directory.join("source"), &index);

    let token = h.forge.token(&h.alice_account, &["write:package"]).await;
    let run = async |line: String| skopeo(directory, &line).await;
    let copy = "copy --all --src-tls-verify=false --dest-tls-verify=false";
    run(format!(
        "login --tls-verify=false -u alice -p wrong {first}"
    ))
    .await
    .unwrap_err();
    run(format!(
        "login --tls-verify=false -u alice -p {token} {first}"
    ))
    .await
    .unwrap();
    run(format!(
        "{copy} oci:source docker://{first}/alice/team/app:v1"
    ))
    .await
    .unwrap();
    let pull = format!("{copy} docker://{second}/alice/team/app:v1 oci:pulled");
    let refused = run(pull.clone()).await.unwrap_err();
    assert!(refused.contains("log in to the registry"), "{refused}");
    h.alice.set_visibility("alice/team/app", "public").await;
    run(pull).await.unwrap();
    assert_layout(&directory.join("pulled"), &index);

    let docker = format!("docker://{first}/alice/docker");
    run(format!(
        "{copy} --format=v2s2 docker://{first}/alice/team/app:v1 {docker}:v2"
    ))
    .await
    .unwrap();
    assert!(
        run(format!("list-tags --tls-verify=false {docker}"))
            .await
            .unwrap()
            .contains("\"v2\"")
    );
    run(format!("delete --tls-verify=false {docker}:v2"))
        .await
        .unwrap();
    h.alice.manifest("GET", "alice/docker", "v2").await.ok(404);
}

#[tokio::test]
async fn skopeo_pulls_through_a_virtual_registry_and_a_mirror() {
    if !is_installed().await {
        return println!("SKIPPED: skopeo is not installed");
    }
    let (h, mut upstream) = (Harness::start().await, Harness::start().await);
    let (directory, forge, origin) = (
        h.forge.scratch.path(),
        h.forge.address,
        upstream.forge.address,
    );
    let index = Image::index(&[&build_image("amd64", 1), &build_image("arm64", 2)]);
    upstream.bob.push("bob/app", "v1", &index).await;
    upstream.bob.set_visibility("bob/app", "public").await;
    let library = upstream.forge.user("library").await;
    let library = upstream
        .anonymous
        .with_token(&upstream.forge.token(&library, &["all"]).await);
    library.push("library/alpine", "3", &index).await;
    library.set_visibility("library/alpine", "public").await;
    let rules = VirtualSettings {
        deny: vec!["denied/*".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h
        .create_virtual(&[&format!("http://{origin}")], rules)
        .await;
    h.upstreams.set_default(&all, true).await.unwrap();

    let run = async |line: String| skopeo(directory, &line).await;
    let (copy, prefix) = (
        "copy --all --src-tls-verify=false",
        format!("docker://{forge}/alice/all"),
    );
    run(format!("{copy} {prefix}/bob/app:v1 oci:prefixed"))
        .await
        .unwrap();
    assert_layout(&directory.join("prefixed"), &index);
    let tags = run(format!("list-tags --tls-verify=false {prefix}/bob/app")).await;
    assert!(tags.unwrap().contains("\"v1\""));
    let refused = run(format!("{copy} {prefix}/denied/app:v1 oci:denied"))
        .await
        .unwrap_err();
    assert!(refused.contains("do not allow denied/app"), "{refused}");

    // The second pull succeeds although the registry that it names is down.
    let config = format!(
        "[[registry]]\nlocation = '{origin}'\n[[registry.mirror]]\nlocation = '{forge}'\ninsecure = true\n"
    );
    std::fs::write(directory.join("registries.conf"), config).unwrap();
    let mirrored =
        format!("--registries-conf registries.conf copy --all docker://{origin}/library/alpine:3");
    run(format!("{mirrored} oci:cold")).await.unwrap();
    upstream.forge.stop().await;
    run(format!("{mirrored} oci:warm")).await.unwrap();
    assert_layout(&directory.join("warm"), &index);
}

#[tokio::test(flavor = "multi_thread")]
async fn docker_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("container", &["docker"])).await;
}
