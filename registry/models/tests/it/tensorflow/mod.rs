//! TensorFlow.

mod client;

use registry_testkit::harness::archive::{tar, tar_gz, tar_gz_bomb};
use registry_testkit::harness::{Harness, base, expect};
use registry_testkit::shared_suite;

use crate::registry_models::support::{
    Model, Suite, assert_lists, details, form, integer, message, text,
};

struct TensorFlow;

impl Model for TensorFlow {
    const TYPE: &'static str = "tensorflow";
    const FILE: &'static str = "model.tar.gz";

    fn content(payload: &str) -> Vec<u8> {
        tar_gz(&[("saved_model.pb", &saved_model(payload))])
    }
}

shared_suite!(Suite<TensorFlow>, crate::registry_models::ALL);

fn saved_model(graph: &str) -> Vec<u8> {
    let shape = message(3, &[-1, 3].map(|size| message(2, &[integer(1, size)])));
    let input = message(1, &[text(1, "x"), message(2, &[integer(2, 1), shape])]);
    let signature = message(5, &[text(1, "predict"), message(2, &[input])]);
    message(
        2,
        &[
            message(1, &[text(4, "serve"), text(4, "gpu")]),
            text(2, graph),
            signature,
        ],
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hosting_protocol_is_served() {
    let h = Harness::start(crate::registry_models::ALL).await;
    let archive = tar(&[
        ("./README.md", b"# Card"),
        ("./saved_model.pb", &saved_model("graph")),
    ]);
    let files = [("a.tar", &archive[..]), ("a.tflite", b"\x1c\0\0\0TFL3")];
    expect(201, h.send(form("tensorflow/demo/3", &files)).await);
    assert_lists(
        &h,
        &[
            "a.tar: Model | Tags | serve, gpu",
            "predict | Input x | float32 [?, 3]",
        ],
    )
    .await;
    assert_eq!(details(&h).await.0.readme, "# Card");
    for (path, status, content) in [
        ("/3?tf-hub-format=compressed", 200, "saved_model.pb"),
        ("/3?lite-format=tflite", 200, "TFL3"),
        (
            "/3?tf-hub-format=uncompressed",
            400,
            "only tf-hub-format=compressed",
        ),
        ("?tf-hub-format=compressed", 400, "tensorflow/demo/3"),
    ] {
        let response = expect(
            status,
            h.get(&base(&format!("tensorflow/demo{path}"))).await,
        );
        assert!(
            String::from_utf8_lossy(&response.body).contains(content),
            "{path}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_files_are_refused() {
    let h = Harness::start(crate::registry_models::ALL).await;
    for (name, content, status, cause) in [
        (
            "a.tgz",
            tar_gz(&[("model/saved_model.pb", b"")]),
            400,
            "at its root",
        ),
        (
            "a.tgz",
            tar_gz(&[("saved_model.pb", b"")]),
            400,
            "has no graph",
        ),
        (
            "a.tgz",
            tar_gz(&[("saved_model.pb", b"\x12\x05")]),
            400,
            "not a valid",
        ),
        (
            "a.tgz",
            tar_gz(&[("assets -> variables", b"")]),
            400,
            "is a link",
        ),
        (
            "a.tgz",
            tar_gz(&[("../a", b"")]),
            400,
            "leaves its directory",
        ),
        ("a.tgz", tar_gz_bomb("saved_model.pb"), 413, "unpacked"),
        ("a.tgz", b"\x28\xb5\x2f\xfd".into(), 400, "Zstandard"),
        (
            "a.tflite",
            b"text".into(),
            400,
            "not a TensorFlow Lite model",
        ),
    ] {
        h.assert_refused(
            form("tensorflow/demo/4", &[(name, &content)]),
            status,
            cause,
        )
        .await;
    }
}
