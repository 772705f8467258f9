//! Uploads, the indexes and bad input.

use blake2::digest::consts::U32;
use platform_testkit::Request;
use registry_testkit::harness::archive::{multipart, tar, tar_gz, tar_gz_bomb, zip, zip_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{BASE, Distribution, JSON, json_index, metadata, sdist, wheel, wheel_with};

const FIELDS: &str = "Summary: A demo\nRequires-Python: >=3.8,<4\nProvides-Extra: fast\n\
    Requires-Dist: Some_Lib (>=1.0)\nRequires-Dist: speed[c]; extra == 'fast'\n\
    Project-URL: Source Code, https://example.org/demo\nLicense: MIT\n        The whole text\n\
    Description-Content-Type: text/markdown\n\n# Demo\n\nName: not a field\n";

const WHEEL: &str = "demo-1.0-py3-none-any.whl";
const SDIST: &str = "demo-1.0.tar.gz";

/// Builds an upload of any file as demo 1.0.
fn upload_file(file: &str, content: Vec<u8>) -> Request {
    let fields = [("name", "demo"), ("version", "1.0")];
    multipart(
        Request::new("POST", BASE),
        &fields,
        &[("content", file, &content)],
    )
}

fn sha256(bytes: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(bytes))
}

#[tokio::test]
async fn the_indexes_describe_the_files() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let (wheel, sdist) = (
        wheel("Demo.Lib", "1.0", FIELDS),
        sdist("demo-lib", "1.0.0", ""),
    );
    let legacy = wheel.upload(&format!("{BASE}/legacy/"), &[("requires_python", ">=2")]);
    expect(201, h.send(legacy).await);
    sdist.publish(&h).await;
    h.yank(("pypi", "demo-lib"), "1.0", "\"><a href=x>").await;

    let mut index = json_index(&h, BASE, "DEMO__lib").await;
    let files = index["files"].as_array_mut().unwrap();
    files.sort_by_key(|file| file["filename"].to_string());
    for file in files {
        let time = file.as_object_mut().unwrap().remove("upload-time").unwrap();
        assert!(time.as_str().unwrap().parse::<jiff::Timestamp>().is_ok());
    }
    let (files, text) = (
        format!("{BASE}/files/demo-lib/1.0"),
        metadata("Demo.Lib", "1.0", FIELDS),
    );
    let url = |it: &Distribution| format!("http://forge.example{files}/{}", it.file);
    let expected = json!({"meta": {"api-version": "1.1"}, "name": "demo-lib", "versions": ["1.0"], "files": [
        {"filename": wheel.file, "url": url(&wheel), "hashes": {"sha256": sha256(&wheel.content)},
         "size": wheel.content.len(), "yanked": "\"><a href=x>", "requires-python": ">=3.8,<4",
         "core-metadata": {"sha256": sha256(&text)}},
        {"filename": sdist.file, "url": url(&sdist), "hashes": {"sha256": sha256(&sdist.content)},
         "size": sdist.content.len(), "yanked": "\"><a href=x>", "core-metadata": false},
    ]});
    assert_eq!(index, expected);

    let html = h.get(&format!("{BASE}/simple/demo-lib")).await.text();
    let anchor = format!(
        "<a href=\"{}#sha256={}\" data-requires-python=\"&gt;=3.8,&lt;4\" data-core-metadata=\"sha256={2}\" \
         data-dist-info-metadata=\"sha256={2}\" data-yanked=\"&quot;&gt;&lt;a href=x&gt;\">",
        url(&wheel),
        sha256(&wheel.content),
        sha256(&text)
    );
    assert!(
        html.contains(&anchor) && html.matches("<a ").count() == 2,
        "{html}"
    );

    let by_hash =
        |it: &Distribution| format!("{BASE}/packages/{}/{}", sha256(&it.content), it.file);
    for (path, content) in [
        (
            wheel.download("/api/packages/alice/pip"),
            &wheel.content[..],
        ),
        (wheel.download(BASE) + ".metadata", text.as_bytes()),
        (sdist.download(BASE), &sdist.content[..]),
        (by_hash(&sdist), &sdist.content[..]),
        (by_hash(&wheel), &wheel.content[..]),
        (by_hash(&wheel) + ".metadata", text.as_bytes()),
    ] {
        assert_eq!(expect(200, h.get(&path).await).body, content, "{path}");
    }
    expect(
        404,
        h.get(&format!("{BASE}/packages/{}/{}", sha256(""), wheel.file))
            .await,
    );
    h.server.registry.flush_downloads().await;
    assert_eq!(h.count("registry_versions WHERE downloads = 4").await, 1);
}

