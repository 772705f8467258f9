//! The behaviour that the three types share.

use platform_testkit::Request;
use registry_testkit::harness::archive::multipart;
use registry_testkit::harness::{Harness, base, expect};

use crate::registry_models::onnx::Onnx;
use crate::registry_models::support::{Model, details, form};

#[tokio::test(flavor = "multi_thread")]
async fn a_model_card_is_read_in_any_encoding() {
    let (h, model) = (
        Harness::start(crate::registry_models::ALL).await,
        Onnx::content("from the file"),
    );
    let card = "---\nlicense: mit\ntags: [caf\u{e9}, 3]\nlanguage:\n- en\n- de\nresults: {a: 1}\n---\n# Card\n";
    let utf16 = format!("\u{feff}{card}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let variants: [Vec<u8>; 6] = [
        card.into(),
        format!("\u{feff}{}", card.replace('\n', "\r\n")).into(),
        format!("\n{card}").replace('\n', " \n").into(),
        card.chars().map(|it| it as u8).collect(),
        card.replace('\n', "\r").into(),
        utf16,
    ];
    for (number, card) in variants.iter().enumerate() {
        let files = [
            ("a.onnx", &model[..]),
            ("Readme.md", card),
            ("labels.pkl", b"."),
        ];
        expect(
            201,
            h.send(form(&format!("onnx/demo/{number}"), &files)).await,
        );
        let (details, lines) = details(&h).await;
        let texts = [
            &details.license,
            &details.description,
            details.readme.trim(),
        ];
        assert_eq!(texts, ["mit", "from the file", "# Card"]);
        assert_eq!(details.keywords, ["caf\u{e9}", "3"]);
        assert!(lines.starts_with("Warnings | labels.pkl |"), "{lines}");
        assert!(
            lines.ends_with("Model card | language | en, de\n"),
            "{lines}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_is_checked_whole_then_linked_and_deleted() {
    let (h, model) = (
        Harness::start(crate::registry_models::ALL).await,
        Onnx::content(""),
    );
    let file = ("a.onnx", &model[..]);
    expect(201, h.send(form("onnx/demo/v1", &[file])).await);
    h.assert_refused(form("onnx/demo/1.0.0", &[file]), 409, "already exists")
        .await;
    let put = || Request::new("PUT", &base("onnx/demo/2"));
    for (request, cause) in [
        (form("onnx/demo/latest", &[file]), "up to three numbers"),
        (form("onnx/de%24mo/2", &[file]), "is invalid"),
        (
            form("onnx/demo/2", &[("../a.onnx", &model[..])]),
            "is invalid",
        ),
        (
            form("onnx/demo/2", &[file, ("A.onnx", &model[..])]),
            "two files",
        ),
        (
            form("onnx/demo/2", &[("README.md", b"text")]),
            "needs a model file",
        ),
        (
            form("onnx/demo/2", &[file, ("README.md", b"---\na: [\n---\n")]),
            "front matter",
        ),
        (
            form("onnx/demo/2", &[file]).header("X-Checksum-Sha256", "0"),
            "without X-Checksum",
        ),
        (
            multipart(put(), &[("license", "mit")], &[]),
            "is not a file",
        ),
        (
            put().body("application/octet-stream", model.clone()),
            "NAME/VERSION/FILE",
        ),
    ] {
        h.assert_refused(request, 400, cause).await;
    }

    let path = base("onnx/demo/v1/a.onnx");
    expect(401, h.forge.get(&format!("{path}?link")).await);
    let link = expect(200, h.get(&format!("{path}?link")).await).text();
    let signed = &link[link.find(&path).unwrap()..];
    for path in [signed, &format!("{signed}&link")] {
        assert_eq!(expect(200, h.forge.get(path).await).body, model);
    }
    expect(
        204,
        h.send(Request::new("DELETE", &base("onnx/demo/v1"))).await,
    );
    expect(404, h.get(&path).await);
}
