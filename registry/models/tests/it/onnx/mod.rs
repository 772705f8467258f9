//! ONNX.

mod client;

use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, base, expect};
use registry_testkit::shared_suite;
use registry_upstream::VirtualSettings;
use serde_json::json;

use crate::registry_models::support::{
    Model, Suite, assert_lists, details, form, integer, message, text,
};

pub(crate) struct Onnx;

impl Model for Onnx {
    const TYPE: &'static str = "onnx";
    const FILE: &'static str = "model.onnx";

    fn content(payload: &str) -> Vec<u8> {
        [model(&[]), text(6, payload)].concat()
    }
}

shared_suite!(Suite<Onnx>, crate::registry_models::ALL);

fn port(number: u64, name: &str) -> Vec<u8> {
    let sizes = [text(2, "batch"), integer(1, 3), Vec::new()].map(|it| message(1, &[it]));
    let tensor = message(1, &[integer(1, 1), message(2, &sizes)]);
    message(number, &[text(1, name), message(2, &[tensor])])
}

/// Returns a model whose graph has further fields.
fn model(graph: &[Vec<u8>]) -> Vec<u8> {
    let graph = message(7, &[graph.concat(), port(12, "y")]);
    [integer(1, 8), graph, message(8, &[integer(2, 17)])].concat()
}

/// Returns a node whose attribute has a tensor of 8 bytes in a file.
fn external(file: &str) -> Vec<u8> {
    let pairs = [("location", file), ("length", "8")];
    let pairs = pairs.map(|(key, value)| message(13, &[text(1, key), text(2, value)]));
    message(
        1,
        &[message(5, &[message(5, &[pairs.concat(), integer(14, 1)])])],
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_model_is_described_and_bad_ones_are_refused() {
    let h = Harness::start(crate::registry_models::ALL).await;
    let weight = message(5, &[text(8, "w"), message(9, &[vec![0xff; 2 << 20]])]);
    let inputs = Vec::from_iter((0..40).map(|it| port(11, &format!("x{it}")))).concat();
    let good = model(&[weight, port(11, "w"), inputs, external("./data")]);
    expect(
        201,
        h.send(form("onnx/demo/1", &[("a.onnx", &good), ("data", &[0; 8])]))
            .await,
    );
    let lines = [
        "Opsets | ai.onnx 17",
        "Outputs | y | tensor(float) [batch, 3, ?]",
        "… | 8 more",
    ];
    assert_lists(&h, &lines).await;
    assert!(!details(&h).await.1.contains("| w |"));

    let nested = (0..40).fold(Vec::new(), |it, _| {
        message(1, &[message(5, &[message(6, &[it])])])
    });
    for (content, cause) in [
        (Vec::new(), "not an ONNX model"),
        (b"version https://git-lfs".into(), "not a valid"),
        (good[..1 << 20].into(), "not a valid"),
        ([&b"\x3a"[..], &[0xff; 9], b"\x01"].concat(), "not a valid"),
        (model(&[nested]), "100 levels"),
        (model(&[external("../data")]), "external data"),
        (model(&[external("data")]), "at least 8 bytes"),
    ] {
        let request = form("onnx/demo/2", &[("a.onnx", &content), ("data", &[0; 7])]);
        h.assert_refused(request, 400, cause).await;
    }
    h.assert_refused(
        form(
            "onnx/demo/2",
            &[("a.onnx", &model(&[message(11, &[]).repeat(1_100_000)]))],
        ),
        413,
        "names and shapes",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_manifest_lists_local_models_and_those_of_a_zoo() {
    let (h, zoo) = (
        Harness::start(crate::registry_models::ALL).await,
        StaticUpstream::start().await,
    );
    let content = Onnx::content("");
    for version in ["1", "2", "3"] {
        expect(
            201,
            h.send(form(
                &format!("onnx/demo/{version}"),
                &[("a.onnx", &content)],
            ))
            .await,
        );
    }
    h.yank(("onnx", "demo"), "3", "").await;
    let local = h.get(&base("onnx/ONNX_HUB_MANIFEST.json")).await.json();
    let output = json!({"name": "y", "shape": ["batch", 3, null], "type": "tensor(float)"});
    assert_eq!(local[0]["metadata"]["io_ports"]["outputs"], json!([output]));

    let entry = |model, opset, path| {
        let metadata = json!({"model_sha": local[0]["metadata"]["model_sha"], "tags": ["vision"]});
        json!({"model": model, "model_path": path, "opset_version": opset, "metadata": metadata})
    };
    let manifest = json!([
        entry("Tiny Net", 7, "vision/tiny net/tiny-7.onnx"),
        entry("Tiny Net", 12, "vision/tiny-12.onnx"),
        entry("demo", 9, "demo.onnx"),
        entry("outside", 9, "../a.onnx"),
        {"model": 1},
    ]);
    zoo.put("/ONNX_HUB_MANIFEST.json", manifest.to_string());
    zoo.put("/vision/tiny%20net/tiny-7.onnx", content.clone());
    zoo.put("/vision/tiny-12.onnx", "a Git LFS pointer");
    let all = h
        .virtual_registry("onnx", &zoo.url, VirtualSettings::default())
        .await;
    let merged = expect(200, h.get(&format!("{all}/ONNX_HUB_MANIFEST.json")).await).json();
    let paths = Vec::from_iter(
        merged
            .as_array()
            .unwrap()
            .iter()
            .map(|it| &it["model_path"]),
    );
    let expected = [
        "Tiny-Net/12/tiny-12.onnx",
        "Tiny-Net/7/tiny-7.onnx",
        "demo/2/a.onnx",
        "demo/1/a.onnx",
    ];
    assert_eq!(paths, expected);
    expect(502, h.get(&format!("{all}/{}", expected[0])).await);
    assert_eq!(h.get(&format!("{all}/{}", expected[1])).await.body, content);
}
