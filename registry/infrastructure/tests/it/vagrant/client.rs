//! The `vagrant` client. It starts no machine.

use registry_protocol::{Release, ReleaseFile};
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::{BASE, box_with, libvirt_box, upload};
use crate::registry_management::set_up::follow_pages;

/// Prints the disks of all installed boxes.
const DISKS: &str = "find .vagrant.d/boxes -name disk.img | sort | xargs cat";

fn start_shell(h: &Harness, base: &str) -> Option<Shell> {
    let mut shell = Shell::with(&["vagrant", "curl"])?;
    shell.set("VAGRANT_CHECKPOINT_DISABLE", "1");
    shell.set("VAGRANT_SERVER_URL", &h.url(base));
    shell.set("DEVFLOW_TOKEN", &h.token);
    Some(shell)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: Vagrant waits five seconds before it sends a token to a custom server"]
async fn vagrant_adds_and_updates_a_private_box() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some(shell) = start_shell(&h, BASE) else {
        return;
    };
    let release = Release {
        version: "1.0.0".to_owned(),
        files: vec![ReleaseFile {
            name: "libvirt.box".to_owned(),
            ..ReleaseFile::default()
        }],
        ..Release::default()
    };
    let step = |title| {
        crate::registry_infrastructure::step(
            &h,
            ("vagrant", &h.url(BASE)),
            title,
            ("base", &release),
        )
    };
    let signed_in = |script: &str| format!("VAGRANT_CLOUD_TOKEN=$DEVFLOW_TOKEN {script}");
    shell.write("package.box", libvirt_box("one "));
    shell.run(&step("Publish")).await;
    shell.fails(&step("Publish"), "already exists").await;
    upload(&h, "base/1.1.0/libvirt.box", libvirt_box("two")).await;

    shell
        .fails(step("Install").lines().last().unwrap(), "401")
        .await;
    let output = shell.run(&step("Install")).await;
    assert!(output.contains("comparing box checksum"), "{output}");
    assert_eq!(shell.run(DISKS).await, "one ");
    shell.run(&signed_in("vagrant box update --box base")).await;
    assert_eq!(shell.run(DISKS).await, "one two");
    let account = shell.run(&signed_in("vagrant cloud auth whoami")).await;
    assert!(account.contains("logged in as alice"), "{account}");
}

#[tokio::test(flavor = "multi_thread")]
async fn vagrant_adds_an_upstreams_box_by_its_short_name() {
    let (h, upstream) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        Harness::start(crate::registry_infrastructure::ALL).await,
    );
    let all = h
        .virtual_registry("vagrant", &upstream.url(BASE), VirtualSettings::default())
        .await;
    let Some(shell) = start_shell(&h, &all) else {
        return;
    };
    upstream.publish_publicly().await;
    upload(
        &upstream,
        "acme/base/1.2/libvirt.box",
        libvirt_box("wanted"),
    )
    .await;
    upload(
        &upstream,
        "acme/base/2.0/libvirt.box",
        libvirt_box("too new"),
    )
    .await;
    let other = box_with(&json!({"provider": "hyperv"}), "other provider");
    upload(&upstream, "acme/base/1.3/hyperv.box", other).await;
    shell
        .run("vagrant box add acme/base --provider libvirt --box-version '~> 1.0'")
        .await;
    assert_eq!(shell.run(DISKS).await, "wanted");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts vagrant in several new home directories"]
async fn vagrant_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("vagrant", &["vagrant"])).await;
}
