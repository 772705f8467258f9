//! OpenTofu, which speaks only HTTPS to a registry.

use std::sync::Arc;

use registry_protocol::Release;
use registry_testkit::harness::Harness;
use registry_testkit::harness::archive::{tar_gz, zip};
use registry_testkit::harness::client::Shell;
use tokio::net::{TcpListener, TcpStream};

use super::{BASE, configuration, module, upload, upstream};
use crate::registry_management::set_up::follow_pages;

/// Installs the module of `main.tf` and prints its output.
const APPLY: &str = "echo 'output \"text\" { value = module.this.text }' > output.tf
    rm -rf .terraform
    tofu init -no-color -input=false >init.log 2>&1 || { tr -s '\\n ' ' ' <init.log; exit 1; }
    tofu apply -auto-approve >/dev/null
    tofu output -raw text";

/// Returns a shell, and the URL of a TLS proxy for the forge that it trusts.
pub(super) async fn start_shell(h: &Harness) -> Option<(Shell, String)> {
    let mut shell = Shell::with(&["tofu", "curl", "tar"])?;
    let identity = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    shell.write("ca.pem", identity.cert.pem());
    let certificate = shell.path("ca.pem").display().to_string();
    shell.set("SSL_CERT_FILE", &certificate);
    shell.set("CURL_CA_BUNDLE", &certificate);
    shell.set("CHECKPOINT_DISABLE", "1");
    shell.set("DEVFLOW_TOKEN", &h.token);

    let provider = tls_provider::get();
    let config = rustls::ServerConfig::builder_with_provider(provider);
    let config = config
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let key = identity.signing_key.serialize_der().try_into().unwrap();
    let config = config.with_single_cert(vec![identity.cert.der().clone()], key);
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config.unwrap()));
    let (listener, forge) = (
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
        h.forge.address,
    );
    let url = format!("https://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let client = acceptor.accept(client);
            tokio::spawn(async move {
                let mut server = TcpStream::connect(forge).await?;
                tokio::io::copy_bidirectional(&mut client.await?, &mut server).await
            });
        }
    });
    Some((shell, url))
}

pub(super) fn step(h: &Harness, url: &str, title: &str, name: &str) -> String {
    let release = Release {
        version: "1.0.0".to_owned(),
        ..Release::default()
    };
    crate::registry_infrastructure::step(h, ("terraform", url), title, (name, &release))
}

#[tokio::test(flavor = "multi_thread")]
async fn tofu_discovers_the_registry_and_applies_a_private_module() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some((shell, origin)) = start_shell(&h).await else {
        return;
    };
    let step = |title| step(&h, &format!("{origin}{BASE}"), title, "alice/network/aws");
    shell.write("network/main.tf", configuration("one"));
    shell.write("network/terraform.tfstate", "secret");
    let publish = format!("cd network\n{}", step("Publish"));
    shell.run(&publish).await;
    shell.fails(&publish, "already exists").await;

    shell.write("main.tf", step("Install"));
    shell.fails(APPLY, "401").await;
    assert!(!step("Set up").contains("host"));
    shell.run(&step("Set up")).await;
    assert_eq!(shell.run(APPLY).await, "one");
    assert_eq!(shell.run("ls .terraform/modules/this").await, "main.tf\n");

    let zipped = zip(&[("main.tf", configuration("zipped").as_bytes())]);
    upload(&h, "alice/network/aws/1.10.0+build", zipped).await;
    upload(&h, "alice/network/aws/1.11.0-rc.1", module("candidate")).await;
    upload(&h, "alice/network/aws/2.0.0", module("two")).await;
    shell.write(
        "main.tf",
        step("Install").replace("\"1.0.0\"", "\"~> 1.0\""),
    );
    assert_eq!(shell.run(APPLY).await, "zipped");
    h.yank(("terraform", "alice/network/aws"), "1.10.0+build", "")
        .await;
    assert_eq!(shell.run(APPLY).await, "one");
    shell.write("main.tf", step("Install").replace("network", "absent"));
    shell.fails(APPLY, "Module not found").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tofu_gets_local_and_upstream_modules_from_a_virtual_registry() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some((shell, origin)) = start_shell(&h).await else {
        return;
    };
    let (upstream, all) = upstream::connect(&h).await;
    let step = |title, name| step(&h, &format!("{origin}{all}"), title, name);
    // As in GitHub's archives, everything is in one directory.
    let archive = tar_gz(&[
        ("vpc-1.0.0/main.tf", configuration("root").as_bytes()),
        (
            "vpc-1.0.0/modules/subnet/main.tf",
            configuration("subnet").as_bytes(),
        ),
    ]);
    upstream.put("/vpc.tar.gz", archive);
    upstream.put_with(
        upstream::DOWNLOAD,
        &[("x-terraform-get", "/vpc.tar.gz//*")],
        "",
    );
    upload(&h, "alice/network/aws/1.0.0", module("local")).await;

    shell.run(&step("Set up", "acme/vpc/aws")).await;
    for (source, text) in [
        ("alice/network/aws", "local"),
        ("acme/vpc/aws", "root"),
        ("acme/vpc/aws//modules/subnet", "subnet"),
    ] {
        shell.write("main.tf", step("Install", source));
        assert_eq!(shell.run(APPLY).await, text);
    }
    upstream.set_down(true);
    assert_eq!(shell.run(APPLY).await, "subnet");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts tofu in several new home directories"]
async fn tofu_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("terraform", &["tofu"])).await;
}