#[tokio::test]
async fn the_json_api_and_the_pages_get_the_metadata() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for (version, rest) in [("1.0", FIELDS), ("1.1", ""), ("2.0rc1", "")] {
        wheel("demo", version, rest).publish(&h).await;
    }
    h.yank(("pypi", "demo"), "1.1", "broken").await;
    let project = h.get(&format!("{BASE}/pypi/Demo/json")).await.json();
    let yanked = h.get(&format!("{BASE}/pypi/demo/1.1.0/json")).await.json();
    for (document, pointer, expected) in [
        (&project, "/info/version", json!("1.0")),
        (&project, "/info/license", json!("MIT")),
        (&project, "/info/requires_python", json!(">=3.8,<4")),
        (
            &project,
            "/info/requires_dist",
            json!(["Some_Lib (>=1.0)", "speed[c]; extra == 'fast'"]),
        ),
        (&project, "/info/provides_extra", json!(["fast"])),
        (&project, "/urls/0/packagetype", json!("bdist_wheel")),
        (&project, "/urls/0/python_version", json!("py3")),
        (&project, "/releases/1.1/0/yanked", json!(true)),
        (&project, "/releases/2.0rc1/0/yanked", json!(false)),
        (&yanked, "/info/yanked_reason", json!("broken")),
    ] {
        assert_eq!(document.pointer(pointer), Some(&expected), "{pointer}");
    }
    expect(404, h.get(&format!("{BASE}/pypi/demo/3/json")).await);
    for rows in [
        "registry_dependencies WHERE name = 'some-lib' AND kind = 'runtime' AND requirement = '(>=1.0)'",
        "registry_dependencies WHERE name = 'speed' AND kind = 'optional'",
        "registry_details WHERE details LIKE '%\"repository_url\":\"https://example.org/demo\"%'",
        "registry_details WHERE details LIKE '%# Demo%' AND details LIKE '%\"readme_is_markdown\":true%'",
    ] {
        assert_eq!(h.count(rows).await, 1, "{rows}");
    }
}

#[tokio::test]
async fn the_client_chooses_the_form_of_the_index() {
    const HTML: &str = "application/vnd.pypi.simple.v1+html";
    const TEXT: &str = "text/html; charset=utf-8";
    let h = Harness::start(crate::registry_languages::ALL).await;
    wheel("secret", "1", "").publish(&h).await;
    h.publish_publicly().await;
    wheel("demo", "1", "").publish(&h).await;
    for path in ["simple/", "simple/demo/"] {
        for (query, accept, expected) in [
            ("", "*/*", TEXT),
            ("", "text/html,application/xhtml+xml,*/*;q=0.8", TEXT),
            (
                "",
                &format!("{JSON}, {HTML}; q=0.1, text/html; q=0.01"),
                JSON,
            ),
            ("", &format!("{JSON};q=0.2, {HTML}"), HTML),
            ("", &format!("{JSON};q=0, */*"), TEXT),
            ("", "application/vnd.pypi.simple.latest+json", JSON),
            (
                "?format=application/vnd.pypi.simple.v1%2Bjson",
                "text/html",
                JSON,
            ),
            ("?format=text/html", JSON, TEXT),
        ] {
            let request = Request::get(&format!("{BASE}/{path}{query}")).header("Accept", accept);
            let response = expect(200, h.forge.send(request).await);
            assert_eq!(
                response.header("content-type"),
                Some(expected),
                "{query} {accept}"
            );
            assert!(response.text().contains("demo") && !response.text().contains("secret"));
        }
        let unknown = format!("{BASE}/{path}?format=application/vnd.pypi.simple.v2+json");
        expect(406, h.get(&unknown).await);
    }
    let root = h.get(&format!("{BASE}/simple/?format={JSON}")).await.json();
    assert_eq!(
        root["projects"],
        json!([{"name": "demo"}, {"name": "secret"}])
    );
}

