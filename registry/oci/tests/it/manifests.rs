//! Pushing, pulling and deleting manifests.

use std::time::Duration;

use futures_util::future::join_all;
use platform_testkit::Request;
use serde_json::{Value, json};

use crate::registry_oci::harness::{Expect, Harness};
use crate::registry_oci::image::{Image, descriptor, sha256, sha512};

const APP: &str = "alice/app";

#[tokio::test]
async fn every_kind_of_manifest_is_pulled_through_another_frontend() {
    let h = Harness::start().await;
    let second = h.forge.add_frontend("second").await;
    let docker = Image::new("docker").with(
        "mediaType",
        json!("application/vnd.docker.distribution.manifest.v2+json"),
    );
    let list = Image::index(&[&docker]).with(
        "mediaType",
        json!("application/vnd.docker.distribution.manifest.list.v2+json"),
    );
    let nested = Image::index(&[&Image::index(&[&Image::new("amd"), &Image::new("arm")])]);
    let artifact = Image::new("model")
        .with("artifactType", json!("application/x.model"))
        .with("layers", json!([]));
    let artifact = Image {
        blobs: artifact.blobs[..1].to_vec(),
        ..artifact
    };
    let repeated = Image::with_config(&json!({}), &["same", "same", "{}"]);
    for image in [docker, list, nested, artifact, repeated, Image::index(&[])] {
        h.alice.push("alice/team/app", "latest", &image).await;
        h.alice
            .at(second.http)
            .assert_pulls("alice/team/app", "latest", &image)
            .await;
    }
}

#[tokio::test]
async fn a_manifest_is_pushed_by_sha512_with_several_tags() {
    let h = Harness::start().await;
    let mut image = Image::new("layer");
    image.manifest["layers"][0]["digest"] = json!(sha512("layer"));
    h.alice
        .upload_as(APP, &sha512("layer"), "layer")
        .await
        .ok(201);
    let digest = sha512(image.manifest.to_string());
    let created = h
        .alice
        .push(APP, &format!("{digest}?tag=1&tag=1.0"), &image)
        .await;
    assert_eq!(
        created
            .headers
            .iter()
            .filter(|(name, _)| name == "oci-tag")
            .count(),
        2
    );
    let head = h.alice.manifest("HEAD", APP, "1.0").await.ok(200);
    assert_eq!(head.header("docker-content-digest"), Some(&*digest));
    assert_eq!(h.alice.tags(APP).await, json!(["1", "1.0"]));
}

#[tokio::test]
async fn the_largest_manifests_are_accepted() {
    let h = Harness::start().await;
    let layers: Vec<_> = (0..300).map(|n| n.to_string()).collect();
    let mut image = Image::with_config(&json!({}), &layers)
        .with("annotations", json!({"a": "x".repeat(2_900_000)}));
    let foreign = json!({
        "mediaType": "application/vnd.oci.image.layer.nondistributable.v1.tar",
        "digest": sha256("elsewhere"), "size": 9, "urls": ["https://example.org/layer"],
    });
    image.manifest["layers"]
        .as_array_mut()
        .unwrap()
        .push(foreign);
    h.alice.push(APP, "big", &image).await;
    h.alice.assert_pulls(APP, "big", &image).await;
}

#[tokio::test]
async fn concurrent_first_pushes_all_succeed() {
    let h = Harness::start().await;
    let images: Vec<_> = (0..8).map(|n| Image::new(&(n % 4).to_string())).collect();
    join_all(images.iter().map(|image| h.alice.upload_blobs(APP, image))).await;
    for response in join_all(
        images
            .iter()
            .map(|image| h.alice.put_manifest(APP, "latest", image)),
    )
    .await
    {
        response.ok(201);
    }
    for image in &images {
        h.alice.assert_pulls(APP, &image.digest(), image).await;
    }
    assert_eq!(h.alice.tags(APP).await, json!(["latest"]));
}

