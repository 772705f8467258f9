//! The go command. It reaches no proxy, repository or checksum database outside the test.

use frontend::ServerCertificate;
use platform_testkit::Server;
use rcgen::{CertificateParams, KeyPair};
use registry_protocol::{Release, Setup};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::repository::push;
use super::{BASE, module, put};
use crate::registry_management::set_up::follow_pages;

fn start_shell() -> Option<Shell> {
    let mut shell = Shell::with(&["go", "git", "curl", "zip"])?;
    shell.write(
        ".config/go/env",
        "GOPROXY=off\nGOSUMDB=off\nGOTOOLCHAIN=local\nGOFLAGS=-modcacherw\n",
    );
    shell.write(".config/go/telemetry/mode", "off");
    shell.write("app/go.mod", "module app\n\ngo 1.21\n");
    shell.set("GIT_ALLOW_PROTOCOL", "file:http");
    Some(shell)
}

/// Starts a frontend with HTTPS, whose certificate the shell trusts.
async fn start_tls(h: &Harness, shell: &mut Shell) -> Server {
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(["127.0.0.1".to_owned()])
        .unwrap()
        .self_signed(&key);
    shell.write("tls.crt", certificate.unwrap().pem());
    shell.write("tls.key", key.serialize_pem());
    let (certificate, now) = (shell.path("tls.crt"), h.server.registry.db.now());
    for name in ["SSL_CERT_FILE", "CURL_CA_BUNDLE"] {
        shell.set(name, certificate.to_str().unwrap());
    }
    let certificate = ServerCertificate::open(certificate, shell.path("tls.key"), now);
    Box::pin(h.forge.over_tls(certificate.unwrap(), |_| {})).await
}

