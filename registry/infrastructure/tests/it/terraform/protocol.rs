//! Discovery, signed download addresses, and uploads.

use std::time::Duration;

use platform_testkit::Request;
use registry_testkit::harness::archive::{tar, tar_gz, tar_gz_bomb, zip};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{BASE, address, module, upload};
use crate::registry_infrastructure::{details, put, versions};

const NETWORK: &str = "/api/terraform/modules/alice/network/aws";

#[tokio::test(flavor = "multi_thread")]
async fn the_hosts_registry_takes_the_namespace_for_the_owner() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    for (root, modules) in [("", "/api/terraform"), (BASE, BASE)] {
        let services = h
            .forge
            .get(&format!("{root}/.well-known/terraform.json"))
            .await;
        let expected = json!({
            "modules.v1": format!("{modules}/modules/"),
            "providers.v1": format!("{modules}/providers/"),
        });
        assert_eq!(expect(200, services).json(), expected);
    }
    expect(
        201,
        h.send(put(&format!("{NETWORK}/v1.0.0"), module("one")))
            .await,
    );
    upload(&h, "alice/Network/aws/1.1.0-rc.1+build", module("two")).await;
    let list = expect(200, h.get(&format!("{NETWORK}/versions")).await).json();
    assert_eq!(
        versions(&list["modules"][0]["versions"]),
        ["1.0.0", "1.1.0-rc.1+build"]
    );
    let archive = address(&h, &format!("{NETWORK}/1.1.0-rc.1+build")).await;
    assert_eq!(expect(200, h.forge.get(&archive).await).body, module("two"));
    let other_build = put(&format!("{NETWORK}/1.0.0+other"), module("three"));
    h.assert_refused(other_build, 409, "already exists").await;

    // A module that alice names after bob is not in bob's namespace.
    upload(&h, "bob/network/aws/1.0.0", module("alice's")).await;
    let bobs = "/api/terraform/modules/bob/network/aws";
    expect(404, h.get(&format!("{bobs}/versions")).await);
    expect(403, h.send(put(&format!("{bobs}/2.0.0"), module(""))).await);

    expect(
        204,
        h.send(Request::new("DELETE", &format!("{NETWORK}/v1.0.0")))
            .await,
    );
    let missing = expect(404, h.get(&format!("{NETWORK}/1.0.0/download")).await);
    assert_eq!(
        missing.json(),
        json!({"errors": ["alice/network/aws has no version 1.0.0"]})
    );
    expect(400, h.get(&format!("{BASE}/state/production")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_address_allows_reading_one_archive_for_ten_minutes() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_infrastructure::ALL).await;
    upload(&h, "alice/network/aws/1.0.0", module("one")).await;
    upload(&h, "alice/network/aws/2.0.0", module("two")).await;
    let signed = address(&h, &format!("{NETWORK}/1.0.0")).await;
    assert!(!signed.contains(&h.token));
    let response = expect(200, h.forge.get(&signed).await);
    assert_eq!(response.header("cache-control"), Some("private, no-cache"));
    assert_eq!(response.body, module("one"));
    let other = h.forge.add_frontend("second").await;
    expect(200, Request::new("HEAD", &signed).send(other.http).await);

    let (path, query) = signed.split_once('?').unwrap();
    let version = path.trim_end_matches("/module.tar.gz");
    for request in [
        Request::get(path),
        Request::get(&signed.replace("/1.0.0/", "/2.0.0/")),
        Request::get(&signed.replace("signature=", "signature=A")),
        Request::get(&format!("{version}/download?{query}")),
        Request::new("DELETE", &signed),
    ] {
        expect(401, h.forge.send(request).await);
    }
    clock.advance(Duration::from_secs(9 * 60));
    expect(200, h.forge.get(&signed).await);
    clock.advance(Duration::from_secs(2 * 60));
    assert!(
        expect(401, h.forge.get(&signed).await)
            .text()
            .contains("expired")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_address_ends_with_its_token() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    upload(&h, "alice/network/aws/1.0.0", module("one")).await;
    let signed = address(&h, &format!("{NETWORK}/1.0.0")).await;
    expect(200, h.forge.get(&signed).await);
    let tokens = "/api/v1/users/alice/tokens";
    let listed = expect(200, h.forge.send(Request::get(tokens).by("alice")).await).json();
    let revoke = Request::new("DELETE", &format!("{tokens}/{}", listed[0]["id"]));
    expect(204, h.forge.send(revoke.by("alice")).await);
    expect(401, h.forge.get(&signed).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_uploads_are_refused() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    for (path, cause) in [
        ("alice/network/AWS/1.0.0", "NAMESPACE/NAME/SYSTEM"),
        ("alice/net.work/aws/1.0.0", "NAMESPACE/NAME/SYSTEM"),
        ("alice/a%2Fb/aws/1.0.0", "NAMESPACE/NAME/SYSTEM"),
        ("alice/network/aws/1.0", "like 1.2.3"),
    ] {
        h.assert_refused(
            put(&format!("{BASE}/modules/{path}"), module("")),
            400,
            cause,
        )
        .await;
    }
    for (archive, status, cause) in [
        (Vec::new(), 400, "tar.gz or zip"),
        (tar(&[("main.tf", b"")]), 400, "tar.gz or zip"),
        (module("cut")[..40].to_vec(), 400, "not a valid tar"),
        (tar_gz(&[("network/main.tf", b"")]), 400, "no .tf file"),
        (tar_gz(&[("._main.tf", b"")]), 400, "no .tf file"),
        (
            zip(&[("main.tf", b""), ("../a", b"")]),
            400,
            "leaves its directory",
        ),
        (
            tar_gz(&[("main.tf", b""), ("a -> main.tf", b"")]),
            400,
            "is a link",
        ),
        (tar_gz_bomb("main.tf"), 413, "limit"),
    ] {
        h.assert_refused(put(&format!("{NETWORK}/1.0.0"), archive), status, cause)
            .await;
    }
}

const CONFIGURATION: &str = r#"
# variable "commented" {}
terraform {
  required_providers {
    aws    = { source = "hashicorp/aws", version = ">= 5.0" }
    random = "~> 3.0"
  }
}
output "id" {
  value       = "${lookup(var.tags, "}", "")} # {"
  description = "The \"id\""
}
variable "tags" {
  type    = map(string) // a comment
  default = { team = "café" }
}
/* output "hidden" {} */
variable "name" {
  description = <<-EOT
    A name }
    on two lines
  EOT
}
module "base" {
  source  = "alice/base/aws"
  version = "1.0.0"
}
"#;

