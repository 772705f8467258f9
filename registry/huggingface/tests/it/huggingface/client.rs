//! `huggingface_hub` with its command `hf`, `datasets` and `transformers`.

use registry_huggingface::ALL;
use registry_protocol::{Release, Setup};
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;

use super::{API, BASE};
use crate::registry_management::set_up::follow_pages;

/// Returns a shell whose clients use a registry and contact nothing else.
fn start_shell(h: &Harness, base: &str) -> Option<Shell> {
    let mut shell = Shell::with(&["hf", "python"])?;
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.set("HF_TOKEN", &h.token);
    shell.set("HF_ENDPOINT", &h.url(base));
    shell.set("HF_UPDATE_DOWNLOAD_COUNTS", "0");
    for feature in ["TELEMETRY", "UPDATE_CHECK", "PROGRESS_BARS"] {
        shell.set(&format!("HF_HUB_DISABLE_{feature}"), "1");
    }
    Some(shell)
}

async fn python(shell: &Shell, code: &str) {
    shell.write("script.py", code);
    shell.run("python script.py").await;
}

/// Returns a step of the instructions for a commit of a package in a private registry.
fn step(h: &Harness, title: &str, name: &str, commit: &str) -> String {
    let release = Release {
        version: commit.to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(BASE),
        label: "alice",
        is_private: true,
        package: Some((name, &release)),
    };
    let mut steps = ALL[0].instructions(&setup).into_iter();
    steps.find(|it| it.title == title).unwrap().text
}

/// Writes files for each of Xet's encodings: random bytes, text, and floating-point numbers.
const FILES: &str = r#"
import array, pathlib, random
random.seed(1)
folder = pathlib.Path("model")
(folder / "sub").mkdir(parents=True)
(folder / "random.bin").write_bytes(random.randbytes(300_001))
(folder / "sub/text.txt").write_text("".join(f"line {n % 977} of text\n" for n in range(100_000)))
(folder / "floats.bin").write_bytes(b"\0" + array.array("f", (random.gauss(0, 1) for _ in range(100_000))).tobytes())
(folder / "zeros.bin").write_bytes(bytes(1_000_003))
(folder / "empty").write_bytes(b"")
(folder / "README.md").write_text("---\nlicense: mit\n---\n# Demo\n")
"#;

#[tokio::test(flavor = "multi_thread")]
async fn hf_uploads_with_xet_and_lfs_and_downloads_directly_and_through_a_remote() {
    let (h, mirror) = (Harness::start(ALL).await, Harness::start(ALL).await);
    let Some(mut shell) = start_shell(&h, BASE) else {
        return;
    };
    h.publish_publicly().await;
    python(&shell, FILES).await;
    let publish = step(&h, "Publish", "alice/demo", &"0".repeat(40));
    shell.run(&format!("cd model\n{publish}")).await;
    assert!(
        h.count("registry_cache").await > 0,
        "the client has sent xorbs"
    );
    // The client's memory of those xorbs must not affect another repository.
    shell
        .run("hf upload alice/copy model && HF_HUB_DISABLE_XET=1 hf upload alice/lfs model")
        .await;

    let commit = h.get(API).await.json()["sha"].as_str().unwrap().to_owned();
    let install = step(&h, "Install", "alice/demo", &commit);
    let compare = |folder: &str| format!("diff -r -x .cache -x .gitattributes model {folder}");
    shell
        .run(&format!("{install} --local-dir demo\n{}", compare("demo")))
        .await;
    shell
        .run("hf cache verify alice/demo --local-dir demo")
        .await;

    let all = mirror
        .virtual_registry("huggingface", &h.url(BASE), VirtualSettings::default())
        .await;
    shell.set("HF_ENDPOINT", &mirror.url(&all));
    shell.set("HF_TOKEN", "");
    for name in ["copy", "lfs"] {
        shell
            .run(&format!(
                "hf download alice/{name} --local-dir {name}\n{}",
                compare(name)
            ))
            .await;
    }
}

const LIBRARY: &str = r##"
import huggingface_hub as hub
from huggingface_hub import errors

def fails(kind, text, call):
    try:
        call()
    except kind as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no {kind}")