#[tokio::test]
async fn versions_follow_pep_440_and_files_cannot_be_respelled() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let order = [
        "1.0.dev1",
        "1.0a2",
        "1.0a10",
        "1.0rc1",
        "1.0",
        "1.0+cpu",
        "1.0.post1",
        "1.10",
        "1!0.1",
    ];
    for version in order.iter().rev() {
        wheel("demo", &version.replace("rc", "RC"), "")
            .publish(&h)
            .await;
    }
    let renamed = |file: &str, it: Distribution| Distribution {
        file: file.to_owned(),
        ..it
    };
    sdist("demo", "1.0.0", "").publish(&h).await;
    renamed("demo-1-2-py3-none-any.whl", wheel("demo", "1", ""))
        .publish(&h)
        .await;
    let index = json_index(&h, BASE, "demo").await;
    assert_eq!(index["versions"], json!(order));
    for file in index["files"].as_array().unwrap() {
        let url = file["url"].as_str().unwrap();
        expect(
            200,
            h.get(url.trim_start_matches("http://forge.example")).await,
        );
    }
    let zipped = Distribution {
        content: zip(&[("demo-1.0/PKG-INFO", metadata("demo", "1.0", "").as_bytes())]),
        ..renamed("demo-1.0.zip", sdist("demo", "1.0", ""))
    };
    for duplicate in [
        wheel("Demo", "1.0", ""),
        wheel("demo", "1.0.0", ""),
        sdist("demo", "1", ""),
        zipped,
    ] {
        h.assert_refused(duplicate.upload(BASE, &[]), 409, "already exists")
            .await;
    }
}

#[tokio::test]
async fn every_announced_digest_is_verified() {
    let (h, wheel) = (
        Harness::start(crate::registry_languages::ALL).await,
        wheel("demo", "1.0", ""),
    );
    let blake2 = blake2::Blake2b::<U32>::digest(&wheel.content);
    let digests = [
        ("md5_digest", hex::encode(md5::Md5::digest(&wheel.content))),
        ("sha256_digest", sha256(&wheel.content).to_uppercase()),
        ("blake2_256_digest", hex::encode(blake2)),
    ];
    let right = Vec::from_iter(
        digests
            .iter()
            .map(|(name, digest)| (*name, digest.as_str())),
    );
    for (at, (_, digest)) in digests.iter().enumerate() {
        let (wrong, mut fields) = ("0".repeat(digest.len()), right.clone());
        fields[at].1 = &wrong;
        h.assert_refused(wheel.upload(BASE, &fields), 400, "checksum")
            .await;
    }
    expect(201, h.send(wheel.upload(BASE, &right)).await);
}

#[tokio::test]
async fn bad_forms_are_refused() {
    let (h, good) = (
        Harness::start(crate::registry_languages::ALL).await,
        wheel("demo", "1.0", ""),
    );
    let post = || Request::new("POST", BASE);
    let named = |file| upload_file(file, good.content.clone());
    let field = |name, value| good.upload(BASE, &[(name, value)]);
    let two = [
        ("content", WHEEL, &good.content[..]),
        ("other", "a.asc", b"x"),
    ];
    for (request, cause) in [
        (post().json(&Value::Null), "multipart/form-data"),
        (multipart(post(), &[("name", "demo")], &[]), "one file"),
        (multipart(post(), &[], &two), "only the files"),
        (field(":action", "submit"), "file_upload"),
        (field("attestations", "[{}]"), "no statement"),
        (field("name", ""), "no name"),
        (field("name", "../demo"), "invalid project name"),
        (field("name", "dém-o"), "invalid project name"),
        (field("version", "newest"), "invalid version"),
        (field("version", "1.1"), "not a valid file name"),
        (named("other-1.0-py3-none-any.whl"), "valid file name"),
        (named("demo-1.0.whl"), "not a valid file name"),
        (named("demo-1.0-py3-none-a/../ny.whl"), "valid file name"),
        (named("demo-1.0-py3.11.egg"), "only .whl"),
    ] {
        h.assert_refused(request, 400, cause).await;
    }
}

#[tokio::test]
async fn bad_archives_are_refused() {
    let (h, text) = (
        Harness::start(crate::registry_languages::ALL).await,
        metadata("demo", "1.0", ""),
    );
    let in_wheel = ("demo-1.0.dist-info/METADATA", text.as_bytes());
    let in_sdist = ("demo-1.0/PKG-INFO", text.as_bytes());
    let wheel_and = |path| zip(&[in_wheel, (path, b"")]);
    let sdist_and = |path| tar_gz(&[in_sdist, (path, b"")]);
    for (file, content, status, cause) in [
        (WHEEL, b"text".to_vec(), 400, "not a valid zip"),
        (WHEEL, zip(&[("demo.py", b"")]), 400, "exactly one"),
        (WHEEL, wheel("other", "1.0", "").content, 400, "\"other\""),
        (WHEEL, wheel("demo", "1.1", "").content, 400, "\"1.1\""),
        (WHEEL, wheel_and("b.dist-info/METADATA"), 400, "exactly one"),
        (WHEEL, wheel_and("../escape.py"), 400, "leaves its"),
        (WHEEL, wheel_and("link -> /etc/passwd"), 400, "is a link"),
        (WHEEL, zip_bomb("zeros"), 413, "unpacked archive"),
        (SDIST, tar_gz_bomb("zeros"), 413, "unpacked archive"),
        (SDIST, tar(&[in_sdist]), 400, "not a gzipped"),
        (SDIST, sdist_and("/absolute"), 400, "leaves its"),
        (SDIST, sdist_and("a/link -> ../../b"), 400, "leaves its"),
    ] {
        h.assert_refused(upload_file(file, content), status, cause)
            .await;
    }
    let linked = sdist_and("demo-1.0/link -> PKG-INFO");
    expect(201, h.send(upload_file(SDIST, linked)).await);
}

