//! PyTorch. No test loads these pickles.

mod client;

use registry_testkit::harness::archive::{tar, tar_gz, zip};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, base, expect};
use registry_testkit::shared_suite;
use registry_upstream::VirtualSettings;

use crate::registry_models::support::{Model, Suite, details, form};

struct PyTorch;

impl Model for PyTorch {
    const TYPE: &'static str = "pytorch";
    const FILE: &'static str = "model.pt";

    fn content(payload: &str) -> Vec<u8> {
        checkpoint(format!("V{payload}\n.").as_bytes())
    }
}

shared_suite!(Suite<PyTorch>, crate::registry_models::ALL);

fn checkpoint(pickle: &[u8]) -> Vec<u8> {
    zip(&[("archive/data.pkl", pickle), ("archive/version", b"3")])
}

fn safetensors(end: u64) -> Vec<u8> {
    let header = format!(r#"{{"w":{{"dtype":"F16","shape":[2,3],"data_offsets":[0,{end}]}}}}"#);
    [
        &(header.len() as u64).to_le_bytes()[..],
        header.as_bytes(),
        &[0; 12],
    ]
    .concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn imports_outside_the_safe_list_are_warned_about() {
    let h = Harness::start(crate::registry_models::ALL).await;
    let legacy =
        b"\x80\x02\x8a\x0a\x6c\xfc\x9c\x46\xf9\x20\x6a\xa8\x50\x19.N.N.N.cdemo\nLast\n.data";
    let cases = [
        (checkpoint(b"ccollections\nOrderedDict\n)R."), ""),
        (checkpoint(b"\x8c\x05torch\x94\x8c\x04Size\x94\x93."), ""),
        (checkpoint(b"C\x09cdemo\nNo\n."), ""),
        (checkpoint(b"ctorch\nload\n."), "imports torch.load."),
        (checkpoint(b"(idemo\nOld\n."), "imports demo.Old."),
        (checkpoint(b"c__torch__\nNet\n."), "imports __torch__.Net."),
        (
            checkpoint(b"\x8c\x04demo\x940N\x8c\x01Aq\x070h\x00h\x07\x93."),
            "imports demo.A.",
        ),
        // The safe names are popped, so they are not what is imported.
        (
            checkpoint(b"\x8c\x01a\x8c\x01b\x8c\x05torch\x8c\x04Size00\x93."),
            "an unknown name",
        ),
        (
            checkpoint(b"\x8c\x05torch\x94Vdemo\np0\nh\x00\x8c\x04Size\x93."),
            "an unknown name",
        ),
        (checkpoint(b"\x82\x01."), "an unknown name"),
        (
            zip(&[("a/data.pkl", b"N."), ("a/DATA.PKL", b"cdemo\nB\n.")]),
            "imports demo.B.",
        ),
        (legacy.into(), "imports demo.Last."),
        (tar(&[("pickle", b"N.")]), "not scanned"),
    ];
    for (number, (content, warning)) in cases.iter().enumerate() {
        expect(
            201,
            h.send(form(
                &format!("pytorch/demo/{number}"),
                &[("a.pt", content)],
            ))
            .await,
        );
        let (_, lines) = details(&h).await;
        let is_warned = lines.starts_with("Warnings | a.pt |");
        assert!(
            is_warned != warning.is_empty() && lines.contains(warning),
            "{number}: {lines}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_files_are_refused() {
    let h = Harness::start(crate::registry_models::ALL).await;
    for (name, content, cause) in [
        ("a.pt", b"<html>".into(), "not written by torch.save"),
        ("a.pt", checkpoint(b"N.")[..60].into(), "not a valid zip"),
        ("a.pt", zip(&[("a/data.pkl", b"N.")]), "nothing else"),
        ("a.pt", checkpoint(b"\xff."), "opcode 0xff"),
        (
            "a.pt",
            checkpoint(b"\x8e\xff\xff\xff\xff\xff\xff\xff\xff."),
            "pickle is damaged",
        ),
        (
            "a.pt",
            checkpoint(b"\x95\x01\0\0\0\0\0\0\0K\x01."),
            "end of its frame",
        ),
        (
            "a.pt2",
            checkpoint(b"N."),
            "not written by torch.export.save",
        ),
        ("a.safetensors", vec![0xff; 9], "not a valid safetensors"),
        ("a.safetensors", safetensors(13), "truncated"),
        (
            "a.tar.gz",
            tar_gz(&[("a/hubconf.py", b"")]),
            "no hubconf.py",
        ),
    ] {
        h.assert_refused(form("pytorch/bad/1", &[(name, &content)]), 400, cause)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_served_under_names_with_their_hash() {
    let (h, upstream) = (
        Harness::start(crate::registry_models::ALL).await,
        StaticUpstream::start().await,
    );
    let content = safetensors(12);
    expect(
        201,
        h.send(form("pytorch/demo/1", &[("a-1.5.safetensors", &content)]))
            .await,
    );
    assert!(details(&h).await.1.contains("Parameters | 6"));
    let version = h.get(&base("pytorch/demo/1")).await.json();
    let [url, hash] = ["url", "sha256"].map(|key| version["files"][0][key].as_str().unwrap());
    let path = base(&format!("pytorch/demo/1/a-1_5-{}.safetensors", &hash[..16]));
    assert!(url.ends_with(&path), "{url}");
    assert_eq!(h.get(&path).await.body, content);
    expect(404, h.get(&path.replace(&hash[..16], &hash[16..32])).await);

    upstream.put("/net-0123abcd.pth", "weights");
    let all = h
        .virtual_registry("pytorch", &upstream.url, VirtualSettings::default())
        .await;
    expect(404, h.get(&format!("{all}/absent-0123abcd.pth")).await);
    let remote = h.get("/api/registries/alice/remote/net-0123abcd.pth").await;
    assert_eq!(expect(200, remote).text(), "weights");
}
