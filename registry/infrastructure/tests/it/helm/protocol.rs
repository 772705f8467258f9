//! Uploads, the index and ChartMuseum's API.

use platform_testkit::Request;
use registry_testkit::harness::archive::{multipart, tar, tar_gz, tar_gz_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{
    BASE, chart, index, manifest, post, provenance, sha256, upload, upload_request, versions,
};

#[test]
fn versions_are_ordered_as_helm_orders_them() {
    let helm = crate::registry_infrastructure::ALL
        .iter()
        .find(|it| it.name() == "helm")
        .unwrap();
    let ordered =
        "junk 0.9 1.0.0-2 1.0.0-10 1-alpha v1.0.0-alpha.1 1.0.0 1.0.0+1 v1.9 1.10.0 2024.01.5";
    for (i, a) in ordered.split(' ').enumerate() {
        for (j, b) in ordered.split(' ').enumerate() {
            assert_eq!(helm.compare_versions(a, b), i.cmp(&j), "{a} {b}");
        }
    }
    assert!(helm.is_prerelease("v1-rc1") && !helm.is_prerelease("1.0.0+a-b"));
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_archives_are_refused() {
    let (h, good) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        manifest("demo", "1.0.0", ""),
    );
    let with = |path| tar_gz(&[("demo/Chart.yaml", good.as_bytes()), (path, b"")]);
    for (archive, status, cause) in [
        (Vec::new(), 400, "not a chart archive"),
        (
            tar(&[("demo/Chart.yaml", good.as_bytes())]),
            400,
            "not a chart archive",
        ),
        (
            tar_gz(&[("Chart.yaml", good.as_bytes())]),
            400,
            "no Chart.yaml",
        ),
        (
            tar_gz(&[("demo/charts/sub/Chart.yaml", good.as_bytes())]),
            400,
            "no Chart.yaml",
        ),
        (with("other/Chart.yaml"), 400, "more than one Chart.yaml"),
        (with("demo/../../a"), 400, "leaves its directory"),
        (with("demo/link -> Chart.yaml"), 400, "is a link"),
        (tar_gz_bomb("demo/a"), 413, "unpacked archive"),
    ] {
        h.assert_refused(upload_request("charts", archive), status, cause)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_manifests_are_refused() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let aliases =
        (1..12).map(|n| format!("a{n}: &a{n} [{}]\n", format!("*a{}, ", n - 1).repeat(9)));
    let yaml_bomb = format!("a0: &a0 [x]\n{}", String::from_iter(aliases));
    upload(&h, chart("taken", "1.0.0-1.0.0", "")).await;
    for (archive, status, cause) in [
        (
            chart("demo", "1.0.0", &yaml_bomb),
            400,
            "Chart.yaml is invalid",
        ),
        (chart("", "1.0.0", ""), 400, "no name"),
        (chart("../demo", "1.0.0", ""), 400, "the name"),
        (chart("demo", "", ""), 400, "no version"),
        (chart("demo", "latest", ""), 400, "the version"),
        (chart("demo", "1.2.3.4", ""), 400, "the version"),
        (chart("demo", "1.0.0-a/b", ""), 400, "the version"),
        (
            chart("demo", "1.0.0", "keywords: web"),
            400,
            "field keywords",
        ),
        (
            chart("demo", "1.0.0", "maintainers: [alice]"),
            400,
            "field maintainers",
        ),
        (
            chart("demo", "1.0.0", "type: plugin"),
            400,
            "application or library",
        ),
        (
            chart("demo", "1.0.0", "dependencies: [{version: 1}]"),
            400,
            "dependency",
        ),
        (chart("taken", "v1.0-1.0.0", ""), 409, "already exists"),
        (
            chart("taken-1.0.0", "1.0.0", ""),
            409,
            "as version 1.0.0-1.0.0 of taken",
        ),
    ] {
        h.assert_refused(upload_request("charts", archive), status, cause)
            .await;
    }
    let form = multipart(
        post(BASE, "charts"),
        &[],
        &[("file", "a.tgz", &chart("demo", "1.0.0", ""))],
    );
    let error = expect(400, h.send(form).await).json();
    assert!(
        error["error"]
            .as_str()
            .unwrap()
            .contains("`chart` and `prov`")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn manifests_are_read_as_people_save_them() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let yaml = |name| {
        manifest(
            name,
            "1.10",
            "appVersion: 2.20\ndescription: Un caf\u{e9} tr\u{e8}s pr\u{e9}cieux\n",
        )
    };
    let utf16 = format!("\u{feff}{}", yaml("utf16"));
    for (name, bytes) in [
        ("bom", format!("\u{feff}{}", yaml("bom")).into_bytes()),
        ("crlf", yaml("crlf").replace('\n', "\r\n").into_bytes()),
        ("latin1", yaml("latin1").chars().map(|c| c as u8).collect()),
        (
            "utf16",
            utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ),
        (
            "sparse",
            format!(
                "---\n# A comment\n{}keywords:\nhome:\ndeprecated: no\n",
                yaml("sparse")
            )
            .into_bytes(),
        ),
    ] {
        upload(&h, tar_gz(&[("./chart/Chart.yaml", &bytes)])).await;
        let entry = &index(&h, BASE).await["entries"][name][0];
        let found = [
            &entry["version"],
            &entry["appVersion"],
            &entry["description"],
        ];
        assert_eq!(
            found,
            ["1.10", "2.20", "Un caf\u{e9} tr\u{e8}s pr\u{e9}cieux"],
            "{name}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_has_only_the_fields_that_helm_knows() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let manifest = r#"name: demo
version: 1.0.0+build
description: "a\"\n}]: \0\x85\u2028\U0001F600"
urls: [https://example.org/other.tgz]
engine: gotpl
annotations: {licenses: MIT, beta: true}
maintainers: [{name: alice, phone: 1}]
"#;
    let archive = tar_gz(&[
        ("demo/Chart.yaml", manifest.as_bytes()),
        (
            "demo/requirements.yaml",
            b"dependencies: [{name: db, version: 1.x, import-values: [data]}]",
        ),
        ("demo/README.md", b"# Demo"),
    ]);
    upload(&h, archive.clone()).await;
    let state = json!({"state": "deprecated", "reason": "old"});
    expect(
        204,
        h.manage("PUT", ("helm", "demo"), "/1.0.0+build/state", state)
            .await,
    );
    let index = index(&h, BASE).await;
    let entry = &index["entries"]["demo"][0];
    assert!(registry_common::parse::parse_time(entry["created"].as_str().unwrap()).is_some());
    let expected = json!({
        "apiVersion": "v1", "name": "demo", "version": "1.0.0+build", "deprecated": true,
        "description": "a\"\n}]: \0\u{85}\u{2028}\u{1f600}",
        "annotations": {"licenses": "MIT", "beta": "true"},
        "maintainers": [{"name": "alice"}],
        "dependencies": [{"name": "db", "version": "1.x", "import-values": ["data"]}],
        "urls": ["demo-1.0.0+build.tgz"], "digest": sha256(&archive), "created": entry["created"],
    });
    assert_eq!(*entry, expected);
    assert_eq!(index["serverInfo"]["contextPath"], BASE);
    for path in ["demo-1.0.0+build.tgz", "charts/demo-1.0.0%2Bbuild.tgz"] {
        assert_eq!(h.get(&format!("{BASE}/{path}")).await.body, archive);
    }
    let dependencies = h
        .manage(
            "GET",
            ("helm", "demo"),
            "/1.0.0+build/dependencies",
            Value::Null,
        )
        .await;
    assert_eq!(
        dependencies.json(),
        json!([{"kind": "runtime", "name": "db", "requirement": "1.x"}])
    );
    assert_eq!(
        h.count("registry_details WHERE details LIKE '%# Demo%' AND details LIKE '%MIT%'")
            .await,
        1
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provenance_file_comes_with_its_chart_or_after_it() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let [one, two, three] = ["1", "2", "3"].map(|version| {
        let archive = chart("demo", version, "");
        (provenance("demo", version, &archive), archive)
    });
    h.assert_refused(
        upload_request("prov", one.0.clone()),
        404,
        "upload demo-1.tgz before",
    )
    .await;
    upload(&h, one.1).await;
    upload(&h, two.1).await;
    expect(404, h.get(&format!("{BASE}/demo-1.tgz.prov")).await);
    for (body, status, cause) in [
        (provenance("demo", "1", b"other"), 400, "checksum"),
        (b"signed".to_vec(), 400, "not a provenance file"),
        (vec![b'a'; 2 << 20], 413, "provenance file"),
    ] {
        h.assert_refused(upload_request("prov", body), status, cause)
            .await;
    }
    expect(
        403,
        h.forge
            .send(upload_request("prov", one.0.clone()).by("bob"))
            .await,
    );
    let both = [("prov", "a", &three.0[..]), ("chart", "b", &three.1[..])];
    for (request, version, content) in [
        (upload_request("prov", one.0.clone()), "1", &one.0),
        (
            multipart(post(BASE, "prov"), &[], &[("prov", "a", &two.0)]),
            "2",
            &two.0,
        ),
        (multipart(post(BASE, "charts"), &[], &both), "3", &three.0),
    ] {
        assert_eq!(
            expect(201, h.send(request).await).json(),
            json!({"saved": true})
        );
        assert_eq!(
            &h.get(&format!("{BASE}/demo-{version}.tgz.prov")).await.body,
            content
        );
    }
    h.assert_refused(upload_request("prov", one.0), 409, "already exists")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn charts_are_listed_described_and_deleted() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    for (name, version) in [
        ("a", "1.0.0"),
        ("a", "2.0.0-rc1"),
        ("b", "1.0.0"),
        ("c", "1.0.0"),
    ] {
        upload(&h, chart(name, version, "")).await;
    }
    let get = async |status, path: &str| {
        expect(status, h.get(&format!("{BASE}/api/charts{path}")).await).json()
    };
    let entries = &index(&h, BASE).await["entries"];
    assert_eq!(get(200, "").await, *entries);
    assert_eq!(
        get(200, "?offset=1&limit=1").await,
        json!({"b": entries["b"]})
    );
    assert_eq!(versions(&get(200, "/a").await), ["2.0.0-rc1", "1.0.0"]);
    assert_eq!(get(200, "/a/2.0.0-rc1").await, entries["a"][0]);
    assert_eq!(get(200, "/a/latest").await, entries["a"][1]);
    for (status, path) in [(400, "?limit=x"), (404, "/d"), (404, "/a/3.0.0")] {
        assert!(get(status, path).await["error"].is_string());
    }
    let delete = || Request::new("DELETE", &format!("{BASE}/api/charts/a/1.0.0"));
    expect(401, h.forge.send(delete()).await);
    expect(403, h.forge.send(delete().by("bob")).await);
    assert_eq!(
        expect(200, h.send(delete()).await).json(),
        json!({"deleted": true})
    );
    expect(404, h.send(delete()).await);
    assert_eq!(versions(&get(200, "/a").await), ["2.0.0-rc1"]);
}
