//! The instructions on the pages, followed with real clients. `driver.sh` describes the steps, and each type has a
//! script beside it. The tests are with those of each type's client, so that `./dev clients TYPE` runs them.

use std::path::Path;
use std::time::Duration;

use frontend::ServerCertificate;
use frontend_home::HomeModule;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{PASSWORD, TestForge};
use rcgen::{CertificateParams, KeyPair};
use registry_core::{Config, Registry, RegistryModule};
use registry_management::ManagementModule;
use registry_protocol::{PackageServer, ProtocolModule};
use registry_testkit::harness::client::Shell;
use registry_upstream::{UpstreamModule, Upstreams};

use crate::registry_management::harness::ALL;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../management/tests/it/set_up");
const TIMEOUT: Duration = Duration::from_secs(600);

/// The types whose clients send a token only over HTTPS.
const NEED_TLS: [&str; 2] = ["go", "terraform"];
/// The types whose clients `./dev clients` cannot install. Their tests are reported as skipped.
const WITHOUT_CLIENT: [&str; 3] = ["chocolatey", "homebrew", "winget"];
/// The types whose instructions only download files, and which their own tests run.
const WITHOUT_SETTINGS: [&str; 3] = ["onnx", "pytorch", "tensorflow"];

async fn start_forge() -> TestForge {
    let builder = TestForge::builder().modules(|state| {
        let registry = Registry::new(state, Config::default());
        let http = HttpClient::new(&OutboundConfig::default()).unwrap();
        let upstreams = Upstreams::new(&registry, http);
        let server = PackageServer::new(&upstreams, ALL.as_slice());
        vec![
            Box::new(HomeModule),
            Box::new(RegistryModule::new(&registry)),
            Box::new(UpstreamModule::new(&upstreams)),
            Box::new(ProtocolModule::new(&server)),
            Box::new(ManagementModule::new(&server)),
        ]
    });
    Box::pin(builder.start()).await
}

/// Returns a certificate for both names of the forge, which the shell trusts.
fn trusted_certificate(forge: &TestForge, shell: &mut Shell) -> ServerCertificate {
    let key = KeyPair::generate().unwrap();
    let names = ["127.0.0.1", "localhost"].map(str::to_owned);
    let certificate = CertificateParams::new(names).unwrap().self_signed(&key);
    shell.write("tls.crt", certificate.unwrap().pem());
    shell.write("tls.key", key.serialize_pem());
    let path = shell.path("tls.crt");
    for name in ["SSL_CERT_FILE", "CURL_CA_BUNDLE"] {
        shell.set(name, path.to_str().unwrap());
    }
    ServerCertificate::open(path, shell.path("tls.key"), forge.forge.db.now()).unwrap()
}

fn has_script(package_type: &str) -> bool {
    let name = format!("{package_type}.sh");
    Path::new(SCRIPTS).join(name).exists()
}

/// Follows a type's instructions with the client that `programs` starts with. It is skipped if a program or the type's
/// script is missing.
#[expect(clippy::print_stdout, reason = "a skipped test prints its reason")]
pub(crate) async fn follow_pages(package_type: &str, programs: &[&str]) {
    let client = programs[0];
    if !has_script(package_type) {
        return println!(
            "SKIPPED: no script runs {client}, which `./dev clients TYPE` cannot install"
        );
    }
    let Some(mut shell) = Shell::with(&[programs, &["curl"]].concat()) else {
        return;
    };
    if package_type == "hex" {
        let Some(hex) = std::env::var_os("MIX_PATH") else {
            return println!(
                "SKIPPED: MIX_PATH does not name Hex's ebin; `./dev clients hex` sets it"
            );
        };
        shell.set("MIX_PATH", hex.to_str().unwrap());
    }
    let forge = Box::pin(start_forge()).await;
    let (mut site, mut tls) = (format!("http://{}", forge.address), None);
    if NEED_TLS.contains(&package_type) {
        let certificate = trusted_certificate(&forge, &mut shell);
        let server = Box::pin(forge.over_tls(certificate, |_| {})).await;
        site = format!("https://{}", server.http);
        tls = Some(server);
    }
    for (owner, variable) in [("alice", "OWN_TOKEN"), ("world", "PUBLIC_TOKEN")] {
        let user = forge.user(owner).await;
        shell.set(variable, &forge.token(&user, &["write:package"]).await);
    }
    for (name, value) in [
        ("SCRIPTS", SCRIPTS),
        ("TYPE", package_type),
        ("CLIENT", client),
        ("SITE", site.as_str()),
        ("PASSWORD", PASSWORD),
    ] {
        shell.set(name, value);
    }
    let run = shell.run(". \"$SCRIPTS/driver.sh\"");
    tokio::time::timeout(TIMEOUT, run).await.unwrap();
    drop(tls);
}

#[test]
fn every_type_has_a_script_for_its_instructions() {
    for name in ALL.iter().map(|format| format.name()) {
        let is_exempt = WITHOUT_CLIENT.contains(&name) || WITHOUT_SETTINGS.contains(&name);
        assert_ne!(has_script(name), is_exempt, "{name}");
    }
}
