//! Writing blobs and adding references.

use std::sync::atomic::Ordering::SeqCst;

use bytes::Bytes;
use chunking::{BlobId, DigestSet, Digests};
use futures_util::stream;
use platform_blobs::{Blob, BlobError, Config, Expected, WriteOptions};
use platform_db::{Failure, Guard, sql};
use storage_node_api::DedupDomain;

use crate::world::{DOMAIN, MIB, World, body, content, holder, options};

#[tokio::test]
async fn blobs_of_any_size_read_back_after_three_writes() {
    let world = World::new().await;
    for len in [0, 1, MIB / 2, MIB / 2 + 1, 4 * MIB, 4 * MIB + 1] {
        let content = content(1, len);
        world.take_counts();
        let blob = world.store(&content, "a").await.unwrap();
        assert_eq!(world.take_counts(), [0, 3, 0]);
        assert_eq!(blob, Blob::new(DOMAIN, BlobId::of(&content), len as u64));
        assert!(world.fetch(&blob).await.unwrap() == content, "{len}");
    }
}

#[tokio::test]
async fn a_long_manifest_is_stored_although_the_storage_session_expires() {
    let world = World::new().await;
    let content = content(1, 24 * MIB);
    world.storage.expires_session.store(true, SeqCst);
    let blob = world.store(&content, "a").await.unwrap();
    assert!(!world.storage.expires_session.load(SeqCst));
    assert!(world.fetch(&blob).await.unwrap() == content);
}

#[tokio::test]
async fn requested_digests_are_computed_and_verified() {
    let world = World::new().await;
    let content = content(1, 1000);
    let mut digests = Digests::new(DigestSet::SHA256 | DigestSet::SHA512 | DigestSet::MD5);
    digests.update(&content);
    let hashes = digests.finish();
    let options = WriteOptions {
        digests: DigestSet::MD5,
        ..options()
    };
    let expected = Expected {
        sha512: hashes.sha512,
        ..Expected::default()
    };
    let staged = world.blobs.put_bytes(&options, &expected, content).await;
    assert_eq!(staged.unwrap().hashes, hashes);
}

#[tokio::test]
async fn bad_uploads_name_their_cause_and_store_nothing() {
    let world = World::new().await;
    let content = content(1, 1000);
    let put = async |options: WriteOptions, sha256, sha512, size| {
        let expected = Expected {
            sha256,
            sha512,
            size,
        };
        let put = world.blobs.put(&options, &expected, body(&content));
        put.await.unwrap_err()
    };
    let other = BlobId::of(b"other");
    assert_eq!(
        put(options(), Some(other), None, None).await,
        BlobError::DigestMismatch {
            expected: format!("sha256:{other}"),
            actual: format!("sha256:{}", BlobId::of(&content)),
        }
    );
    let error = put(options(), None, Some([0; 64]), None).await;
    assert!(matches!(error, BlobError::DigestMismatch { .. }), "{error}");
    for expected in [999, 1001] {
        let actual = 1000;
        let error = put(options(), None, None, Some(expected)).await;
        assert_eq!(error, BlobError::SizeMismatch { expected, actual });
    }
    let limited = WriteOptions {
        max_size: 999,
        ..options()
    };
    let error = put(limited, None, None, None).await;
    assert_eq!(error, BlobError::TooLarge { limit: 999 });

    let broken = stream::iter([Ok(content.clone()), Err("connection reset")]);
    let (any_options, anything) = (options(), Expected::default());
    let error = world.blobs.put(&any_options, &anything, broken).await;
    assert_eq!(
        error.unwrap_err(),
        BlobError::Body("connection reset".into())
    );

    world.storage.is_full.store(true, SeqCst);
    let error = put(options(), None, None, None).await;
    assert_eq!(error.failure(), Failure::Full);
    world.assert_empty().await;
}

#[tokio::test]
async fn equal_content_has_one_owner_record_per_domain() {
    let world = World::new().await;
    let content = content(1, 1000);
    let (first, second) = tokio::join!(world.store(&content, "a"), world.store(&content, "b"));
    assert_eq!(first, second);
    assert_eq!(world.owner_records().await, 1);

    let elsewhere = WriteOptions::new(DedupDomain(u64::MAX));
    let copy = world.blobs.copy(&first.unwrap(), &elsewhere).await.unwrap();
    let copy = world.attach(&copy, "c").await.unwrap();
    assert_eq!(world.owner_records().await, 2);
    assert_eq!(copy.domain, elsewhere.domain);
    assert_eq!(world.fetch(&copy).await, Ok(content));
}

#[tokio::test]
async fn a_failed_statement_of_the_caller_leaves_the_blob_invisible() {
    let world = World::new().await;
    let staged = world.stage(&Bytes::from("x")).await.unwrap();
    let failing = vec![sql!("SELECT 1"), sql!("SELECT 1").guarded(Guard::Rows(2))];
    let committed = world.blobs.commit(&staged, &holder("a"), failing).await;
    let Err(BlobError::Db(error)) = committed else {
        panic!("{committed:?}");
    };
    assert_eq!(error.failed_guard(), Some(1));

    let link = world.blobs.link(&staged.blob, &holder("b"));
    let error = world.db.execute(link).await.unwrap_err();
    assert_eq!(error.failed_guard(), Some(0));
    assert_eq!(world.collect_after_grace().await, 1);
    world.assert_empty().await;
}

#[tokio::test]
async fn read_to_bytes_is_bounded() {
    let world = World::new().await;
    let blob = world.store(&content(1, 1000), "a").await.unwrap();
    let read = world.blobs.read_to_bytes(&blob, 999).await;
    assert_eq!(read, Err(BlobError::TooLarge { limit: 999 }));
}

#[tokio::test]
async fn an_upload_repairs_a_lost_blob_that_was_stored_in_other_chunks() {
    let (world, file) = (World::new().await, content(9, 3 * MIB));
    let other = WriteOptions {
        profile: chunking::Profile::GitPackV1,
        ..options()
    };
    let expected = Expected::default();
    let staged = world.blobs.put_bytes(&other, &expected, file.clone()).await;
    let blob = world.attach(&staged.unwrap(), "file").await.unwrap();
    assert!(world.storage.inner.lose_chunks(|_| true) > 1);
    assert_eq!(world.fetch(&blob).await, Err(BlobError::Lost));
    assert!(world.stage(&file).await.unwrap().is_repair);
    assert!(world.fetch(&blob).await.unwrap() == file);
    assert!(!world.stage(&file).await.unwrap().is_repair);
}

#[tokio::test]
async fn a_known_loss_at_the_end_of_a_large_blob_is_reported_before_the_response_begins() {
    let (world, file) = (World::new().await, content(9, 9 * MIB));
    let blob = world.store(&file, "file").await.unwrap();
    assert_eq!(world.storage.inner.lose_chunks(|it| file.ends_with(it)), 1);
    assert_eq!(world.fetch(&blob).await, Err(BlobError::Lost));
    let (blobs, headers) = (world.instance(Config::default()).0, http::HeaderMap::new());
    let response = blobs.serve(&blob, &http::Method::GET, &headers).await;
    assert_eq!(response.err(), Some(BlobError::Lost));
}
