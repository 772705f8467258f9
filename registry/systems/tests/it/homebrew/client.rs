//! The programs that brew runs: git for the tap, Ruby for formulae, and skopeo and curl for bottles.

use platform_testkit::Request;
use registry_protocol::{Release, Setup};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};

use super::{BASE, bottle_block, formula, sha256, upload};
use crate::registry_management::set_up::follow_pages;

/// How `brew update` brings a tap up to date.
const UPDATE: &str = "cd tap; git fetch --tags --force origin refs/heads/main:refs/remotes/origin/main
    git rebase origin/main; git fsck --strict; test $(git rev-parse HEAD) = $(git rev-parse origin/main)";

/// Returns the commands of the first instruction of a title, for the private package `demo`.
fn instruction(h: &Harness, title: &str) -> String {
    let setup = Setup {
        url: &h.url(BASE),
        label: "alice",
        is_private: true,
        package: Some(("demo", &Release::default())),
    };
    let format = crate::registry_systems::ALL
        .iter()
        .find(|it| it.name() == "homebrew")
        .unwrap();
    let steps = format.instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

async fn publish(h: &Harness, version: &str) {
    let text = formula("Demo", version, "");
    expect(
        201,
        h.send(upload(BASE, &[], &[("demo.rb", text.as_bytes())]))
            .await,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn git_clones_and_updates_a_private_tap_whose_bottles_curl_fetches() {
    let Some(mut shell) = Shell::with(&["git", "curl", "ruby"]) else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.write(
        "demo.rb",
        formula("Demo", "1.0", &bottle_block(&[("all", b"bottle")])),
    );
    shell.write("demo--1.0.all.bottle.tar.gz", "bottle");
    shell.run(&instruction(&h, "Publish")).await;
    let clone = format!("GIT_TERMINAL_PROMPT=0 git clone {} tap", h.url(BASE));
    shell.fails(&clone, "Username").await;
    shell.run(&instruction(&h, "Set up")).await;
    shell
        .run(&format!("{clone}; ruby -c tap/Formula/demo.rb"))
        .await;
    let fetch = "url=$(sed -n \"s/.*root_url '\\(.*\\)'/\\1/p\" tap/Formula/demo.rb)
        curl -fsS --config ~/.homebrew/curlrc $url/demo-1.0.all.bottle.tar.gz";
    assert_eq!(shell.run(fetch).await, "bottle");

    publish(&h, "2.0").await;
    shell.run(UPDATE).await;
    assert_eq!(
        shell.read("tap/Formula/demo.rb"),
        formula("Demo", "2.0", "").as_bytes()
    );
    expect(
        204,
        h.manage("DELETE", ("homebrew", "demo"), "", Value::Null)
            .await,
    );
    shell.run(UPDATE).await;
    assert!(!shell.path("tap/Formula").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn git_clones_a_tap_through_a_remote() {
    let Some(shell) = Shell::with(&["git"]) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        Harness::start(crate::registry_systems::ALL).await,
    );
    upstream.publish_publicly().await;
    publish(&upstream, "1.0").await;
    h.virtual_registry("homebrew", &upstream.url(BASE), VirtualSettings::default())
        .await;
    shell
        .run(&format!(
            "git clone {} tap",
            h.url("/api/registries/alice/remote")
        ))
        .await;
    publish(&upstream, "2.0").await;
    shell.run(UPDATE).await;
    assert_eq!(
        shell.read("tap/Formula/demo.rb"),
        formula("Demo", "2.0", "").as_bytes()
    );
}

/// Writes an image layout with an index of bottles, which are named as in `brew pr-upload`.
fn write_layout(shell: &Shell, bottles: &[(&str, &[u8])]) {
    let add = |kind: &str, content: &[u8]| {
        shell.write(&format!("layout/blobs/sha256/{}", sha256(content)), content);
        let (kind, digest) = (
            format!("application/vnd.oci.image.{kind}"),
            format!("sha256:{}", sha256(content)),
        );
        json!({"mediaType": kind, "digest": digest, "size": content.len()})
    };
    let manifests = bottles.iter().map(|(name, content)| {
        let config = add("config.v1+json", br#"{"architecture": "amd64", "os": "linux"}"#);
        let manifest = json!({"schemaVersion": 2, "config": config, "layers": [add("layer.v1.tar+gzip", content)]});
        let mut descriptor = add("manifest.v1+json", manifest.to_string().as_bytes());
        descriptor["annotations"] = json!({"org.opencontainers.image.ref.name": name, "sh.brew.bottle.digest": sha256(content)});
        descriptor
    });
    let index = json!({"schemaVersion": 2, "manifests": Vec::from_iter(manifests)});
    let index = add("index.v1+json", index.to_string().as_bytes());
    shell.write(
        "layout/index.json",
        json!({"schemaVersion": 2, "manifests": [index]}).to_string(),
    );
    shell.write("layout/oci-layout", r#"{"imageLayoutVersion": "1.0.0"}"#);
}

#[tokio::test(flavor = "multi_thread")]
async fn bottles_that_skopeo_pushes_are_served_by_their_file_names() {
    let Some(shell) = Shell::with(&["skopeo"]) else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    let [linux, mac] = ["linux", "mac"].map(|it| tar_gz(&[("bin/demo", it.as_bytes())]));
    write_layout(
        &shell,
        &[
            ("1.0-rc1_2.x86_64_linux.3", &linux),
            ("1.0-rc1_2.arm64_tahoe.3", &mac),
        ],
    );
    let push = async |image: &str| {
        let options = format!(
            "--all --dest-tls-verify=false --dest-creds alice:{}",
            h.token
        );
        let target = format!("docker://{}/alice/{image}:1.0-rc1_2-3", h.forge.address);
        shell
            .run(&format!(
                "skopeo --insecure-policy copy {options} oci:layout {target}"
            ))
            .await
    };
    push("tap/demo-lib/1").await;
    let path =
        |platform: &str| format!("/v2/alice/tap/demo-lib%401-1.0-rc1_2.{platform}.bottle.3.tar.gz");
    assert_eq!(expect(200, h.get(&path("x86_64_linux")).await).body, linux);
    assert_eq!(expect(200, h.get(&path("arm64_tahoe")).await).body, mac);
    expect(404, h.get(&path("sonoma")).await);
    expect(401, h.forge.get(&path("x86_64_linux")).await);
    expect(
        404,
        h.forge
            .send(Request::get(&path("x86_64_linux")).by("bob"))
            .await,
    );

    h.publish_publicly().await;
    push("open/demo-lib/1").await;
    let response = h
        .forge
        .get(&path("x86_64_linux").replace("/tap/", "/open/"))
        .await;
    assert_eq!(expect(200, response).body, linux);
}

#[tokio::test(flavor = "multi_thread")]
async fn brew_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("homebrew", &["brew"])).await;
}
