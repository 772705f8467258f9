//! The `onnx` library and ONNX Runtime.

use registry_testkit::harness::base;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;

use crate::registry_models::support::{Client, assert_lists};

const SAVE: &str = r#"
import numpy, onnx
model = onnx.parser.parse_model('''<ir_version: 10, opset_import: ["": 21], producer_name: "test">
    add (float[N, 4] x, seq(int64[2]) unused) => (float[N, 4] y) { y = Add(x, w) }''')
model.graph.initializer.append(onnx.numpy_helper.from_array(numpy.arange(4, dtype="f"), "w"))
onnx.helper.set_model_props(model, {"author": "alice"})
onnx.save(model, "model.onnx")
onnx.save(model, "split.onnx", save_as_external_data=True, location="split.data", size_threshold=0)
"#;

const CHECK: &str = r#"
onnx.checker.check_model(model, full_check=True)
assert onnx.numpy_helper.to_array(model.graph.initializer[0]).tolist() == [0, 1, 2, 3]
"#;

/// `onnx.hub` downloads only from GitHub, but its class for entries reads the manifest.
const READ_MANIFEST: &str = r#"
import hashlib, json, onnx.hub, os
from urllib.request import urlopen
url = os.environ["URL"]
[entry] = map(onnx.hub.ModelInfo, json.load(urlopen(url + "/ONNX_HUB_MANIFEST.json")))
assert (entry.model, entry.opset) == ("split", 21)
assert hashlib.sha256(urlopen(url + "/" + entry.model_path).read()).hexdigest() == entry.model_sha
"#;

const EMBED: &str = r#"
import numpy, onnxruntime
onnx.checker.check_model(model)
ids = numpy.array([[101, 7592, 102]])
inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
[state] = onnxruntime.InferenceSession(model.SerializeToString()).run(None, inputs)
assert state.shape == (1, 3, 384) and numpy.isfinite(state).all()
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts Python several times"]
async fn onnx_loads_from_a_private_and_a_virtual_registry() {
    let Some(client) = Client::start("onnx", "onnxruntime").await else {
        return;
    };
    client.python(SAVE).await;
    client.publish("add").await;
    let lines = [
        "x | tensor(float) [N, 4]",
        "seq(tensor(int64))",
        "IR version | 10",
        "Producer | test",
        "author | alice",
    ];
    assert_lists(&client.h, &lines).await;
    let private = client.install((&client.h, &base("onnx")), "add").await;
    let (other, all) = client.mirror().await;
    client.upload("split", "split.onnx split.data").await;
    assert_lists(&client.h, &["External data | split.data"]).await;
    let mirrored = client.install((&other, &all), "split").await;
    client
        .python(&[&private, CHECK, &mirrored, CHECK, READ_MANIFEST].concat())
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads a model of 90 MB"]
async fn a_real_model_is_described_and_loaded() {
    let Some(client) = Client::start("onnx", "onnxruntime").await else {
        return;
    };
    if Shell::with(&["hf"]).is_none() {
        return;
    }
    // Offline, `hf download` reports success if the directory has any file.
    let download = "HF_HOME=$PWD/cache HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1 \
        hf download Xenova/all-MiniLM-L6-v2 onnx/model.onnx README.md --local-dir .
        test -f onnx/model.onnx";
    if !client
        .shell
        .download(PublicRegistry::HUGGING_FACE, download)
        .await
    {
        return;
    }
    client.upload("minilm", "onnx/model.onnx README.md").await;
    let lines = [
        "Inputs | input_ids | tensor(int64) [batch_size, sequence_length]",
        "Outputs | last_hidden_state | tensor(float) [batch_size, sequence_length, 384]",
        "Model card | library_name | transformers.js",
    ];
    assert_lists(&client.h, &lines).await;
    let code = client.install((&client.h, &base("onnx")), "minilm").await;
    client.python(&(code + EMBED)).await;
}