#[tokio::test]
async fn metadata_is_read_as_people_save_it() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let text = |name| {
        metadata(
            name,
            "1.0",
            "Summary: Café crème für alle\nLicense: UNKNOWN\n",
        )
    };
    let utf16 = |text: String| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    for (name, bytes) in [
        ("bom", format!("\u{feff}{}", text("bom")).into_bytes()),
        (
            "crlf",
            (text("crlf") + "\nText").replace('\n', "\r\n").into_bytes(),
        ),
        ("latin", text("latin").chars().map(|c| c as u8).collect()),
        ("wide", utf16(format!("\u{feff}{}", text("wide")))),
        (
            "folded",
            text("folded")
                .replace(" für", "\n\tfür")
                .replace("Name: ", "name:")
                .into_bytes(),
        ),
    ] {
        let wheel = wheel_with(name, "1.0", &bytes);
        wheel.publish(&h).await;
        let info = h.get(&format!("{BASE}/pypi/{name}/json")).await.json()["info"].take();
        assert_eq!(
            (&info["summary"], &info["license"]),
            (&json!("Café crème für alle"), &Value::Null),
            "{name}"
        );
        assert_eq!(
            h.get(&(wheel.download(BASE) + ".metadata")).await.body,
            bytes
        );
    }
}

#[tokio::test]
async fn the_same_file_can_be_sent_again_and_with_a_signature() {
    let (h, first) = (
        Harness::start(crate::registry_languages::ALL).await,
        wheel("demo", "1.0", ""),
    );
    first.publish(&h).await;
    expect(200, h.send(first.upload(BASE, &[])).await);
    let fields = [("name", "demo"), ("version", "1.0")];
    let files = [
        ("content", WHEEL, &first.content[..]),
        ("gpg_signature", "a.asc", b"signed"),
    ];
    for status in [201, 200] {
        let signed = multipart(Request::new("POST", BASE), &fields, &files);
        expect(status, h.send(signed).await);
    }
    assert_eq!(
        h.get(&format!("{}.asc", first.download(BASE))).await.text(),
        "signed"
    );
    let index = json_index(&h, BASE, "demo").await;
    assert_eq!(index["files"].as_array().unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_for_names_as_written_publishes_and_lists_their_projects() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let scopes = [
        "write:package",
        "package-only:pypi/alice/My_Tool",
        "package-only:pypi/alice/acme.*",
    ];
    let token = h.forge.token(&h.alice, &scopes).await;
    for (name, status) in [("my_tool", 201), ("acme_lib", 201), ("acmelib", 403)] {
        let upload = wheel(name, "1.0", "").upload(BASE, &[]);
        expect(status, h.forge.send(upload.token(&token)).await);
    }
    let list = Request::get(&format!("{BASE}/simple/")).token(&token);
    let list = expect(200, h.forge.send(list).await).text();
    assert!(
        list.contains("my-tool") && list.contains("acme-lib"),
        "{list}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_public_address_hides_private_packages_without_a_challenge() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let hidden = format!("{BASE}/-/public/simple/hidden/");
    let missing = expect(404, h.forge.get(&hidden).await);
    wheel("hidden", "1.0", "").publish(&h).await;
    assert_eq!(h.forge.get(&hidden).await.text(), missing.text());
    h.publish_publicly().await;
    wheel("open", "1.0", "").publish(&h).await;
    for (name, usual, public) in [
        ("open", 200, 200),
        ("hidden", 401, 404),
        ("missing", 401, 404),
    ] {
        expect(usual, h.forge.get(&format!("{BASE}/simple/{name}/")).await);
        expect(
            public,
            h.forge
                .get(&format!("{BASE}/-/public/simple/{name}/"))
                .await,
        );
    }
}
