//! Stored packages take new versions, which are signed, proxied and replicated with the stored secrets.

use std::io::Read;
use std::process::Command;

use flate2::read::MultiGzDecoder;
use serde_json::json;

use super::client::Client;
use super::forge::Forge;

const BASE: &str = "/api/packages/acme";

/// The method and path of an upload, and the index that lists it.
const UPLOADS: [&str; 7] = [
    "PUT npm/demo npm/demo",
    "PUT debian/pool/stable/main/upload debian/dists/stable/main/binary-amd64/Packages",
    "PUT alpine/v3/main alpine/v3/main/x86_64/APKINDEX.tar.gz",
    "POST helm/api/charts helm/index.yaml",
    "PUT go/upload go/example.org/demo/@v/list",
    "PUT composer composer/p2/acme/demo.json",
    "PUT maven/org/example/demo/1.2.0/demo-1.2.0.pom maven/org/example/demo/maven-metadata.xml",
];

pub(super) fn check(forge: &Forge) {
    let owner = forge.user("owner");
    // Below the threshold of requests by itself, so it counts only with the stored report.
    let report = json!({"version": "1.1.0", "requests": 10, "errors": 10});
    let rollout = owner.write(
        "POST /packages/acme/npm/demo/-/rollouts/latest/reports",
        report,
    );
    assert_eq!(rollout["rolled_back"], true);
    owner.write(
        "POST /packages/acme/npm/demo/-/deleted/0.8.0/restore",
        json!({}),
    );
    owner.get(&format!("{BASE}/npm/demo/-/demo-0.8.0.tgz"));

    for upload in UPLOADS {
        check_upload(&owner, upload);
    }
    check_signed_index(forge);
    check_image(&owner);
    owner.wait_for_text("/api/registries/owner/virtual/demo", "demo-1.2.0.tgz");
    owner.wait_for_text("/api/packages/owner/helm/index.yaml", "demo-1.2.0.tgz");
}

fn check_upload(owner: &Client<'_>, upload: &str) {
    let [method, path, index] = Vec::from_iter(upload.split(' ')).try_into().unwrap();
    let file = format!("@client/{}-1.2.0", path.split('/').next().unwrap());
    owner.upload(
        method,
        &format!("{BASE}/{path}"),
        "application/octet-stream",
        &file,
    );
    let response = owner.get(&format!("{BASE}/{index}"));
    let mut text = response.text();
    if index.ends_with(".gz") {
        let mut bytes = Vec::new();
        MultiGzDecoder::new(&response.body[..])
            .read_to_end(&mut bytes)
            .unwrap();
        text = String::from_utf8_lossy(&bytes).into_owned();
    }
    assert!(
        text.contains("1.0.0") && text.contains("1.2.0"),
        "{index}: {text}"
    );
}

/// A client that trusts the released key accepts the new index.
fn check_signed_index(forge: &Forge) {
    let index = format!("{BASE}/debian/dists/stable/InRelease");
    forge.user("owner").send(&index, &["--output", "InRelease"]);
    let output = Command::new("gpgv")
        .current_dir(&forge.directory)
        .args(["--keyring", "./client/debian.gpg", "InRelease"])
        .output()
        .expect("gpgv is installed");
    assert!(output.status.success(), "{output:?}");
}

/// A new manifest can refer to the stored layers.
fn check_image(owner: &Client<'_>) {
    let mut manifest = owner.get("/v2/acme/app/manifests/v1").json();
    manifest["annotations"] = json!({"org.opencontainers.image.version": "2"});
    let (path, media_type) = (
        "/v2/acme/app/manifests/v2",
        manifest["mediaType"].as_str().unwrap(),
    );
    owner.upload("PUT", path, media_type, &manifest.to_string());
    assert_eq!(owner.get(path).json(), manifest);
    owner.wait_for_text(
        "/api/v1/packages/acme/container/app/v2/vulnerabilities",
        "TEST-1",
    );
}
