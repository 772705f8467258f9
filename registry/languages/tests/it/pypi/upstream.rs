//! Remotes of indexes in the shape of pypi.org's, and of plainer ones.

use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::json_index;

const WHEEL: &str = "Demo_Lib-1.0-py3-none-any.whl";

/// Returns a forge, the path of its virtual registry, the upstream index and a host of files.
async fn start(rules: VirtualSettings) -> (Harness, String, StaticUpstream, StaticUpstream) {
    let (h, index, files) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
        StaticUpstream::start().await,
    );
    let all = h
        .virtual_registry("pypi", &format!("{}/simple/", index.url), rules)
        .await;
    (h, all, index, files)
}

fn sha256(text: &str) -> String {
    hex::encode(Sha256::digest(text))
}

fn column(index: &Value, field: &str) -> Value {
    Value::from_iter(
        index["files"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it[field].clone()),
    )
}

#[tokio::test]
async fn a_json_index_keeps_yanks_and_times_of_single_files() {
    let (h, all, index, files) = start(VirtualSettings {
        minimum_age_hours: 1,
        ..VirtualSettings::default()
    })
    .await;
    let file = |name: &str, field: &str, value: Value| {
        let mut file = json!({
            "filename": name, "url": format!("{}/packages/ab/cd/{name}", files.url), "size": 7,
            "hashes": {"sha256": sha256("content")}, "requires-python": null, "provenance": null,
            "core-metadata": false, "data-dist-info-metadata": false, "yanked": false,
            "upload-time": "2020-02-03T04:05:06.123456Z",
        });
        file[field] = value;
        file
    };
    let listed = [
        file(
            WHEEL,
            "core-metadata",
            json!({"sha256": sha256("metadata")}),
        ),
        file("demo-lib-1.0.0.tar.bz2", "yanked", json!("bad archive")),
        file(
            "demo_lib-1.0-cp399-none-any.whl",
            "upload-time",
            json!("2999-01-01T00:00:00Z"),
        ),
        file("demo-lib-2.0.zip", "yanked", json!(true)),
        file(WHEEL, "size", json!(8)),
        file("demo-lib-3.0.zip", "url", json!("file:///demo-lib-3.0.zip")),
        file("demo-lib-3.1.zip", "size", json!("large")),
        file("demo-lib-latest.zip", "size", json!(7)),
        file("demo-lib-1.0.win32.exe", "size", json!(7)),
        file("other-1.0.tar.gz", "size", json!(7)),
    ];
    let body = json!({"meta": {"api-version": "1.4", "_last-serial": 1}, "name": "demo-lib", "files": listed});
    index.put("/simple/demo-lib/", body.to_string());
    let served = json_index(&h, &all, "Demo.Lib").await;
    assert_eq!(served["versions"], json!(["1.0", "2.0"]));
    assert_eq!(
        column(&served, "filename"),
        json!([WHEEL, "demo-lib-1.0.0.tar.bz2", "demo-lib-2.0.zip"])
    );
    assert_eq!(
        column(&served, "yanked"),
        json!([false, "bad archive", true])
    );
    assert_eq!(served["files"][0]["upload-time"], "2020-02-03T04:05:06Z");
    assert_eq!(
        h.get(&format!("{all}/pypi/demo-lib/json")).await.json()["info"]["version"],
        "1.0"
    );

    for (name, content, status) in [
        ("demo-lib-1.0.0.tar.bz2", "tampered", 502),
        (WHEEL, "content", 200),
        (&format!("{WHEEL}.metadata"), "metadata", 200),
        ("demo_lib-1.0-cp399-none-any.whl", "content", 404),
    ] {
        files.put(&format!("/packages/ab/cd/{name}"), content);
        let response = expect(
            status,
            h.get(&format!("{all}/files/demo-lib/1.0/{name}")).await,
        );
        assert_eq!(response.text() == content, status == 200, "{name}");
    }
}

#[tokio::test]
async fn an_html_index_is_read_however_it_is_written() {
    let (h, all, index, files) = start(VirtualSettings::default()).await;
    let (host, hash) = (&files.url, sha256("content"));
    let page = format!(
        "<!DOCTYPE html><html><body><h1>Links for 1 < 2</h1><a href='../'>Parent</a>
         <a href=\"{host}/f/{WHEEL}?a=1&amp;b=2#sha256={hash}\" data-requires-python=\"&gt;=3.8, &#60;4\"
            data-dist-info-metadata=\"true\">Another text</a><br />
         <!-- <a href=\"demo-lib-9.0.zip\">removed</a> -->
         <A data-requires-python='>=3' HREF = '../../f/demo_lib-2.0%2Bcpu-py3-none-any.whl' data-yanked>x</A>
         <a href=demo-lib-3.0.tar.gz#md5=9a0364b9e99bb480dd25e1f0284c8555 data-yanked=\"a &quot;b&quot;\">x</a>
         <a href=\"javascript:demo-lib-4.0.zip\">x</a> <a href=\"demo-lib-5.0.zip"
    );
    index.put("/simple/demo-lib/", page);
    let served = json_index(&h, &all, "demo-lib").await;
    assert_eq!(served["meta"]["api-version"], "1.0");
    assert_eq!(served["versions"], json!(["1.0", "2.0+cpu", "3.0"]));
    for (field, expected) in [
        ("requires-python", json!([">=3.8, <4", ">=3", null])),
        ("core-metadata", json!([true, false, false])),
        ("yanked", json!([false, true, "a \"b\""])),
        (
            "hashes",
            json!([{"sha256": hash}, {}, {"md5": "9a0364b9e99bb480dd25e1f0284c8555"}]),
        ),
    ] {
        assert_eq!(column(&served, field), expected, "{field}");
    }
    files.put(&format!("/f/{WHEEL}"), "content");
    index.put("/f/demo_lib-2.0%2Bcpu-py3-none-any.whl", "content");
    index.put("/simple/demo-lib/demo-lib-3.0.tar.gz", "content");
    for url in column(&served, "url").as_array().unwrap() {
        let path = url
            .as_str()
            .unwrap()
            .strip_prefix("http://forge.example")
            .unwrap();
        assert_eq!(expect(200, h.get(path).await).text(), "content");
    }

    index.put(
        "/simple/based/",
        format!("<base href='{host}/b/'><a href='based-1.zip'>x</a>"),
    );
    files.put("/b/based-1.zip", "content");
    expect(
        200,
        h.get(&format!("{all}/files/based/1/based-1.zip")).await,
    );
}
