//! An upstream in the shape of nuget.org.

use registry_testkit::harness::archive::gzip;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::entries;

async fn start_upstream() -> StaticUpstream {
    let upstream = StaticUpstream::start().await;
    let url = &upstream.url;
    let resources = [
        ("/semver1/", "RegistrationsBaseUrl"),
        ("/gz/", "RegistrationsBaseUrl/3.6.0"),
        ("/flat/", "PackageBaseAddress/3.0.0"),
    ];
    let resources =
        resources.map(|(path, kind)| json!({"@id": format!("{url}{path}"), "@type": kind}));
    upstream.put(
        "/v3/index.json",
        json!({"version": "3.0.0", "resources": resources}).to_string(),
    );
    let groups = json!([{"@type": "PackageDependencyGroup", "targetFramework": ".NETStandard2.0", "dependencies": [
        {"@id": "x", "id": "A", "range": "[4.3.0, )", "registration": "y"}, {"id": "B", "range": "1|C"}, {"id": "../D"}]}]);
    let leaves = [
        json!({"id": "Lib", "version": "1.0.0-RC", "listed": false, "published": "1900-01-01T00:00:00+00:00", "iconUrl": null}),
        json!({"id": "Lib", "version": "2.0.0+5", "published": "2023-03-08T07:09:54.647+00:00", "authors": ["alice", "bob"],
            "tags": ["json", "xml"], "dependencyGroups": groups, "deprecation": {"reasons": ["Legacy"], "message": "old"}}),
        json!({"id": "Lib", "version": "3.0.0", "packageHash": format!("{}==", "A".repeat(86)), "packageHashAlgorithm": "SHA512"}),
        json!({"id": "Lib", "version": "../4"}),
        json!({"id": "Other", "version": "5.0.0"}),
        json!("https://example.org/entry.json"),
    ]
    .map(|entry| json!({"catalogEntry": entry, "packageContent": format!("{url}/flat/other/5.0.0/other.5.0.0.nupkg")}));
    let index = json!({"items": [{"items": leaves[..1]}, {"@id": format!("{url}/gz/lib/page/2/5.json"), "count": 5}]});
    for (path, document) in [
        ("/gz/lib/index.json", index),
        ("/gz/lib/page/2/5.json", json!({"items": leaves[1..]})),
    ] {
        upstream.put_with(
            path,
            &[("content-encoding", "gzip")],
            gzip(document.to_string().as_bytes()),
        );
    }
    upstream
}

#[tokio::test(flavor = "multi_thread")]
async fn a_remote_reads_gzipped_and_paged_registrations() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        start_upstream().await,
    );
    let url = &upstream.url;
    let all = h
        .virtual_registry(
            "nuget",
            &format!("{url}/v3/index.json"),
            VirtualSettings::default(),
        )
        .await;
    let index = expect(
        200,
        h.get(&format!("{all}/registration/LIB/index.json")).await,
    )
    .json();
    let entries = entries(&index);
    let summary = Vec::from_iter(
        entries
            .iter()
            .map(|it| ["id", "version", "listed", "published"].map(|field| &it[field])),
    );
    assert_eq!(
        json!(summary),
        json!([
            ["Lib", "1.0.0-RC", false, null],
            ["Lib", "2.0.0+5", true, "2023-03-08T07:09:54Z"],
            ["Lib", "3.0.0", true, null]
        ])
    );
    let fields = [
        &entries[1]["authors"],
        &entries[1]["tags"],
        &entries[1]["deprecation"]["message"],
    ];
    assert_eq!(json!(fields), json!(["alice, bob", ["json", "xml"], "old"]));
    assert_eq!(
        entries[1]["dependencyGroups"][0]["dependencies"],
        json!([{"id": "A", "range": "[4.3.0, )"}, {"id": "B"}])
    );
    for (file, status) in [
        ("1.0.0-rc/lib.1.0.0-rc.nupkg", 200),
        ("2.0.0/lib.nuspec", 200),
        ("3.0.0/lib.3.0.0.nupkg", 502),
    ] {
        upstream.put(&format!("/flat/lib/{file}"), file);
        let response = expect(status, h.get(&format!("{all}/package/lib/{file}")).await);
        assert!(response.text() == file || response.text().contains("SHA-512 checksum"));
    }
    let feed = h.get(&format!("{all}/FindPackagesById()?id='lib'")).await;
    assert_eq!(super::v2::read(&feed).0, ["Lib 1.0.0-RC", "Lib 3.0.0"]);
}