/// Returns one step of the instructions for a private `example.org/Lib` v1.0.0.
fn instruction(h: &Harness, url: &str, title: &str) -> String {
    let release = Release {
        version: "v1.0.0".to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url,
        label: "alice",
        is_private: true,
        package: Some(("example.org/Lib", &release)),
    };
    let steps = h.server.format("go").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

#[tokio::test(flavor = "multi_thread")]
async fn go_publishes_and_installs_private_modules_also_through_a_virtual_registry() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let Some(mut shell) = start_shell() else {
        return;
    };
    let server = start_tls(&h, &mut shell).await;
    shell.set(
        "DEVFLOW_TOKEN",
        &h.forge
            .token(&h.alice, &["write:package", "read:repository"])
            .await,
    );
    let step =
        |base: &str, title: &str| instruction(&h, &format!("https://{}{base}", server.http), title);
    let source =
        |path| format!("add go.mod 'module {path}'; add pkg/a.go 'package pkg'; release v1.0.0");
    push(&h, &shell, "uploaded", true, &source("example.org/Lib")).await;
    push(
        &h,
        &shell,
        "tagged",
        true,
        &source("127.0.0.1/alice/tagged"),
    )
    .await;
    shell
        .run(&format!("cd uploaded\n{}", step(BASE, "Publish")))
        .await;
    let install = format!(
        "cd app\n{}\ngo get 127.0.0.1/alice/tagged/pkg\ngo mod verify",
        step(BASE, "Install")
    );
    let anonymous = format!("export GOPROXY=https://{}{BASE}\n{install}", server.http);
    shell
        .fails(&anonymous, "a private module needs a token")
        .await;
    let insecure = format!(
        "export GOPROXY=http://token:$DEVFLOW_TOKEN@{}{BASE}\n{install}",
        h.forge.address
    );
    shell.fails(&insecure, "refusing to pass credentials").await;
    shell
        .run(&format!(
            "{}\ngo clean -modcache",
            anonymous.replace("://", "://token:$DEVFLOW_TOKEN@")
        ))
        .await;
    shell
        .run(&format!(
            "{}\n{install}\ngo clean -modcache",
            step(BASE, "Set up")
        ))
        .await;

    let zip = module("a.org/b@v0.1.0", &[("pkg/a.go", "package pkg")]);
    upstream.put("/a.org/b/@v/v0.1.0.zip", zip);
    upstream.put("/a.org/b/@v/v0.1.0.mod", "module a.org/b\n");
    upstream.put("/a.org/b/@v/v0.1.0.info", r#"{"Version": "v0.1.0"}"#);
    upstream.put("/a.org/b/@v/list", "v0.1.0\n");
    let rules = VirtualSettings {
        deny: vec!["example.org/*".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("go", &upstream.url, rules).await;
    let script = format!(
        "{}\n(cd app; go mod tidy; go get example.org/Lib/pkg)\n{install}\ngo get a.org/b/pkg\ngo list -m all",
        step(&all, "Set up")
    );
    let output = shell.run(&script).await;
    assert!(
        output.ends_with("127.0.0.1/alice/tagged v1.0.0\na.org/b v0.1.0\nexample.org/Lib v1.0.0\n"),
        "{output}"
    );
    shell
        .fails("cd app\ngo get example.org/other", "rules do not allow")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tagged_modules_have_the_hashes_that_go_computes_from_git() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell() else { return };
    let history = r#"M='module 127.0.0.1/alice/lib.git'
        for file in LICENSE a.go ignored/a.go run.bat auto.txt sub/run.bat sub/ignored.go 'café/a b.go' .hg_archival.txt \
            vendor/modules.txt vendor/a.go vendor/x/a.go pkg/vendor/a.go pkg/vendor/x/a.go sub/vendor/x/a.go \
            nested/GO.MOD nested/bad:name "$(printf %080d 1)/$(printf %0120d 2)"; do add "$file"; done
        add .gitattributes '[attr]drop export-ignore\n/ignored export-ignore\n*.bat eol=crlf\n*.txt text=auto eol=crlf'
        add sub/.gitattributes 'ignored.go drop\n.gitattributes eol=crlf\n*.go export-subst'
        add sub/a.go '$Format:%%H$'; ln -s a.go link.go; ln -s ../a.go pkg/go.mod; chmod +x a.go
        git init -q part; git -C part commit -qm part --allow-empty
        release v2.0.0
        add go.mod "$M\ngo 1.23"; add sub/go.mod "$M/sub"; release v1.0.0 sub/v1.0.0
        add go.mod "$M\ngo 1.24.0"; add sub/LICENSE other; release v1.1.0 sub/v1.1.0
        add v3/go.mod "$M/v3"; add sub/go.mod "$M/sub/v2"; rm sub/LICENSE; ln -s a.go sub/LICENSE
        release v3.0.0 sub/v2.0.0"#;
    push(&h, &shell, "lib", false, history).await;
    let queries = [
        "@v2.0.0",
        "@v1.0.0",
        "@v1.1.0",
        "/v3@v3.0.0",
        "/sub@v1.0.0",
        "/sub@v1.1.0",
        "/sub/v2@v2.0.0",
    ];
    let queries = queries
        .map(|it| format!("127.0.0.1/alice/lib.git{it}"))
        .join(" ");
    let hashes = async |proxy: &str| {
        // With `.git` in the path, go asks git at once, which reads the local repository instead.
        let script = format!(
            "git config --global url.$HOME/lib.insteadOf https://127.0.0.1/alice/lib
            export GIT_ALLOW_PROTOCOL=https:file GOPROXY={proxy}
            go mod download -json {queries} >modules.json || {{ cat modules.json; false; }}
            go list -m -versions 127.0.0.1/alice/lib.git@v1.0.0
            go clean -modcache
            grep -E '\"(Version|Sum|GoModSum)\"' modules.json | tr -d ,"
        );
        shell.run(&script).await
    };
    let direct = hashes("direct").await;
    assert_eq!(direct.matches("h1:").count(), 14, "{direct}");
    assert_eq!(hashes(&h.url(BASE)).await, direct);
}

/// Modules with a capital letter, a major version, no `go.mod`, and a pseudo-version.
const REAL_MODULES: [&str; 7] = [
    "github.com/google/uuid@v1.6.0",
    "github.com/BurntSushi/toml@v1.4.0",
    "github.com/cespare/xxhash/v2@v2.3.0",
    "gopkg.in/yaml.v3@v3.0.1",
    "gopkg.in/check.v1@v0.0.0-20161208181325-20d25e280405",
    "github.com/blang/semver@v3.5.1+incompatible",
    "github.com/munnerz/goautoneg@v0.0.0-20191010083416-a7dc8b61c822",
];

/// Returns a script that requires and downloads the real modules in a directory.
fn download(directory: &str) -> String {
    let modules = REAL_MODULES.join(" ");
    let each = |command: &str| format!("for module in {modules}; do {command} $module; done");
    format!(
        "cd {directory}\n{}\n{}",
        each("go mod edit -require"),
        each("go mod download")
    )
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads modules from the public proxy"]
async fn real_modules_match_go_sum_when_published_again_and_through_a_remote() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let Some(shell) = start_shell() else { return };
    let public = "export GOPATH=$PWD/public GOMODCACHE= GOFLAGS=-modcacherw\ncp -r app second";
    if !shell
        .download(
            PublicRegistry::GO,
            &format!("{public}\n{}", download("app")),
        )
        .await
    {
        return;
    }
    // The download cache has the layout of a proxy, with the checksum database's records and tiles.
    h.publish_publicly().await;
    let cache = "public/pkg/mod/cache/download";
    for path in shell
        .run(&format!("cd {cache}\nfind * -type f"))
        .await
        .lines()
    {
        let bytes = shell.read(&format!("{cache}/{path}"));
        if path.ends_with(".zip") {
            expect(201, h.send(put(BASE, bytes.clone())).await);
        }
        upstream.put(
            &format!("/{}", path.replace('!', "%21").replace('+', "%2B")),
            bytes.clone(),
        );
        upstream.put(&format!("/{path}"), bytes);
    }
    let sums = shell.read("app/go.sum");
    assert!(sums.split(|it| *it == b'\n').count() > 2 * REAL_MODULES.len());
    let script = format!(
        "export GOPROXY={}\n{}\ngo mod verify\ngo clean -modcache",
        h.url(BASE),
        download("app")
    );
    shell.run(&script).await;

    upstream.put("/sumdb/sum.golang.org/supported", "");
    h.virtual_registry("go", &upstream.url, VirtualSettings::default())
        .await;
    let remote = "/api/registries/alice/remote";
    expect(
        200,
        h.get(&format!("{remote}/sumdb/sum.golang.org/supported"))
            .await,
    );
    shell
        .run(&format!(
            "export GOPROXY={} GOSUMDB=sum.golang.org\n{}",
            h.url(remote),
            download("second")
        ))
        .await;
    assert_eq!(shell.read("second/go.sum"), sums);
    assert!(
        upstream
            .take_requests()
            .iter()
            .any(|(path, _)| path.contains("/tile/"))
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts go in several new home directories"]
async fn go_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("go", &["go", "zip"])).await;
}
