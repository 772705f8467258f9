//! Catalogues, uploads and upstreams.

use std::time::Duration;

use platform_testkit::Request;
use registry_protocol::Upload;
use registry_testkit::harness::archive::{tar, tar_gz, tar_gz_bomb, zip};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};

use super::{BASE, box_with, libvirt_box, upload};
use crate::registry_infrastructure::{details, put, versions};

const METADATA: &[u8] = br#"{"provider": "libvirt"}"#;

/// Returns the file name of each provider of the first version, and whether it is a default.
fn files(catalog: &Value) -> Vec<(&str, bool)> {
    let providers = catalog["versions"][0]["providers"]
        .as_array()
        .unwrap()
        .iter();
    Vec::from_iter(providers.map(|it| {
        let name = it["url"].as_str().unwrap().rsplit('/').next().unwrap();
        (name, it["default_architecture"] == true)
    }))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_has_several_providers_and_architectures() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_infrastructure::ALL).await;
    let arm = box_with(
        &json!({"provider": "libvirt", "architecture": "arm64"}),
        "arm",
    );
    for (file, content) in [
        ("libvirt.box", arm.clone()),
        ("libvirt.amd64.box", tar(&[("metadata.json", METADATA)])),
        (
            "Hyperv.box",
            zip(&[("metadata.json", br#"{"provider": "hyperv"}"#)]),
        ),
    ] {
        upload(&h, &format!("acme/base/1.0/{file}"), content).await;
        clock.advance(Duration::from_secs(1));
    }
    let catalog = expect(200, h.get(&format!("{BASE}/acme/base")).await).json();
    let expected = [
        ("hyperv.box", true),
        ("libvirt.amd64.box", false),
        ("libvirt.arm64.box", true),
    ];
    assert_eq!(files(&catalog), expected);
    let provider = &catalog["versions"][0]["providers"][2];
    assert_eq!(provider["architecture"], "arm64");
    assert_eq!(
        provider["checksum"],
        Upload::from_bytes(arm.clone()).checksums().sha512
    );
    assert_eq!(
        h.get(&format!("{BASE}/api/v2/vagrant/acme/base"))
            .await
            .json(),
        catalog
    );
    assert_eq!(
        h.get(&format!("{BASE}/acme/base/1.0/libvirt.box"))
            .await
            .body,
        arm
    );

    let file = format!("{BASE}/acme/base/1.0/libvirt.arm64.box");
    expect(204, h.send(Request::new("DELETE", &file)).await);
    expect(404, h.get(&file).await);
    let catalog = h.get(&format!("{BASE}/acme/base")).await.json();
    assert_eq!(
        files(&catalog),
        [("hyperv.box", true), ("libvirt.amd64.box", true)]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_are_ordered_and_told_apart_as_vagrant_does() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let ordered = [
        "0",
        "1.0.a",
        "1.0-rc1",
        "1.0",
        "1.9",
        "1.10",
        "20240101.0.0",
    ];
    for version in ordered.iter().rev() {
        upload(
            &h,
            &format!("base/{version}/libvirt.box"),
            libvirt_box(version),
        )
        .await;
    }
    assert_eq!(
        versions(&h.get(&format!("{BASE}/base")).await.json()["versions"]),
        ordered
    );
    for version in ["0.0", "1.0.0", "1.pre.rc.1"] {
        let request = put(
            &format!("{BASE}/base/{version}/libvirt.box"),
            libvirt_box(""),
        );
        h.assert_refused(request, 409, "already exists").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn info_json_describes_a_box_and_the_token_can_be_in_the_query() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let info = "\u{feff}{\r\n\"Description\": \"Caf\u{e9} <b>\", \"author\": \"alice\"}";
    let content = tar_gz(&[("metadata.json", METADATA), ("info.json", info.as_bytes())]);
    upload(&h, "base/1.0/libvirt.box", content).await;
    assert_eq!(details(&h).await[0]["authors"], json!(["alice"]));
    let get = async |path, token: &str| {
        h.forge
            .get(&format!("{BASE}/{path}?access_token={token}"))
            .await
    };
    let catalog = expect(200, get("base", &h.token).await).json();
    assert_eq!(catalog["description"], "Caf\u{e9} <b>");
    let account = expect(200, get("authenticate", &h.token).await).json();
    assert_eq!(account["user"]["username"], "alice");
    for token in ["", "wrong"] {
        expect(401, get("authenticate", token).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_uploads_are_refused() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    for (path, cause) in [
        ("a%20b/1.0/libvirt.box", "is invalid"),
        ("a/b/c/1.0/libvirt.box", "ORGANIZATION/NAME"),
        ("authenticate/1.0/libvirt.box", "other than authenticate"),
        ("base/v1/libvirt.box", "like 1.2.3"),
        ("base/1.0+build/libvirt.box", "like 1.2.3"),
        ("base/1.0/libvirt.tar", "PROVIDER.box"),
        ("base/1.0/virtualbox.box", "contradicts"),
        ("api/v1/box/alice/base", "vagrant cloud"),
    ] {
        h.assert_refused(put(&format!("{BASE}/{path}"), libvirt_box("")), 400, cause)
            .await;
    }
    let marked = [&b"\xef\xbb\xbf"[..], METADATA].concat();
    let arm = json!({"provider": "libvirt", "architecture": "arm64"});
    for (content, status, cause) in [
        (b"not a box".to_vec(), 400, "not a valid tar"),
        (
            tar_gz(&[("box/metadata.json", METADATA)]),
            400,
            "no metadata.json",
        ),
        (
            tar_gz(&[("metadata.json", b"{")]),
            400,
            "metadata.json is invalid",
        ),
        (
            tar_gz(&[("metadata.json", &marked)]),
            400,
            "byte order mark",
        ),
        (box_with(&json!([]), ""), 400, "contradicts"),
        (box_with(&arm, ""), 400, "contradicts"),
        (
            tar_gz(&[("metadata.json", METADATA), ("../a", b"")]),
            400,
            "leaves its directory",
        ),
        (tar_gz_bomb("disk.img"), 413, "limit"),
    ] {
        let request = put(&format!("{BASE}/base/1.0/libvirt.amd64.box"), content);
        h.assert_refused(request, status, cause).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstreams_boxes_are_verified_and_its_malformed_entries_are_skipped() {
    let (h, upstream) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        StaticUpstream::start().await,
    );
    let md5 = Upload::from_bytes("box").checksums().md5.to_uppercase();
    let provider = |architecture: &str, file: &str| {
        json!({
            "name": "libvirt", "architecture": architecture, "url": format!("{}/{file}", upstream.url),
            "default_architecture": architecture == "amd64", "checksum_type": "MD5", "checksum": md5,
        })
    };
    let providers = [
        provider("arm64", "damaged"),
        provider("amd64", "good"),
        provider("../a", "good"),
    ];
    let catalog = json!({"versions": [
        {"version": "1.0", "status": "active", "providers": providers},
        {"version": "1.0.0", "providers": providers},
        {"version": "2.0", "status": "revoked", "providers": providers},
        {"version": "latest", "providers": providers},
        {"version": "3.0", "providers": [{"name": "libvirt", "url": "base.box"}]},
        null,
    ]});
    upstream.put("/acme/base", catalog.to_string());
    upstream.put("/acme/page", "<html>");
    upstream.put("/good", "box");
    upstream.put("/damaged", "other");
    let all = h
        .virtual_registry("vagrant", &upstream.url, VirtualSettings::default())
        .await;

    let catalog = expect(200, h.get(&format!("{all}/acme/base")).await).json();
    assert_eq!(versions(&catalog["versions"]), ["1.0"]);
    assert_eq!(
        files(&catalog),
        [("libvirt.arm64.box", false), ("libvirt.amd64.box", true)]
    );
    for (path, status, content) in [
        ("base/1.0/libvirt.amd64.box", 200, "box"),
        ("base/1.0/libvirt.arm64.box", 502, "checksum"),
        ("page", 502, "catalogue is invalid"),
    ] {
        let text = expect(status, h.get(&format!("{all}/acme/{path}")).await).text();
        assert!(text.contains(content), "{path}: {text}");
    }
}
