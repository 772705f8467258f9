//! The registry and mirror protocols, for local providers and those of an upstream.

use registry_testkit::harness::archive::zip;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::registry_infrastructure::put;

const FILE: &str = "terraform-provider-dns_1.0.0_linux_amd64.zip";

/// Gets an address without credentials, as clients do.
async fn follow(h: &Harness, url: &Value) -> Vec<u8> {
    expect(200, h.forge.get(url.as_str().unwrap()).await).body
}

#[tokio::test(flavor = "multi_thread")]
async fn archives_are_checked_and_listed_with_their_checksums() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let version = "/api/terraform/providers/alice/dns/1.0.0";
    let (path, archive) = (
        format!("{version}/{FILE}"),
        zip(&[("terraform-provider-dns_v1.0.0", b"code")]),
    );
    for (path, cause) in [
        (path.replace("_1.0.0", "_2.0.0"), "dns_1.0.0_OS_ARCH.zip"),
        (format!("{version}/SHA256SUMS"), "signs the checksums"),
        (path.replace("dns", "d_ns"), "NAMESPACE/TYPE"),
        (path.replace("/dns/", "/a%2Fdns/"), "NAMESPACE/TYPE"),
        (path.replace("dns", "dn"), "no executable"),
        (format!("{path}?protocols=six"), "protocols"),
    ] {
        h.assert_refused(put(&path, archive.clone()), 400, cause)
            .await;
    }
    for path in [
        path.replace("linux", "darwin"),
        format!("{path}?protocols=5,6.0"),
    ] {
        expect(201, h.send(put(&path, archive.clone())).await);
    }
    let other_build = put(&path.replace("1.0.0", "1.0.0+b"), archive.clone());
    h.assert_refused(other_build, 409, "already exists").await;

    let build = h
        .get(&format!("{version}/download/linux/amd64"))
        .await
        .json();
    let line = format!("{}  {FILE}\n", hex::encode(Sha256::digest(&archive)));
    assert_eq!(build["protocols"], json!(["5.0", "6.0"]));
    assert_eq!(follow(&h, &build["download_url"]).await, archive);
    let sums = line.replace("linux", "darwin") + &line;
    assert_eq!(follow(&h, &build["shasums_url"]).await, sums.as_bytes());
    assert!(!follow(&h, &build["shasums_signature_url"]).await.is_empty());
    expect(
        401,
        h.forge
            .get(&format!("{version}/download/linux/amd64/SHA256SUMS"))
            .await,
    );
    expect(404, h.get(&format!("{version}/download/plan9/amd64")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstreams_signature_is_passed_on_and_its_archive_is_verified_and_kept() {
    let (h, upstream) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        StaticUpstream::start().await,
    );
    let sum = hex::encode(Sha256::digest(b"archive"));
    let keys = json!({"gpg_public_keys": [{"ascii_armor": "publisher"}]});
    let build = json!({
        "shasum": sum, "signing_keys": keys, "download_url": "/zip?expires=1",
        "shasums_url": "/sums", "shasums_signature_url": "/signature",
    });
    let (build, sums) = (build.to_string(), format!("\u{feff}{sum}  {FILE}\r\n"));
    let files = [
        (
            "/v1/acme/dns/versions",
            r#"{"versions": [{"version": "1.0.0", "protocols": null}]}"#,
        ),
        ("/v1/acme/dns/1.0.0/download/linux/amd64", build.as_str()),
        ("/sums", sums.as_str()),
        ("/signature", "signed"),
        ("/zip", "altered"),
    ];
    upstream.put("/.well-known/terraform.json", r#"{"providers.v1": "/v1/"}"#);
    files
        .iter()
        .for_each(|(path, text)| upstream.put(path, *text));
    let all = h
        .virtual_registry("terraform", &upstream.url, VirtualSettings::default())
        .await;
    let get = async |path: &str| h.get(&format!("{all}/{path}")).await;
    expect(
        404,
        get("mirror/private.example.org/acme/dns/index.json").await,
    );
    assert!(upstream.take_requests().is_empty());
    let own_host = upstream.url.replace("http://", "");
    expect(
        200,
        get(&format!("mirror/{own_host}/acme/dns/index.json")).await,
    );
    expect(404, get("modules/acme/dns/aws/versions").await);
    expect(502, get(&format!("providers/acme/dns/1.0.0/{FILE}")).await);
    upstream.put("/zip", "archive");

    // In the second round, the upstream has removed the provider.
    for _ in 0..2 {
        let build = expect(
            200,
            get("providers/acme/dns/1.0.0/download/linux/amd64").await,
        )
        .json();
        assert_eq!(build["signing_keys"], keys);
        assert_eq!(follow(&h, &build["shasums_url"]).await, sums.as_bytes());
        assert_eq!(follow(&h, &build["shasums_signature_url"]).await, b"signed");
        let mirror = "mirror/registry.opentofu.org/acme/dns";
        assert_eq!(
            get(&format!("{mirror}/index.json")).await.json()["versions"],
            json!({"1.0.0": {}})
        );
        let mirrored =
            &get(&format!("{mirror}/1.0.0.json")).await.json()["archives"]["linux_amd64"];
        assert_eq!(mirrored["hashes"], json!([format!("zh:{sum}")]));
        assert_eq!(follow(&h, &mirrored["url"]).await, b"archive");
        files.iter().for_each(|(path, _)| upstream.remove(path));
    }
}
