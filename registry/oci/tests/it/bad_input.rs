//! Bad input gets an OCI error and stores nothing.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use platform_testkit::Request;
use serde_json::json;

use crate::registry_oci::harness::{Expect, Harness, MAX_FILE_BYTES};
use crate::registry_oci::image::{Image, MANIFEST, sha256, sha512};

const APP: &str = "alice/app";

#[tokio::test]
async fn a_wrong_digest_is_rejected() {
    let h = Harness::start().await;
    for digest in [
        sha256("other"),
        sha512("other"),
        "sha256:short".to_owned(),
        "md5:00".to_owned(),
    ] {
        h.alice
            .upload_as(APP, &digest, "layer")
            .await
            .fails(400, "DIGEST_INVALID");
        let location = h.alice.start_upload(APP).await;
        h.alice
            .finish(&location, &digest, "layer")
            .await
            .fails(400, "DIGEST_INVALID");
        h.alice
            .put_manifest(APP, &digest, &Image::index(&[]))
            .await
            .fails(400, "DIGEST_INVALID");
    }
    let location = h.alice.start_upload(APP).await;
    h.alice
        .finish(&location, "", "layer")
        .await
        .fails(400, "DIGEST_INVALID");
    h.alice
        .call("POST", "/v2/alice/app/blobs/uploads/?digest-algorithm=md5")
        .await
        .fails(400, "DIGEST_INVALID");
    h.assert_nothing_stored().await;
}

#[tokio::test]
async fn a_manifest_must_describe_content_of_its_own_image() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    h.alice
        .put_manifest(APP, "v1", &image)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");
    h.alice
        .put_manifest(APP, "v1", &Image::index(&[&image]))
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");
    h.assert_nothing_stored().await;

    h.alice.upload_blobs(APP, &image).await;
    h.alice
        .put_manifest("alice/other", "v1", &image)
        .await
        .fails(400, "MANIFEST_BLOB_UNKNOWN");
    let mut wrong_size = image.clone();
    wrong_size.manifest["layers"][0]["size"] = json!(6);
    h.alice
        .put_manifest(APP, "v1", &wrong_size)
        .await
        .fails(400, "MANIFEST_INVALID");
    assert_eq!(
        (h.count("registry_packages").await, h.count("blobs").await),
        (0, 2)
    );
}

#[tokio::test]
async fn a_chunk_out_of_order_leaves_the_upload_usable() {
    let h = Harness::start().await;
    let location = h.alice.start_upload(APP).await;
    h.alice.patch(&location, "0-1", "ab").await.ok(202);
    for range in ["4-5", "0-1", "3-2", "two"] {
        let refused = h
            .alice
            .patch(&location, range, "xx")
            .await
            .fails(416, "BLOB_UPLOAD_INVALID");
        assert_eq!(refused.header("range"), Some("0-1"));
    }
    h.alice
        .patch(&location, "2-9", "xx")
        .await
        .fails(400, "SIZE_INVALID");
    h.alice
        .finish(&location, &sha256("abxx"), "cd")
        .await
        .fails(400, "DIGEST_INVALID");
    h.alice
        .finish(&location, &sha256("abcd"), "cd")
        .await
        .ok(201);
}

#[tokio::test]
async fn oversized_and_malformed_bodies_are_rejected() {
    let h = Harness::start().await;
    let put =
        |body: Vec<u8>| Request::new("PUT", "/v2/alice/app/manifests/v1").body(MANIFEST, body);
    h.alice
        .send(put(vec![b' '; (4 << 20) + 1]))
        .await
        .fails(413, "SIZE_INVALID");
    for body in [&b""[..], b"[]", b"{}", b"\xff", &b"{\"a\":".repeat(100_000)] {
        h.alice
            .send(put(body.to_vec()))
            .await
            .fails(400, "MANIFEST_INVALID");
    }
    let layer = vec![0; MAX_FILE_BYTES + 1];
    h.alice
        .upload_as(APP, &sha256(&layer), &layer)
        .await
        .fails(413, "SIZE_INVALID");
    let tags: String = (0..40).map(|n| format!("tag={n}&")).collect();
    h.alice
        .put_manifest(APP, &format!("v1?{tags}"), &Image::index(&[]))
        .await
        .fails(400, "MANIFEST_INVALID");
    h.assert_nothing_stored().await;
}

