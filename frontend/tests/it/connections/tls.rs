//! HTTPS with the real clients.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::Duration;

use frontend::ServerCertificate;
use rcgen::{CertificateParams, KeyPair};
use runtime::Runtime;
use tokio::process::Command;

use crate::clone_and_push::create;
use crate::forge::{PASSWORD, Server, TestForge};
use crate::git::{commit, inventory, sample};
use crate::lfs::{bytes, with_large_file};
use crate::site;

/// How long git may take for a clone or a push, on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// A certificate that only those know who are told of its file.
struct Pair {
    certificate: PathBuf,
    key: PathBuf,
}

impl Pair {
    fn new(forge: &TestForge) -> Self {
        let pair = Self {
            certificate: forge.path("certificate.pem"),
            key: forge.path("key.pem"),
        };
        pair.renew();
        pair
    }

    fn renew(&self) {
        let key = KeyPair::generate().unwrap();
        let params = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
        let certificate = params.self_signed(&key).unwrap();
        std::fs::write(&self.key, key.serialize_pem()).unwrap();
        std::fs::write(&self.certificate, certificate.pem()).unwrap();
    }

    async fn serve(&self, forge: &TestForge) -> Server {
        let now = Runtime::real().clock.now();
        let (certificate, key) = (self.certificate.clone(), self.key.clone());
        let opened = ServerCertificate::open(certificate, key, now).unwrap();
        forge.over_tls(opened, |_| {}).await
    }

    /// Runs git, which knows the certificate, with a trace of what it says over
    /// HTTP, and gives the trace.
    async fn git(&self, directory: &Path, arguments: &[&str]) -> String {
        let mut command = Command::new("git");
        command.current_dir(directory).args(arguments);
        command.env("GIT_SSL_CAINFO", &self.certificate);
        command.envs([
            ("GIT_CONFIG_GLOBAL", "/dev/null"),
            ("GIT_TERMINAL_PROMPT", "0"),
            ("GIT_TRACE_CURL", "1"),
            ("GIT_TRACE_CURL_NO_DATA", "1"),
        ]);
        command.kill_on_drop(true);
        let output = tokio::time::timeout(PATIENCE, command.output()).await;
        let output = output.expect("git comes to an end").unwrap();
        let trace = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "git {arguments:?}: {trace}");
        trace
    }
}

async fn curl(arguments: &[&str]) -> Output {
    let mut command = Command::new("curl");
    command.args(["-sS", "--max-time", "20"]).args(arguments);
    command.output().await.unwrap()
}

/// Runs curl and gives what it says.
async fn said(arguments: &[&str]) -> String {
    let output = curl(arguments).await;
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{complaint}");
    String::from_utf8(output.stdout).unwrap()
}

