//! Expiry, purging and collection.

use std::time::Duration;

use serde_json::{Value, json};

use crate::registry_oci::harness::{Expect, HOUR, Harness};
use crate::registry_oci::image::{Image, sha256};

const APP: &str = "alice/app";

#[tokio::test]
async fn abandoned_uploads_and_unclaimed_blobs_expire() {
    let h = Harness::start().await;
    let (location, image) = (h.alice.start_upload(APP).await, Image::new("layer"));
    h.alice.patch(&location, "0-3", "abcd").await.ok(202);
    h.alice.upload_blobs(APP, &image).await;
    h.pass(25 * HOUR).await;
    h.alice
        .get(&location)
        .await
        .fails(404, "BLOB_UPLOAD_UNKNOWN");
    h.alice
        .put_manifest(APP, "v1", &image)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");
    h.pass(Duration::ZERO).await;
    h.assert_nothing_stored().await;
}

#[tokio::test]
async fn a_blob_that_was_reported_to_exist_waits_for_its_manifest() {
    let h = Harness::start().await;
    let image = Image::with_config(&json!({}), &["unclaimed", "shared"]);
    h.alice.push(APP, "old", &Image::new("shared")).await;
    h.alice
        .upload_as(APP, &sha256("unclaimed"), "unclaimed")
        .await
        .ok(201);
    h.pass(22 * HOUR).await;
    h.alice.blob("HEAD", APP, "unclaimed").await.ok(200);
    h.alice.blob("HEAD", APP, "shared").await.ok(200);
    h.alice
        .rest("DELETE", APP, "/old", Value::Null)
        .await
        .ok(204);
    h.pass(10 * HOUR).await;
    h.alice.upload_as(APP, &sha256("{}"), "{}").await.ok(201);
    h.alice.put_manifest(APP, "new", &image).await.ok(201);
    h.pass(30 * 24 * HOUR).await;
    h.alice.assert_pulls(APP, "new", &image).await;
}

#[tokio::test]
async fn a_manifest_whose_blob_vanishes_during_the_push_is_refused() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    h.alice.upload_blobs(APP, &image).await;
    let (push, delete) = (
        h.alice.put_manifest(APP, "v1", &image),
        h.alice.blob("DELETE", APP, "layer"),
    );
    h.storage
        .race("INSERT INTO registry_versions", push, delete)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");
    assert_eq!(h.count("registry_packages").await, 0);
}

#[tokio::test]
async fn deleting_a_tag_frees_exactly_what_no_other_tag_needs() {
    let h = Harness::start().await;
    let (shared, own) = (Image::new("shared"), Image::new("own"));
    let (kept, deleted) = (Image::index(&[&shared]), Image::index(&[&shared, &own]));
    h.alice.push(APP, "kept", &kept).await;
    let stored = h.count("blobs").await;
    h.alice.push(APP, "deleted", &deleted).await;
    let sbom = deleted.referrer("application/spdx+json", "sbom");
    h.alice.push(APP, &sbom.digest(), &sbom).await;
    h.alice
        .push(APP, &deleted.cosign_tag(), &Image::new("signature"))
        .await;
    h.alice
        .rest("DELETE", APP, "/deleted", Value::Null)
        .await
        .ok(204);
    assert_eq!(h.alice.tags(APP).await, json!(["kept"]));
    h.alice
        .blob("GET", APP, "own")
        .await
        .fails(404, "BLOB_UNKNOWN");

    h.pass(6 * 24 * HOUR).await;
    h.alice
        .rest("POST", APP, "/-/deleted/deleted/restore", Value::Null)
        .await
        .ok(204);
    h.alice.assert_pulls(APP, "deleted", &deleted).await;
    h.alice.assert_pulls(APP, &sbom.digest(), &sbom).await;
    h.alice
        .assert_pulls(APP, &deleted.cosign_tag(), &Image::new("signature"))
        .await;

    h.alice
        .rest("DELETE", APP, "/deleted", Value::Null)
        .await
        .ok(204);
    h.pass(7 * 24 * HOUR).await;
    assert_eq!(h.count("blobs").await, stored);
    let empty_cache = h.forge.add_frontend("second").await;
    h.alice
        .at(empty_cache.http)
        .assert_pulls(APP, "kept", &kept)
        .await;

    h.alice.rest("DELETE", APP, "", Value::Null).await.ok(204);
    h.pass(7 * 24 * HOUR).await;
    h.assert_nothing_stored().await;
}