#[tokio::test(flavor = "multi_thread")]
async fn inputs_outputs_and_dependencies_are_read_with_any_line_endings() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let windows = format!("\u{feff}{}", CONFIGURATION.replace('\n', "\r\n"));
    let files = |text| {
        [
            ("./main.tf", text),
            ("Readme.md", &b"# Network"[..]),
            ("modules/subnet/a.tf", b""),
        ]
    };
    upload(
        &h,
        "alice/network/aws/1.0.0",
        tar_gz(&files(CONFIGURATION.as_bytes())),
    )
    .await;
    upload(
        &h,
        "alice/network/aws/2.0.0",
        zip(&files(windows.as_bytes())),
    )
    .await;
    let lines = |list: &Value, keys: [&str; 3]| {
        let line = |it: &Value| keys.map(|key| it[key].as_str().unwrap()).join(" | ");
        Vec::from_iter(list.as_array().unwrap().iter().map(line))
    };
    let details = details(&h).await;
    assert_eq!(details[0], details[1]);
    assert_eq!(details[0]["readme"], "# Network");
    let expected = [
        "Required inputs | name | A name } on two lines",
        "Optional inputs | tags | map(string); default { team = \"café\" }",
        "Outputs | id | The \"id\"",
        "Submodules | modules/subnet | alice/network/aws//modules/subnet",
    ];
    assert_eq!(
        lines(&details[0]["properties"], ["group", "name", "value"]),
        expected
    );
    let package = ("terraform", "alice/network/aws");
    let required = h
        .manage("GET", package, "/2.0.0/dependencies", Value::Null)
        .await;
    let mut required = lines(
        &expect(200, required).json(),
        ["kind", "name", "requirement"],
    );
    required.sort();
    let expected = [
        "module | alice/base/aws | 1.0.0",
        "provider | hashicorp/aws | >= 5.0",
        "provider | random | ~> 3.0",
    ];
    assert_eq!(required, expected);
}