api = hub.HfApi()
assert api.whoami()["name"] == "alice"
repo = api.create_repo("demo", private=True).repo_id
assert repo == api.create_repo(repo, exist_ok=True).repo_id == "alice/demo"
first = api.upload_file(path_or_fileobj=b"\0weights", path_in_repo="a/model.bin", repo_id=repo)
assert api.upload_file(path_or_fileobj=b"\0weights", path_in_repo="a/model.bin", repo_id=repo).oid == first.oid
api.create_tag(repo, tag="v1")
api.create_branch(repo, branch="next")
moves = [hub.CommitOperationCopy("a/model.bin", "b.bin"), hub.CommitOperationDelete("a/")]
api.create_commit(repo, moves, commit_message="Move", revision="next", parent_commit=first.oid)
assert api.list_repo_files(repo, revision="next") == [".gitattributes", "b.bin"]
assert [it.title for it in api.list_repo_commits(repo, revision="next")][::2] == ["Move", "Initial commit"]
assert api.list_repo_refs(repo).tags[0].target_commit == first.oid
assert open(hub.hf_hub_download(repo, "a/model.bin", revision="v1"), "rb").read() == b"\0weights"
assert hub.HfFileSystem().read_bytes(f"{repo}@next/b.bin") == b"\0weights"

hub.ModelCard("---\nlicense: mit\n---\n# Demo").push_to_hub(repo)
hub.metadata_update(repo, {"tags": ["tiny"]})
assert api.model_info(repo).card_data.license == "mit"
assert [it.id for it in api.list_models(filter="tiny")] == [repo]
card = b"---\n[\n---\n"
fails(ValueError, "README.md is invalid", lambda: api.upload_file(path_or_fileobj=card, path_in_repo="README.md", repo_id=repo))
fails(errors.EntryNotFoundError, "absent", lambda: hub.hf_hub_download(repo, "absent"))
fails(errors.RevisionNotFoundError, "absent", lambda: api.model_info(repo, revision="absent"))
fails(errors.RepositoryNotFoundError, "authentication", lambda: api.model_info(repo, token=False))
api.update_repo_settings(repo, private=False)
assert not api.model_info(repo, token=False).private
api.delete_repo(repo)
assert not api.repo_exists(repo)
"##;

#[tokio::test(flavor = "multi_thread")]
async fn the_library_manages_a_repository_and_raises_its_own_errors() {
    let h = Harness::start(ALL).await;
    let Some(mut shell) = start_shell(&h, BASE) else {
        return;
    };
    let token = h
        .forge
        .token(&h.alice, &["write:package", "write:user"])
        .await;
    shell.set("HF_TOKEN", &token);
    python(&shell, LIBRARY).await;
    let output = shell
        .run("unset HF_TOKEN; hf auth login --token $DEVFLOW_TOKEN; hf auth whoami")
        .await;
    assert!(output.contains("alice"), "{output}");
}

const DATASETS: &str = r#"
import datasets
# It would look for the Hub's data set viewer on another host.
datasets.config.USE_PARQUET_EXPORT = False
features = datasets.Features(text=datasets.Value("string"), label=datasets.ClassLabel(names=["bad", "good"]))
rows = {"text": [f"row {n}" for n in range(1000)], "label": [n % 2 for n in range(1000)]}
data = datasets.Dataset.from_dict(rows, features=features)
data.push_to_hub("alice/rows", split="train")
data.select(range(10)).push_to_hub("alice/rows", split="test")
loaded = datasets.load_dataset("alice/rows")
assert loaded["train"].to_dict() == rows and len(loaded["test"]) == 10
assert loaded["train"].features == features
# pyarrow may abort at exit if a stream has not been read to its end.
streamed = datasets.load_dataset("alice/rows", split="test", streaming=True)
assert [row["text"] for row in streamed] == rows["text"][:10]
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs datasets; run it with `./dev clients huggingface`"]
async fn datasets_pushes_loads_and_streams_a_data_set() {
    let h = Harness::start(ALL).await;
    let Some(shell) = start_shell(&h, BASE) else {
        return;
    };
    python(&shell, DATASETS).await;
    assert_eq!(
        h.count("registry_packages WHERE name = 'datasets/alice/rows'")
            .await,
        1
    );
}

const TRANSFORMERS: &str = r#"
import torch, transformers
config = transformers.BertConfig(vocab_size=99, hidden_size=32, num_hidden_layers=2, num_attention_heads=2)
model = transformers.BertModel(config).eval()
model.push_to_hub("alice/demo")
loaded = transformers.AutoModel.from_pretrained("alice/demo")
tokens = torch.tensor([[1, 2, 3]])
assert torch.equal(model(tokens).last_hidden_state, loaded(tokens).last_hidden_state)
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs transformers and torch; run it with `./dev clients huggingface`"]
async fn transformers_pushes_and_loads_a_model() {
    let h = Harness::start(ALL).await;
    let Some(shell) = start_shell(&h, BASE) else {
        return;
    };
    python(&shell, TRANSFORMERS).await;
    assert_eq!(h.get(API).await.json()["library_name"], "transformers");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts hf in several new home directories"]
async fn hf_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("huggingface", &["hf", "python"])).await;
}
