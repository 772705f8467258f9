//! Vagrant boxes.

mod client;
mod protocol;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::{Value, json};

use crate::registry_infrastructure::{put, versions};

const BASE: &str = "/api/packages/alice/vagrant";

fn box_with(metadata: &Value, disk: &str) -> Vec<u8> {
    tar_gz(&[
        ("./metadata.json", metadata.to_string().as_bytes()),
        ("./disk.img", disk.as_bytes()),
    ])
}

fn libvirt_box(disk: &str) -> Vec<u8> {
    box_with(&json!({"provider": "libvirt"}), disk)
}

/// Publishes at `NAME/VERSION/FILE`.
async fn upload(h: &Harness, path: &str, content: Vec<u8>) {
    expect(201, h.send(put(&format!("{BASE}/{path}"), content)).await);
}

struct Boxes;

impl Fixture for Boxes {
    const TYPE: &'static str = "vagrant";

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let (download, content) = (
            format!("{base}/{word}/{number}/libvirt.box"),
            libvirt_box(&format!("{number} {payload}")),
        );
        Sample {
            request: put(&download, content.clone()),
            download,
            content,
        }
    }

    fn wrong_hash(_: &str) -> Option<Request> {
        None
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/{word}")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        versions(&index.json()["versions"])
    }
}

shared_suite!(Boxes, crate::registry_infrastructure::ALL);
