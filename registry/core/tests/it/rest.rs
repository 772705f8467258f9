//! Publishing, and reading through Gitea's routes.

use registry_core::{Dependency, FileContent, NewTag, NewVersion, RegistryError};
use serde_json::{Value, json};

use crate::registry_core::harness::{Harness, column, key, version};

#[tokio::test]
async fn a_version_is_described_in_giteas_shape() {
    let h = Harness::start().await;
    let dependency = json!({"kind": "dev", "name": "other", "requirement": "^1"});
    let dependencies: Vec<Dependency> = vec![serde_json::from_value(dependency.clone()).unwrap()];
    h.try_publish(
        "Team/Lib",
        &NewVersion {
            dependencies,
            ..version("abc")
        },
    )
    .await
    .unwrap();
    let found = h.call("GET generic/team%2Flib/abc", 200).await.json();
    let fields = [
        "type",
        "name",
        "version",
        "state",
        "visibility",
        "size",
        "repository",
    ]
    .map(|name| &found[name]);
    assert_eq!(
        json!(fields),
        json!(["generic", "Team/Lib", "abc", "active", "private", 3, null])
    );
    assert_eq!(
        [&found["owner"]["login"], &found["creator"]["login"]],
        ["alice"; 2]
    );
    assert_eq!(
        found["html_url"],
        "http://forge.example/alice/-/packages/generic/Team%2FLib/abc"
    );

    let files = h.call("GET generic/team%2Flib/abc/files", 200).await.json();
    assert_eq!(files[0]["name"], "data.txt");
    for (hash, prefix) in [
        ("md5", "90015098"),
        ("sha1", "a9993e36"),
        ("sha256", "ba7816bf"),
        ("sha512", "ddaf35a1"),
    ] {
        assert!(
            files[0][hash].as_str().unwrap().starts_with(prefix),
            "{hash}"
        );
    }
    assert_eq!(
        h.call("GET generic/team%2Flib/abc/dependencies", 200)
            .await
            .json(),
        json!([dependency])
    );
    for missing in [
        "generic/team%2Flib/2",
        "generic/other",
        "npm/team%2Flib",
        "generic/a%00b",
        "/packages/nobody",
    ] {
        h.call(&format!("GET {missing}"), 404).await;
    }
    let openapi = h.forge.get("/api/openapi.json").await.text();
    assert!(openapi.contains("listPackageVersions") && openapi.contains("purgePackage"));
}

#[tokio::test]
async fn listings_are_filtered_and_paged() {
    let h = Harness::start().await;
    for (package, name) in [("lib", "1"), ("100%_tool", "2"), ("lib", "3")] {
        h.publish(package, name).await;
    }
    let cases = [
        ("", json!(["3", "2", "1"]), "3"),
        ("limit=2&page=2", json!(["1"]), "3"),
        ("q=LI&type=generic", json!(["3", "1"]), "2"),
        ("q=%25_", json!(["2"]), "1"),
        ("type=npm", json!([]), "0"),
    ];
    for (query, versions, total) in cases {
        let response = h.call(&format!("GET /packages/alice?{query}"), 200).await;
        assert_eq!(
            (
                column(&response, "version"),
                response.header("x-total-count")
            ),
            (versions, Some(total))
        );
    }
    assert_eq!(
        column(&h.call("GET generic/lib", 200).await, "version"),
        json!(["3", "1"])
    );
}

#[tokio::test]
async fn the_latest_version_is_not_a_yanked_one() {
    let h = Harness::start().await;
    h.publish("lib", "1").await;
    h.publish("lib", "2").await;
    for (state, latest) in [("deprecated", "2"), ("yanked", "1"), ("active", "2")] {
        h.send(
            "alice",
            "PUT generic/lib/2/state",
            json!({"state": state}),
            204,
        )
        .await;
        assert_eq!(
            h.call("GET generic/lib/2", 200).await.json()["state"],
            state
        );
        assert_eq!(
            h.call("GET generic/lib/-/latest", 200).await.json()["version"],
            latest
        );
    }
}

#[tokio::test]
async fn invalid_changes_are_rejected_whole() {
    let h = Harness::start().await;
    h.publish("lib", "1").await;
    let (state, settings) = ("PUT generic/lib/1/state", "PATCH generic/lib/-/settings");
    let cases = [
        (state, json!({"state": "deleted"})),
        (state, json!({"state": "yanked", "reason": "two\nlines"})),
        (state, json!({"state": "active", "reason": "unused"})),
        (settings, json!({"visibility": "everyone"})),
        (settings, json!({"private": false})),
        (
            settings,
            json!({"visibility": "public", "immutable_tags": ["^v.+$"]}),
        ),
    ];
    for (line, body) in cases {
        h.send("alice", line, body, 422).await;
    }
    h.send("", "GET generic/lib/1", Value::Null, 404).await;
}

#[tokio::test]
async fn a_version_is_published_once_and_whole() {
    let h = Harness::start().await;
    let (first, second) = (version("1"), version("1"));
    let results = tokio::join!(h.try_publish("lib", &first), h.try_publish("lib", &second));
    assert!(
        matches!(
            results,
            (Ok(()), Err(RegistryError::VersionExists(_)))
                | (Err(RegistryError::VersionExists(_)), Ok(()))
        ),
        "{results:?}"
    );
    let mut twice = version("2");
    twice
        .files
        .push(("data.txt".to_owned(), FileContent::Inline("other".into())));
    let missing_part = NewVersion {
        parts: vec!["0".to_owned()],
        ..version("2")
    };
    let tag_is_version = NewVersion {
        tags: vec![NewTag {
            name: "1".to_owned(),
            subject: None,
        }],
        ..version("2")
    };
    for invalid in [
        twice,
        missing_part,
        tag_is_version,
        version(""),
        version("a\nb"),
    ] {
        h.try_publish("lib", &invalid).await.unwrap_err();
    }
    for table in [
        "registry_packages",
        "registry_versions",
        "registry_files",
        "blob_references",
    ] {
        assert_eq!(h.count(table).await, 1, "{table}");
    }
}

#[tokio::test]
async fn downloads_are_written_only_by_a_flush() {
    let h = Harness::start().await;
    h.publish("lib", "1").await;
    let found = h
        .registry
        .find_download(&key("lib"), "1", "data.txt")
        .await
        .unwrap();
    let download = h.registry.read(&h.alice, found.unwrap()).await.unwrap();
    // The frontend flushes its own registry in the background, so count in one that is not mounted.
    let counter = registry_core::Registry::new(&h.registry.state, registry_core::Config::default());
    for flushed in [0, 2] {
        counter.count_download(&download);
        counter.count_download(&download);
        // More versions than one batch can write.
        for id in 1..=300 {
            counter.count_version(registry_core::PackageId(id), registry_core::VersionId(id));
        }
        assert_eq!(
            h.call("GET generic/lib/1", 200).await.json()["download_count"],
            flushed
        );
        counter.flush_downloads().await;
    }
    assert_eq!(
        h.call("GET generic/lib/-/settings", 200).await.json()["download_count"],
        4
    );
}

#[tokio::test]
async fn the_routes_are_described_in_openapi() {
    let operations = platform_testkit::openapi::check(&Harness::start().await.forge).await;
    assert!(operations.iter().any(|id| id == "listPackages"));
}