#[tokio::test]
async fn deletes_never_break_a_live_manifest() {
    let h = Harness::start().await;
    let (alice, child) = (&h.alice, Image::new("layer"));
    let index = Image::index(&[&child]);
    alice.push(APP, "v1", &index).await;
    alice.push(APP, "v2", &index).await;
    alice
        .blob("DELETE", APP, "layer")
        .await
        .fails(405, "DENIED");
    alice
        .manifest("DELETE", APP, &child.digest())
        .await
        .fails(405, "DENIED");
    alice.manifest("DELETE", APP, "v1").await.ok(202);
    alice
        .manifest("GET", APP, "v1")
        .await
        .fails(404, "MANIFEST_UNKNOWN");
    alice.assert_pulls(APP, "v2", &index).await;

    alice.manifest("DELETE", APP, &index.digest()).await.ok(202);
    assert_eq!(alice.tags(APP).await, json!([]));
    alice.assert_pulls(APP, &child.digest(), &child).await;
    alice.manifest("DELETE", APP, &child.digest()).await.ok(202);
    alice
        .manifest("DELETE", APP, &child.digest())
        .await
        .fails(404, "MANIFEST_UNKNOWN");
    alice
        .blob("GET", APP, "layer")
        .await
        .fails(404, "BLOB_UNKNOWN");
    alice.blob("DELETE", APP, "layer").await.ok(202);
    alice
        .put_manifest(APP, "v1", &index)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");

    alice
        .rest("POST", APP, "/-/deleted/v2/restore", Value::Null)
        .await
        .ok(204);
    alice.assert_pulls(APP, "v2", &index).await;
}

#[tokio::test]
async fn a_delete_and_a_push_that_race_leave_no_broken_image() {
    let h = Harness::start().await;
    let (alice, old, new) = (&h.alice, Image::new("old"), Image::new("new"));
    let (marking, inserting) = ("SET deletion = $1", "INSERT INTO registry_versions");
    let (digest, index) = (old.digest(), Image::index(&[&old]));
    alice.push(APP, "latest", &old).await;

    // The tag moves after the delete has read it.
    let delete = alice.manifest("DELETE", APP, &digest);
    h.storage
        .race(marking, delete, alice.push(APP, "latest", &new))
        .await
        .ok(202);
    alice.assert_pulls(APP, "latest", &new).await;

    // The child is deleted after the index has been checked.
    alice.push(APP, &digest, &old).await;
    let (push, delete) = (
        alice.put_manifest(APP, "all", &index),
        alice.manifest("DELETE", APP, &digest),
    );
    h.storage
        .race(inserting, push, delete)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");

    // The index arrives after the delete has been checked.
    alice.push(APP, &digest, &old).await;
    let (push, delete) = (
        alice.put_manifest(APP, "all", &index),
        alice.manifest("DELETE", APP, &digest),
    );
    h.storage
        .race(marking, delete, push)
        .await
        .fails(405, "DENIED");
    alice.assert_pulls(APP, "all", &index).await;
}

#[tokio::test]
async fn immutable_tags_cannot_be_moved_or_deleted() {
    let h = Harness::start().await;
    let (alice, first, second) = (&h.alice, Image::new("first"), Image::new("second"));
    alice.push(APP, "v1", &first).await;
    alice.push(APP, "latest", &first).await;
    alice
        .rest(
            "PATCH",
            APP,
            "/-/settings",
            json!({"immutable_tags": ["v*"]}),
        )
        .await
        .ok(200);
    alice.push(APP, "latest", &second).await;
    alice.push(APP, "v1", &first).await;
    alice
        .put_manifest(APP, "v1", &second)
        .await
        .fails(403, "DENIED");
    alice
        .manifest("DELETE", APP, "v1")
        .await
        .fails(403, "DENIED");
    alice
        .manifest("DELETE", APP, &first.digest())
        .await
        .fails(403, "DENIED");
    alice.assert_pulls(APP, "v1", &first).await;

    let (loser, winner) = (
        alice.put_manifest(APP, "v2", &first),
        alice.put_manifest(APP, "v2", &second),
    );
    h.storage
        .race("INSERT INTO registry_versions", loser, winner)
        .await
        .fails(403, "DENIED");
    alice.assert_pulls(APP, "v2", &second).await;
}

