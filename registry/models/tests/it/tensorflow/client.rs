//! The `tensorflow_hub` library.

use registry_testkit::harness::base;

use crate::registry_models::support::{Client, assert_lists};

const SAVE: &str = r#"
import tensorflow as tf
model = tf.Module()
model.factor = tf.Variable(2.0)
model.scale = tf.function(lambda x: x * model.factor, input_signature=[tf.TensorSpec([None, 2], name="x")])
tf.saved_model.save(model, "saved_model", signatures=model.scale)
open("model.tflite", "wb").write(tf.lite.TFLiteConverter.from_saved_model("saved_model").convert())
"#;

const CHECK: &str = "assert model.scale([[1.0, 2.0]]).numpy().tolist() == [[2, 4]]\n";

const RESOLVE: &str = r#"
assert model.get_input_details()[0]["shape_signature"].tolist() == [-1, 2]
import os
from urllib.request import Request, urlopen
url, headers = os.environ["URL"], {"Authorization": "Bearer " + os.environ["DEVFLOW_TOKEN"]}
link = urlopen(Request(url + "/private/1/model.tar.gz?link", headers=headers)).read().decode()
assert "saved_model.pb" in os.listdir(hub.resolve(link))
for path, cause in [("/private/1", "401: Unauthorized"), ("/public", "add a version")]:
    try:
        raise SystemExit(hub.resolve(url + path))
    except OSError as error:
        assert cause in str(error), error
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts TensorFlow twice"]
async fn tensorflow_hub_loads_from_a_private_and_a_virtual_registry() {
    let Some(client) = Client::start("tensorflow", "tensorflow_hub").await else {
        return;
    };
    let (h, base) = (&client.h, base("tensorflow"));
    client.python(SAVE).await;
    client.publish("private").await;
    let lines = [
        "Tags | serve",
        "TensorFlow | 2.",
        "Signature serving_default | Output output_0 | float32 [?, 2]",
    ];
    assert_lists(h, &lines).await;
    client.upload("lite", "model.tflite").await;
    let (other, all) = client.mirror().await;
    client.publish("public").await;
    let code = [
        client.install((h, &base), "private").await + CHECK,
        client.install((&other, &all), "public").await + CHECK,
        client.install((h, &base), "lite").await + RESOLVE,
    ];
    client.python(&code.concat()).await;
}