fn url(address: SocketAddr, repository: &str) -> String {
    let password = PASSWORD.replace(' ', "%20");
    format!("https://alice:{password}@{address}/alice/{repository}.git")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_header_may_precede_the_handshake() {
    let forge = site::start().await;
    let pair = Pair::new(&forge);
    let (certificate, key) = (pair.certificate.clone(), pair.key.clone());
    let opened = ServerCertificate::open(certificate, key, Runtime::real().clock.now()).unwrap();
    let served = forge
        .over_tls(opened, |config| config.trusted_proxies = "127.0.0.1".into())
        .await;
    for header in ["PROXY TCP4 192.0.2.7 192.0.2.1 40000 443\r\n", ""] {
        let address = super::balancer::balancer(served.http, header).await;
        let url = format!("https://{address}/api/v1/version");
        let body = said(&[
            "--fail",
            "--cacert",
            pair.certificate.to_str().unwrap(),
            &url,
        ])
        .await;
        assert!(body.contains("version"), "{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn git_clones_over_http2_and_pushes_without() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let pair = Pair::new(&forge);
    let served = pair.serve(&forge).await;
    let url = url(served.http, "project");
    let work = forge.path("work");
    sample(&work).await;
    // More than any buffer or window holds.
    std::fs::write(work.join("large"), bytes(3, 24 << 20)).unwrap();
    commit(&work, "small", "file").await;
    // Many a git's libcurl would spoil it over HTTP/2.
    let trace = pair.git(&work, &["push", "-q", "--mirror", &url]).await;
    assert!(trace.contains("HTTP_1_1_REQUIRED"), "{trace}");
    assert!(trace.contains("git-receive-pack HTTP/1.1"), "{trace}");
    for version in ["HTTP/2", "HTTP/1.1"] {
        let asked = format!("http.version={version}");
        let name = version.replace('/', "");
        let clone = ["-c", &asked, "clone", "-q", "--mirror", &url, &name];
        let trace = pair.git(&forge.path(""), &clone).await;
        assert!(trace.contains(&format!("{version} 200")), "{trace}");
        assert_eq!(inventory(&forge.path(&name)).await, inventory(&work).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn large_files_come_and_go_over_https() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let pair = Pair::new(&forge);
    let served = pair.serve(&forge).await;
    let url = url(served.http, "project");
    let (work, content) = (forge.path("work"), bytes(5, 9 << 20));
    with_large_file(&work, &content).await;
    let push = ["push", "-q", &url, "HEAD:refs/heads/main"];
    pair.git(&work, &push).await;
    pair.git(&forge.path(""), &["clone", "-q", &url, "again"])
        .await;
    let again = forge.path("again");
    pair.git(&again, &["lfs", "pull"]).await;
    assert_eq!(std::fs::read(again.join("large.bin")).unwrap(), content);
}

#[tokio::test(flavor = "multi_thread")]
async fn curl_speaks_every_version_and_is_told_its_own_address() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let pair = Pair::new(&forge);
    let served = pair.serve(&forge).await;
    let (plain, secure) = (
        format!("http://{}", forge.address),
        format!("https://{}", served.http),
    );
    let known = pair.certificate.to_str().unwrap();
    for (options, base, version) in [
        (&["--http1.1"][..], &plain, "1.1"),
        (&["--http2-prior-knowledge"], &plain, "2"),
        (&["--http1.1", "--cacert", known], &secure, "1.1"),
        (&["--http2", "--cacert", known], &secure, "2"),
        (&["--tls-max", "1.2", "--cacert", known], &secure, "2"),
    ] {
        let path = format!("{base}/api/v1/repos/alice/project");
        let rest = ["-w", " %{http_version}", &path];
        let answer = said(&[options, &rest].concat()).await;
        let (body, spoken) = answer.rsplit_once(' ').unwrap();
        assert_eq!(spoken, version, "{options:?}");
        let body: serde_json::Value = serde_json::from_str(body).unwrap();
        let expected = format!("{base}/alice/project.git");
        assert_eq!(body["clone_url"], expected.as_str(), "{options:?}");
    }
    let page = format!("{secure}/login");
    let head = said(&["-I", "-X", "GET", "--cacert", known, &page]).await;
    let cookie = head.lines().find(|line| line.starts_with("set-cookie: "));
    assert!(
        cookie.is_some_and(|cookie| cookie.contains("; Secure")),
        "{head}"
    );
    // Who speaks HTTP there is told what is wrong.
    let wrong = said(&[&format!("http://{}/", served.http)]).await;
    assert_eq!(wrong, "this port speaks HTTPS: use https://\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renewed_certificate_is_shown_without_a_restart() {
    let forge = site::start().await;
    let pair = Pair::new(&forge);
    let served = pair.serve(&forge).await;
    let address = format!("https://{}/healthz", served.http);
    let known = pair.certificate.to_str().unwrap();
    let old = forge.path("old.pem");
    std::fs::copy(&pair.certificate, &old).unwrap();
    let old = old.to_str().unwrap();
    assert_eq!(said(&["--cacert", known, &address]).await, "ok\n");
    pair.renew();
    assert!(!curl(&["--cacert", known, &address]).await.status.success());
    for _ in 0..60 {
        if curl(&["--cacert", known, &address]).await.status.success() {
            assert!(!curl(&["--cacert", old, &address]).await.status.success());
            return;
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    panic!("the old certificate is still shown");
}