#[tokio::test]
async fn deprecated_and_yanked_images_are_pulled_with_a_warning() {
    let h = Harness::start().await;
    h.alice.push(APP, "v1", &Image::new("layer")).await;
    for (state, tags) in [("deprecated", json!(["v1"])), ("yanked", json!([]))] {
        h.alice
            .rest(
                "PUT",
                APP,
                "/v1/state",
                json!({"state": state, "reason": "use \"v2\""}),
            )
            .await
            .ok(204);
        let warning = format!(r#"299 - "This image is {state}: use \"v2\"""#);
        assert_eq!(
            h.alice
                .manifest("GET", APP, "v1")
                .await
                .ok(200)
                .header("warning"),
            Some(&*warning)
        );
        assert_eq!(h.alice.tags(APP).await, tags);
    }
}

#[tokio::test]
async fn the_source_label_links_a_package_without_revealing_earlier_images() {
    let h = Harness::start().await;
    let source = |owner| json!({"org.opencontainers.image.source": format!("https://forge.example/{owner}/code")});
    for client in [&h.alice, &h.bob] {
        let create = Request::new("POST", "/api/v1/user/repos")
            .json(&json!({"name": "code", "private": false}));
        client.send(create).await.ok(201);
    }
    let labelled = Image::with_config(&json!({"config": {"Labels": source("alice")}}), &["layer"]);
    let annotated = Image::index(&[&Image::new("layer")]).with("annotations", source("alice"));
    let foreign = Image::new("layer").with("annotations", source("bob"));
    h.alice
        .push("alice/code/older", "secret", &Image::new("secret"))
        .await;
    h.alice
        .push("alice/code/deleted", "v0", &Image::new("secret"))
        .await;
    h.alice
        .rest("DELETE", "alice/code/deleted", "", Value::Null)
        .await
        .ok(204);
    let attested = Image::index(&[&Image::new("attestation"), &labelled]);
    let cases = [
        ("alice/code", &labelled, json!("alice/code"), 200),
        ("alice/code/annotated", &annotated, json!("alice/code"), 200),
        ("alice/code/attested", &attested, json!("alice/code"), 200),
        ("alice/code/older", &labelled, json!("alice/code"), 401),
        ("alice/code/deleted", &labelled, json!("alice/code"), 401),
        ("alice/derived", &labelled, json!("alice/code"), 401),
        ("alice/foreign", &foreign, Value::Null, 401),
    ];
    for (name, image, repository, anonymous_status) in cases {
        h.alice.push(name, "v1", image).await;
        let version = h
            .alice
            .rest("GET", name, "/v1", Value::Null)
            .await
            .ok(200)
            .json();
        assert_eq!(version["repository"]["full_name"], repository, "{name}");
        h.anonymous
            .manifest("GET", name, "v1")
            .await
            .ok(anonymous_status);
    }
    h.alice
        .rest("POST", "alice/code", "/-/unlink", Value::Null)
        .await
        .ok(201);
    h.alice.push("alice/code", "v2", &labelled).await;
    h.anonymous
        .manifest("GET", "alice/code", "v2")
        .await
        .ok(401);
}

#[tokio::test]
async fn a_pull_takes_two_queries_and_is_counted() {
    let mut h = Harness::start().await;
    let image = Image::new("layer");
    h.alice.push(APP, "v1", &image).await;
    let client = h.alice.login("scope=repository:alice/app:pull").await;
    client.assert_pulls(APP, "v1", &image).await;
    h.forge.run_jobs().await;
    h.storage.queries.lock().unwrap().clear();
    client.assert_pulls(APP, "v1", &image).await;
    let mut queries = std::mem::take(&mut *h.storage.queries.lock().unwrap());
    // The job workers poll in the background.
    queries.retain(|sql| {
        !["jobs", "feed", "event"]
            .iter()
            .any(|table| sql.contains(table))
    });
    assert_eq!(queries.len(), 2 * 3, "{queries:#?}");

    client.manifest("HEAD", APP, "v1").await.ok(200);
    client.manifest("GET", APP, "v2").await.ok(404);
    let metrics = h.forge.metrics().await;
    for line in [
        r#"devflow_oci_requests_total{endpoint="manifest",method="GET"} 3"#,
        r#"devflow_oci_errors_total{endpoint="manifest",status="404"} 1"#,
        r#"devflow_oci_request_seconds_count{endpoint="blob",method="GET"} 4"#,
    ] {
        assert!(metrics.contains(line), "{line}");
    }
    h.forge.restart("restarted").await;
    let version = h
        .alice
        .at(h.forge.address)
        .rest("GET", APP, "/v1", Value::Null)
        .await;
    assert_eq!(version.ok(200).json()["download_count"], 2);
}

#[tokio::test]
async fn a_build_cache_index_keeps_the_blobs_that_it_lists() {
    let h = Harness::start().await;
    let layer = descriptor("application/vnd.oci.image.layer.v1.tar+gzip", "layer");
    let config = descriptor("application/vnd.buildkit.cacheconfig.v0", "{}");
    let cache = Image {
        blobs: vec![b"layer".to_vec(), b"{}".to_vec()],
        ..Image::index(&[]).with("manifests", json!([layer, config]))
    };
    h.alice.put_manifest(APP, "cache", &cache).await.ok(400);
    h.alice.push(APP, "cache", &cache).await;
    let blob_as_image = descriptor(crate::registry_oci::image::MANIFEST, "layer");
    for entries in [json!([layer]), json!([blob_as_image, config])] {
        let index = cache.clone().with("manifests", entries);
        h.alice.put_manifest(APP, "other", &index).await.ok(400);
    }
    h.pass(Duration::from_secs(30 * 24 * 60 * 60)).await;
    h.alice.assert_pulls(APP, "cache", &cache).await;
}

#[tokio::test]
async fn a_name_without_an_owner_belongs_to_library() {
    let (h, image) = (Harness::start().await, Image::new("one"));
    h.alice
        .call("POST", "/v2/app/blobs/uploads/")
        .await
        .fails(403, "DENIED");
    let owner = h.forge.user("library").await;
    let library = h
        .alice
        .with_token(&h.forge.token(&owner, &["write:package"]).await);
    assert_eq!(library.push("app", "v1", &image).await.status, 201);
    for name in ["app", "library/app"] {
        library.assert_pulls(name, "v1", &image).await;
    }
    assert_eq!(h.alice.manifest("GET", "app", "v1").await.status, 404);
}

#[tokio::test]
async fn an_owner_can_allow_an_index_with_absent_platforms() {
    let h = Harness::start().await;
    let (alice, amd, arm) = (&h.alice, Image::new("amd"), Image::new("arm"));
    let (index, empty) = (Image::index(&[&amd, &arm]), Image::index(&[&arm]));
    alice.push(APP, &amd.digest(), &amd).await;
    alice
        .put_manifest(APP, "v1", &index)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");

    let allow = Request::new("PATCH", "/api/v1/packages/alice/-/settings");
    alice
        .send(allow.json(&json!({"allow_partial_indexes": true})))
        .await
        .ok(200);
    alice
        .put_manifest(APP, "v1", &empty)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");
    alice.put_manifest(APP, "v1", &index).await.ok(201);
    let pulled = alice.manifest("GET", APP, "v1").await.ok(200);
    assert_eq!(
        pulled.header("docker-content-digest"),
        Some(&*index.digest())
    );
    alice.assert_pulls(APP, &amd.digest(), &amd).await;
    alice
        .manifest("GET", APP, &arm.digest())
        .await
        .fails(404, "MANIFEST_UNKNOWN");

    // The index holds a platform that is pushed later, so nothing can remove it.
    alice.put_manifest(APP, "v2", &index).await.ok(201);
    alice.push(APP, &arm.digest(), &arm).await;
    alice.assert_pulls(APP, "v1", &index).await;
    for entry in [&amd, &arm] {
        alice
            .manifest("DELETE", APP, &entry.digest())
            .await
            .fails(405, "DENIED");
    }

    alice.push(APP, "v1", &index).await;
    alice.manifest("DELETE", APP, &index.digest()).await.ok(202);
    assert_eq!(h.count("registry_absent_parts").await, 1);
    h.pass(Duration::from_secs(8 * 24 * 3600)).await;
    assert_eq!(h.count("registry_absent_parts").await, 0);
}