#[tokio::test]
async fn content_pushed_again_survives_the_purge_of_its_earlier_copy() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    for deletion in ["/v1", ""] {
        h.alice.push(APP, "v1", &image).await;
        h.alice
            .rest("DELETE", APP, deletion, Value::Null)
            .await
            .ok(204);
        h.alice.push(APP, "v1", &image).await;
        h.pass(8 * 24 * HOUR).await;
        h.alice.assert_pulls(APP, "v1", &image).await;
        assert_eq!(h.count("blob_references").await, 3);
    }
}

#[tokio::test]
async fn restoring_the_first_of_two_deleted_tags_brings_back_the_signatures() {
    let h = Harness::start().await;
    let (image, signature) = (Image::new("layer"), Image::new("signature"));
    let sbom = image.referrer("application/spdx+json", "sbom");
    let (sbom_digest, cosign_tag) = (sbom.digest(), image.cosign_tag());
    let all = [
        ("1.0", &image),
        (&sbom_digest, &sbom),
        (&cosign_tag, &signature),
    ];
    h.alice.push(APP, "latest", &image).await;
    for (reference, content) in all {
        h.alice.push(APP, reference, content).await;
    }
    for (method, path) in [
        ("DELETE", "/1.0"),
        ("DELETE", "/latest"),
        ("POST", "/-/deleted/1.0/restore"),
    ] {
        h.alice.rest(method, APP, path, Value::Null).await.ok(204);
    }
    h.pass(8 * 24 * HOUR).await;
    for (reference, content) in all {
        h.alice.assert_pulls(APP, reference, content).await;
    }
    assert_eq!(h.alice.tags(APP).await, json!(["1.0", cosign_tag]));
}

#[tokio::test]
async fn a_replaced_signature_list_is_not_left_as_an_image() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    h.alice.push(APP, "v1", &image).await;
    let both = Image::with_config(&json!({}), &["first", "second"]);
    for list in [&Image::new("first"), &both, &both] {
        h.clock.advance(Duration::from_millis(1));
        h.alice.push(APP, &image.cosign_tag(), list).await;
    }
    let latest = h.alice.rest("GET", APP, "/-/latest", Value::Null).await;
    assert_eq!(latest.ok(200).json()["version"], "v1");
    h.pass(8 * 24 * HOUR).await;
    h.alice.assert_pulls(APP, &image.cosign_tag(), &both).await;
    h.alice
        .rest("DELETE", APP, "/v1", Value::Null)
        .await
        .ok(204);
    h.pass(8 * 24 * HOUR).await;
    assert_eq!(h.count("registry_versions").await, 0);
}

#[tokio::test]
async fn a_yanked_and_deleted_image_is_active_when_pushed_again() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    let path = format!("/{}", image.digest());
    h.alice.push(APP, "1.0", &image).await;
    let yank = json!({"state": "yanked", "reason": "broken"});
    let yanked = h
        .alice
        .rest("PUT", APP, &format!("{path}/state"), yank)
        .await;
    assert!(yanked.status < 300, "{}", yanked.text());
    h.alice
        .rest("DELETE", APP, &path, Value::Null)
        .await
        .ok(204);
    h.alice.push(APP, "2.0", &image).await;
    assert_eq!(h.alice.tags(APP).await, json!(["2.0"]));
}
