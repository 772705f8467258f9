//! Upstreams in the shapes of Terraform's and OpenTofu's registries.

use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::address;
use crate::registry_infrastructure::versions;

/// The path of the upstream's response with the address of `acme/vpc/aws` 1.0.0.
pub(super) const DOWNLOAD: &str = "/v1/modules/acme/vpc/aws/1.0.0/download";

/// Starts an upstream that lists `acme/vpc/aws`. Returns it and the path of a virtual registry.
pub(super) async fn connect(h: &Harness) -> (StaticUpstream, String) {
    let upstream = StaticUpstream::start().await;
    upstream.put(
        "/.well-known/terraform.json",
        r#"{"modules.v1": "/v1/modules/"}"#,
    );
    let listed = ["1.0.0", "v0.9.0", "0.9.0", "../latest"].map(|it| json!({"version": it}));
    let list = json!({"modules": [{"versions": listed}]});
    upstream.put("/v1/modules/acme/vpc/aws/versions", list.to_string());
    let all = h
        .virtual_registry("terraform", &upstream.url, VirtualSettings::default())
        .await;
    (upstream, all)
}

#[tokio::test(flavor = "multi_thread")]
async fn archives_are_cached_and_other_addresses_are_passed_on() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let (upstream, all) = connect(&h).await;
    let list = h
        .get(&format!("{all}/modules/acme/vpc/aws/versions"))
        .await
        .json();
    assert_eq!(
        versions(&list["modules"][0]["versions"]),
        ["0.9.0", "1.0.0"]
    );
    let version = format!("{all}/modules/acme/vpc/aws/1.0.0");
    let elsewhere = format!("git::{}/vpc?ref=v1", upstream.url);
    let checked = format!("{}/vpc.zip?checksum=md5:00", upstream.url);
    for (sent, served) in [
        ("./vpc.zip", Some("module.zip")),
        ("/tarball//a/b?archive=tar.gz", Some("module.tar.gz//a/b")),
        (&elsewhere[..], None),
        (&checked[..], None),
    ] {
        let expected = served.map_or(sent.to_owned(), |it| format!("{version}/{it}"));
        let unsigned = async || {
            let address = address(&h, &version).await;
            address.split("?signature=").next().unwrap().to_owned()
        };
        upstream.put_with(DOWNLOAD, &[("x-terraform-get", sent)], "");
        assert_eq!(unsigned().await, expected);
        upstream.put(DOWNLOAD, json!({"location": sent}).to_string());
        assert_eq!(unsigned().await, expected);
    }

    for signature in ["1", "2"] {
        upstream.put("/files/signed.zip", signature);
        let sent = format!("/files/signed.zip?signature={signature}");
        upstream.put_with(DOWNLOAD, &[("x-terraform-get", &sent)], "");
        let archive = h.forge.get(&address(&h, &version).await).await;
        assert_eq!(expect(200, archive).text(), "1", "one copy is cached");
    }

    upstream.put_with(
        DOWNLOAD,
        &[("x-terraform-get", "/files/vpc?archive=tgz")],
        "",
    );
    upstream.put("/files/vpc", "archive");
    for is_down in [false, true] {
        upstream.set_down(is_down);
        let archive = h.forge.get(&address(&h, &version).await).await;
        assert_eq!(expect(200, archive).text(), "archive");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_that_breaks_the_protocol_is_reported() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let (upstream, all) = connect(&h).await;
    for (path, body, cause) in [
        (DOWNLOAD, "<html>", "no valid download address"),
        (
            DOWNLOAD,
            r#"{"location": "a\r\nb: c"}"#,
            "no valid download address",
        ),
        (
            "/v1/modules/acme/vpc/aws/versions",
            r#"{"modules": ]"#,
            "versions is invalid",
        ),
        (
            "/v1/modules/acme/vpc/aws/versions",
            &" ".repeat(17 << 20),
            "larger than 16 MiB",
        ),
        (
            "/.well-known/terraform.json",
            r#"{"login.v1": {}}"#,
            "serves no modules",
        ),
    ] {
        upstream.put(path, body);
        let response = h
            .get(&format!("{all}/modules/acme/vpc/aws/1.0.0/download"))
            .await;
        let text = expect(502, response).text();
        assert!(text.contains(cause), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_of_one_directory_is_served_unless_it_differs_from_a_clone() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let (upstream, all) = connect(&h).await;
    let version = format!("{all}/modules/acme/vpc/aws/1.0.0");
    let others = [
        "vpc-1/a/b.tf",
        "vpc-1/.gitmodules",
        "vpc-1/b -> main.tf",
        "other/a",
        "a",
    ];
    for (number, other) in others.into_iter().enumerate() {
        let path = format!("/{number}.tar.gz");
        upstream.put(&path, tar_gz(&[("vpc-1/main.tf", b""), (other, b"")]));
        let sent = format!("{}{path}//*/a", upstream.url);
        upstream.put_with(DOWNLOAD, &[("x-terraform-get", &sent)], "");
        let address = address(&h, &version).await;
        match number {
            0 => assert!(address.contains("/module.tar.gz//vpc-1/a?"), "{address}"),
            _ => assert_eq!(address, sent, "{other}"),
        }
    }
}
