//! REST sources of winget.

mod openapi;
mod protocol;
mod search;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::multipart;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::Value;
use sha2::{Digest, Sha256};

const BASE: &str = "/api/packages/alice/winget";

const LOCALE: &str = "PackageLocale: en-US\nPublisher: Acme\nPackageName: Demo Tool\nLicense: MIT\n\
    ShortDescription: Makes café\n";

struct Winget;

fn sha256(content: &[u8]) -> String {
    hex::encode(Sha256::digest(content))
}

fn manifest(id: &str, version: &str, kind: &str, rest: &str) -> String {
    format!(
        "PackageIdentifier: {id}\nPackageVersion: {version}\nManifestType: {kind}\nManifestVersion: 1.10.0\n{rest}"
    )
}

/// Returns an entry of `Installers`.
fn installer(architecture: &str, content: &[u8]) -> String {
    let hash = sha256(content).to_uppercase();
    format!(
        "- Architecture: {architecture}\n  InstallerUrl: https://example.org/setup.msi\n  InstallerSha256: {hash}\n"
    )
}

/// Returns a manifest of one installer, whose content is `setup`. `rest` follows the installer.
fn singleton(id: &str, version: &str, rest: &str) -> String {
    let fields = format!(
        "{LOCALE}InstallerType: msi\nInstallers:\n{}{rest}",
        installer("x64", b"setup")
    );
    manifest(id, version, "singleton", &fields)
}

/// Returns the four manifests of `Acme.Demo` 1.10.
fn manifests() -> [String; 4] {
    let installers = format!(
        "InstallerType: wix\nScope: Machine\nProductCode: '{{AB-12}}'\nCommands: [demo]\nReleaseDate: 2026-01-02\n\
         InstallerSwitches: {{Silent: /qn, Log: /l}}\nInstallerSuccessCodes: [3010]\nRequireExplicitUpgrade: true\n\
         Dependencies:\n  PackageDependencies:\n  - {{PackageIdentifier: Acme.Base, MinimumVersion: 2.0}}\n\
         Installers:\n{}  InstallerSwitches: {{Silent: /quiet}}\n{}  InstallerType: msix\n",
        installer("x64", b"setup"),
        installer("arm64", b"other"),
    );
    [
        ("version", "DefaultLocale: en-US\n"),
        ("installer", &installers),
        (
            "defaultLocale",
            &format!("{LOCALE}Moniker: demo\nTags: [cli, 7]\n"),
        ),
        ("locale", "PackageLocale: de-DE\nPackageName: Werkzeug\n"),
    ]
    .map(|(kind, rest)| manifest("Acme.Demo", "1.10", kind, rest))
}

fn form(base: &str, manifests: &[String], installers: &[&[u8]]) -> Request {
    let fields = Vec::from_iter(manifests.iter().map(|it| ("manifest", it.as_str())));
    let files = Vec::from_iter(installers.iter().map(|it| ("installer", "setup.msi", *it)));
    multipart(
        Request::new("POST", &format!("{base}/upload")),
        &fields,
        &files,
    )
}

fn upload(manifest: impl Into<Vec<u8>>) -> Request {
    Request::new("POST", &format!("{BASE}/upload")).body("application/yaml", manifest)
}

fn search_request(base: &str, body: &Value) -> Request {
    Request::new("POST", &format!("{base}/manifestSearch")).json(body)
}

/// Returns the `Data` of a package, whose identifier can be followed by a query.
async fn data(h: &Harness, id: &str) -> Value {
    expect(200, h.get(&format!("{BASE}/packageManifests/{id}")).await).json()["Data"].take()
}

/// Returns one field of each item of a list.
fn texts(list: &Value, field: &str) -> Vec<String> {
    let items = list.as_array().into_iter().flatten();
    items
        .map(|it| it[field].as_str().unwrap().to_owned())
        .collect()
}

fn sample_with(base: &str, word: &str, number: &str, announced: &[u8], content: &[u8]) -> Request {
    let text = singleton(&Winget::name(word), number, "");
    let text = text.replace(&sha256(b"setup").to_uppercase(), &sha256(announced));
    form(base, &[text], &[content])
}

impl Fixture for Winget {
    const TYPE: &'static str = "winget";

    fn name(word: &str) -> String {
        format!("Acme.{word}")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = format!("{word} {number} {payload}").into_bytes();
        Sample {
            request: sample_with(base, word, number, &content, &content),
            download: format!(
                "{base}/installers/Acme.{word}/{number}/{}/setup.msi",
                sha256(&content)
            ),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        Some(sample_with(base, "demo-lib", "1.0.0", b"one", b"another"))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/packageManifests/Acme.{word}")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        texts(&index.json()["Data"]["Versions"], "PackageVersion")
            .into_iter()
            .rev()
            .collect()
    }
}

shared_suite!(Winget, crate::registry_systems::ALL);
