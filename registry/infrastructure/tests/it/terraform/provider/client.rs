//! OpenTofu installs providers and verifies their signatures.

use registry_protocol::Setup;
use registry_testkit::harness::Harness;
use registry_testkit::harness::archive::zip;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;

use crate::registry_infrastructure::terraform::BASE;
use crate::registry_infrastructure::terraform::client::{start_shell, step};

/// Installs the provider of `main.tf` and prints its executable.
const INIT: &str = "rm -rf .terraform
    tofu init -no-color -input=false >init.log 2>&1 || { tr -s '\\n ' ' ' <init.log; exit 1; }
    cat .terraform/providers/*/*/*/*/*/terraform-provider-*";

/// Publishes `NAMESPACE/dns` for four platforms. Its executable holds its name.
async fn publish(h: &Harness, shell: &Shell, url: &str, name: &str) {
    for platform in ["linux_amd64", "linux_arm64", "darwin_amd64", "darwin_arm64"] {
        let archive = zip(&[
            ("terraform-provider-dns_v1.0.0", name.as_bytes()),
            ("README.md", platform.as_bytes()),
        ]);
        shell.write(
            &format!("terraform-provider-dns_1.0.0_{platform}.zip"),
            archive,
        );
    }
    shell.run(&step(h, url, "Publish", name)).await;
}

/// Asserts that the last installation verified a signature of a forge's key.
async fn assert_signed_by(h: &Harness, shell: &Shell, name: &str) {
    let build = h
        .get(&format!(
            "{BASE}/providers/{name}/1.0.0/download/linux/amd64"
        ))
        .await
        .json();
    let id = build["signing_keys"]["gpg_public_keys"][0]["key_id"]
        .as_str()
        .unwrap();
    let log = shell.run("cat init.log").await;
    assert!(log.contains(&format!("signed, key ID {id}")), "{log}");
    assert_eq!(shell.run("grep -c zh: .terraform.lock.hcl").await, "4\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn tofu_discovers_the_registry_and_verifies_a_private_provider() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some((shell, origin)) = start_shell(&h).await else {
        return;
    };
    let url = format!("{origin}{BASE}");
    publish(&h, &shell, &url, "alice/dns").await;
    shell.write("main.tf", step(&h, &url, "Install", "alice/dns"));
    shell.fails(INIT, "credentials").await;
    shell.run(&step(&h, &url, "Set up", "alice/dns")).await;
    assert_eq!(shell.run(INIT).await, "alice/dns");
    assert_signed_by(&h, &shell, "alice/dns").await;
    shell
        .run("tofu providers lock -platform=darwin_arm64")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tofu_uses_a_virtual_registry_and_a_remote_as_registry_and_mirror() {
    let mut upstream = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some((publisher, _)) = start_shell(&upstream).await else {
        return;
    };
    upstream.publish_publicly().await;
    publish(&upstream, &publisher, &upstream.url(BASE), "acme/dns").await;
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let (shell, origin) = start_shell(&h).await.unwrap();
    let all = h
        .virtual_registry("terraform", &upstream.url(BASE), VirtualSettings::default())
        .await;
    let url = format!("{origin}{all}");
    publish(&h, &shell, &url, "alice/dns").await;
    shell.run(&step(&h, &url, "Set up", "alice/dns")).await;
    for (name, signer) in [("alice/dns", &h), ("acme/dns", &upstream)] {
        shell.write("main.tf", step(&h, &url, "Install", name));
        assert_eq!(shell.run(INIT).await, name);
        assert_signed_by(signer, &shell, name).await;
    }

    let remote = url.replace("/all", "/remote");
    let mirror = async |url: &str, name: &str| {
        let setup = Setup {
            url,
            label: "alice",
            is_private: true,
            package: None,
        };
        let steps = h.server.format("terraform").unwrap().instructions(&setup);
        let step = steps
            .iter()
            .find(|it| it.title.starts_with("Mirror"))
            .unwrap();
        shell.run(&format!("rm .terraformrc\n{}", step.text)).await;
        let required = format!("dns = {{ source = \"{name}\" }}");
        shell.write(
            "main.tf",
            format!("terraform {{\nrequired_providers {{\n{required}\n}}\n}}"),
        );
        assert_eq!(shell.run(INIT).await, name);
        shell.run("grep 'verified checksum' init.log").await;
    };
    mirror(&url, "acme/dns").await;
    mirror(&url, "alice/dns").await;
    upstream.forge.stop().await;
    mirror(&remote, "acme/dns").await;
    shell.run(&step(&h, &remote, "Set up", "acme/dns")).await;
    shell.write("main.tf", step(&h, &remote, "Install", "acme/dns"));
    assert_eq!(shell.run(INIT).await, "acme/dns");
}
