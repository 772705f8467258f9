//! PyTorch itself.

use registry_testkit::harness::base;

use crate::registry_models::support::{Client, details};

const SAVE: &str = r#"
import safetensors.torch, tarfile, torch
net = torch.nn.Linear(2, 1)
weights = {"weight": torch.tensor([[1.0, 2.0]]), "bias": torch.zeros(1)}
net.load_state_dict(weights)
torch.save(net.state_dict(), "model.pt")
torch.save(weights, "legacy-1.0.pth", _use_new_zipfile_serialization=False)
types = [torch.bfloat16, torch.bool, torch.complex64, torch.float8_e4m3fn, torch.uint16]
mixed = [net.weight, torch.eye(2).to_sparse(), {1}, 2**70, [torch.ones(300).to(it) for it in types]]
torch.save([mixed, [str(it) for it in range(20000)]], "mixed.pt", pickle_protocol=5)
torch.save(net, "module.pt", pickle_protocol=4)
torch.jit.save(torch.jit.script(net), "script.pt")
torch.export.save(torch.export.export(net, (torch.ones(2),)), "program.pt2")
safetensors.torch.save_file(weights, "model.safetensors", {"author": "alice"})
open("hubconf.py", "w").write("import torch\ndef linear():\n    return torch.nn.Linear(2, 1)\n")
with tarfile.open("hub.tar.gz", "w:gz") as archive:
    archive.add("hubconf.py")
"#;

const WEIGHTS: &str = "assert weights.pop('weight').tolist() == [[1, 2]]\n";
const MODEL: &str = "assert model(torch.ones(2)).shape == (1,)\ndel model\n";

const DOWNLOAD: &str = r#"
torch.hub.download_url_to_file(url, "copy.pt", hash_prefix=url[-19:-3])
assert open("copy.pt", "rb").read() == open("model.pt", "rb").read()
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts PyTorch twice"]
async fn torch_loads_every_format_from_a_private_and_a_virtual_registry() {
    let Some(client) = Client::start("pytorch", "torch").await else {
        return;
    };
    let (h, base) = (&client.h, base("pytorch"));
    client.python(SAVE).await;
    let mut code = String::new();
    for (file, listed, is_warned, check) in [
        (
            "legacy-1.0.pth",
            "torch.FloatStorage | known",
            false,
            WEIGHTS,
        ),
        ("mixed.pt", "_rebuild_sparse_tensor | known", false, ""),
        (
            "module.pt",
            "imports torch.nn.modules.linear.Linear.",
            true,
            "",
        ),
        ("script.pt", "Format | TorchScript", true, MODEL),
        ("program.pt2", "Format | torch.export", true, MODEL),
        ("model.safetensors", "author | alice", false, WEIGHTS),
        ("hub.tar.gz", "Entry points | linear", true, MODEL),
    ] {
        client.upload(file, file).await;
        let (_, lines) = details(h).await;
        assert!(
            lines.contains(listed) && lines.contains("Warnings") == is_warned,
            "{lines}"
        );
        if !check.is_empty() {
            assert!(!lines.contains("not known"), "{lines}");
            code += &(client.install((h, &base), file).await + check);
        }
    }
    client.publish("private").await;
    code += &(client.install((h, &base), "private").await + WEIGHTS);
    let (other, all) = client.mirror().await;
    client.publish("public").await;
    code += "import shutil\nshutil.rmtree(torch.hub.get_dir())\n";
    code += &(client.install((&other, &all), "public").await + WEIGHTS + DOWNLOAD);
    client.python(&code).await;
}