#[tokio::test]
async fn bad_names_and_paths_are_rejected() {
    let h = Harness::start().await;
    let long = format!("alice/{}", "a".repeat(250));
    for name in [
        "App",
        "alice/App",
        "alice/a..b",
        "alice/../bob/app",
        "alice//app",
        "alice/a%00",
        "alice/%ff",
        &long,
    ] {
        h.alice
            .upload_as(name, &sha256(""), "")
            .await
            .fails(400, "NAME_INVALID");
        h.alice
            .manifest("GET", name, "v1")
            .await
            .fails(400, "NAME_INVALID");
    }
    for tag in ["-v1", "a%20b", "v1?tag=", &"t".repeat(129)] {
        h.alice
            .put_manifest(APP, tag, &Image::index(&[]))
            .await
            .fails(400, "MANIFEST_INVALID");
    }
    h.alice
        .manifest("GET", APP, ".bad")
        .await
        .fails(404, "MANIFEST_UNKNOWN");
    h.alice
        .get("/v2/_catalog?n=-1")
        .await
        .fails(400, "UNSUPPORTED");
    h.alice
        .get("/v2/alice/app/nothing")
        .await
        .fails(404, "UNSUPPORTED");
    h.alice
        .call("POST", "/v2/alice/app/tags/list")
        .await
        .fails(405, "UNSUPPORTED");
    h.assert_nothing_stored().await;

    h.alice.push(APP, "v1", &Image::index(&[])).await;
    h.alice
        .manifest("DELETE", APP, "v%00")
        .await
        .fails(404, "MANIFEST_UNKNOWN");
    let referrers = format!("{APP}/referrers/{}", sha256(""));
    for list in ["_catalog", "alice/app/tags/list", &referrers] {
        h.alice
            .get(&format!("/v2/{list}?last=%00&artifactType=%00"))
            .await
            .ok(200);
    }
}

#[tokio::test]
async fn an_upload_belongs_to_one_account_and_one_image() {
    let h = Harness::start().await;
    let root = h.forge.account("root", true).await;
    let root = h.alice.with_token(&h.forge.token(&root, &["all"]).await);
    let location = h.alice.start_upload(APP).await;
    h.bob
        .patch(&location, "0-0", "x")
        .await
        .fails(403, "DENIED");
    let attempts = [
        (&root, location.clone()),
        (&h.bob, location.replace(APP, "bob/app")),
        (&h.alice, location.replace(APP, "alice/other")),
        (&h.alice, format!("{location}0")),
    ];
    for (client, location) in attempts {
        for method in ["GET", "PATCH", "PUT", "DELETE"] {
            client
                .call(method, &location)
                .await
                .fails(404, "BLOB_UPLOAD_UNKNOWN");
        }
    }
    h.alice.finish(&location, &sha256("a"), "a").await.ok(201);
}

#[tokio::test]
async fn a_full_disk_refuses_pushes_and_serves_pulls() {
    let h = Harness::start().await;
    let (old, new) = (Image::new("old"), Image::new("new"));
    h.alice.push(APP, "latest", &old).await;
    h.alice.upload_blobs(APP, &new).await;
    let (location, stored) = (h.alice.start_upload(APP).await, h.count("blobs").await);
    h.storage.full.store(true, SeqCst);
    let refused = h
        .alice
        .upload_as(APP, &sha256("more"), "more")
        .await
        .fails(507, "DENIED");
    assert!(refused.text().contains("full"), "{}", refused.text());
    h.alice
        .patch(&location, "0-3", "more")
        .await
        .fails(507, "DENIED");
    h.alice
        .put_manifest(APP, "latest", &new)
        .await
        .fails(507, "DENIED");
    h.alice.assert_pulls(APP, "latest", &old).await;

    h.storage.full.store(false, SeqCst);
    h.pass(Duration::ZERO).await;
    assert_eq!(h.count("blobs").await, stored);
    h.alice
        .finish(&location, &sha256("more"), "more")
        .await
        .ok(201);
    h.alice.put_manifest(APP, "latest", &new).await.ok(201);
}
