//! Upload sessions.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use chunking::{BlobId, DigestSet, Digests};
use futures_util::FutureExt;
use platform_blobs::limits::SESSION_PARTS;
use platform_blobs::{
    BlobError, Blobs, Config, Expected, SessionId, SessionOwner, StagedBlob, UploadSession,
    WriteOptions,
};
use platform_db::sql;

use crate::probe::Step;
use crate::world::{DOMAIN, MIB, World, body, content, options};

fn owner(scope: &str, account: i64) -> SessionOwner {
    let scope = scope.to_owned();
    SessionOwner { scope, account }
}

fn alice() -> SessionOwner {
    owner("test:image", 1)
}

async fn create(world: &World) -> UploadSession {
    world.blobs.create_session(&alice(), DOMAIN).await.unwrap()
}

async fn load(blobs: &Blobs, id: SessionId) -> Result<UploadSession, BlobError> {
    blobs.session(id, &alice()).await
}

async fn append(
    blobs: &Blobs,
    session: &UploadSession,
    offset: u64,
    bytes: &[u8],
) -> Result<UploadSession, BlobError> {
    let (options, expected) = (options(), Expected::default());
    let appending = blobs.append(session, offset, &options, &expected, body(bytes));
    appending.boxed().await
}

async fn complete(
    blobs: &Blobs,
    session: &UploadSession,
    whole: &[u8],
    last: &[u8],
) -> Result<StagedBlob, BlobError> {
    let expected = Expected {
        sha256: Some(BlobId::of(whole)),
        ..Expected::default()
    };
    let options = options();
    let completing = blobs.complete(session, &options, &expected, body(last));
    completing.boxed().await
}

#[tokio::test]
async fn a_single_part_is_not_read_again() {
    let world = World::new().await;
    let content = content(1, MIB);
    let session = create(&world).await;
    append(&world.blobs, &session, 0, &content).await.unwrap();
    world.take_counts();
    let session = load(&world.blobs, session.id).await.unwrap();
    let staged = complete(&world.blobs, &session, &content, b"").await;
    let blob = world.attach(&staged.unwrap(), "a").await.unwrap();
    assert_eq!(world.take_counts(), [1, 1, 0], "one query and one batch");
    let ended = load(&world.blobs, session.id).await;
    assert_eq!(ended.unwrap_err(), BlobError::UnknownSession);
    assert_eq!(world.collect_after_grace().await, 0);
    assert!(world.fetch(&blob).await.unwrap() == content);
}

#[tokio::test]
async fn parts_continue_on_other_instances_and_are_read_once() {
    let world = World::new().await;
    let content = content(1, 1_050_000);
    let (parts, last) = content.split_at(1_000_000);
    let id = create(&world).await.id.to_string().parse().unwrap();
    for part in parts.chunks(100_000) {
        let (blobs, _) = world.instance(Config::default());
        let session = load(&blobs, id).await.unwrap();
        append(&blobs, &session, session.size, part).await.unwrap();
        assert_eq!(world.collect_after_grace().await, 0);
    }
    let session = load(&world.blobs, id).await.unwrap();
    let staged = complete(&world.blobs, &session, &content, last).await;
    let blob = world.attach(&staged.unwrap(), "a").await.unwrap();
    assert_eq!(world.take_counts()[2], 1_000_000);
    assert_eq!(world.collect_after_grace().await, 10);
    assert!(world.fetch(&blob).await.unwrap() == content);
}

#[tokio::test]
async fn every_put_of_a_completion_outlasts_a_new_collection_cycle() {
    let world = World::new().await;
    let content = content(1, MIB);
    let (first, last) = content.split_at(MIB / 2);
    let session = append(&world.blobs, &create(&world).await, 0, first)
        .await
        .unwrap();
    // The last part, the chunks that are cut again and the fresh receipts are each refused at first.
    world
        .storage
        .expiring_puts
        .store(0x5555_5555_5555_5555, SeqCst);
    world.storage.expires_session.store(true, SeqCst);
    let time_passes = async {
        loop {
            tokio::time::sleep(Duration::from_millis(5)).await;
            world.clock.advance(Duration::from_millis(200));
        }
    };
    let staged = tokio::select! {
        staged = complete(&world.blobs, &session, &content, last) => staged.unwrap(),
        () = time_passes => unreachable!(),
    };
    assert!(world.storage.expiring_puts.load(SeqCst) > 0);
    let blob = world.attach(&staged, "a").await.unwrap();
    assert!(world.fetch(&blob).await.unwrap() == content);
}

#[tokio::test]
async fn a_session_without_parts_completes_from_its_last_body() {
    let world = World::new().await;
    for content in [&b""[..], b"whole"] {
        let session = create(&world).await;
        let session = append(&world.blobs, &session, 0, b"").await.unwrap();
        let staged = complete(&world.blobs, &session, content, content).await;
        let blob = world.attach(&staged.unwrap(), "a").await.unwrap();
        assert_eq!(world.fetch(&blob).await.unwrap(), content);
    }
}

#[tokio::test]
async fn a_sha512_can_be_announced_last() {
    let world = World::new().await;
    let mut digests = Digests::new(DigestSet::SHA512);
    digests.update(b"abc");
    let expected = Expected {
        sha512: digests.finish().sha512,
        ..Expected::default()
    };
    let session = append(&world.blobs, &create(&world).await, 0, b"abc").await;
    let (session, options) = (session.unwrap(), options());
    let staged = world
        .blobs
        .complete(&session, &options, &expected, body(b""));
    assert_eq!(staged.await.unwrap().hashes.sha512, expected.sha512);
}

#[tokio::test]
async fn out_of_order_and_concurrent_appends_are_refused() {
    let world = World::new().await;
    let blobs = &world.blobs;
    let session = create(&world).await;
    let early = append(blobs, &session, 3, b"def").await;
    assert_eq!(early.unwrap_err(), BlobError::WrongOffset { expected: 0 });

    let slow = append(blobs, &session, 0, b"slow");
    let fast = append(blobs, &session, 0, b"abc");
    let (slow, fast) = world.storage.interleave(Step::PutBlob, slow, fast).await;
    assert_eq!(slow.unwrap_err(), BlobError::WrongOffset { expected: 3 });

    let session = fast.unwrap();
    let staged = complete(blobs, &session, b"abc", b"").await.unwrap();
    append(blobs, &session, 3, b"de").await.unwrap();
    let overtaken = world.attach(&staged, "a").await;
    assert_eq!(overtaken, Err(BlobError::WrongOffset { expected: 5 }));
}

#[tokio::test]
async fn a_wrong_digest_keeps_the_session_and_a_cancel_ends_it() {
    let world = World::new().await;
    let blobs = &world.blobs;
    let session = append(blobs, &create(&world).await, 0, b"abc").await;
    let session = session.unwrap();
    for last in [&b""[..], b"d"] {
        let error = complete(blobs, &session, b"other", last).await.unwrap_err();
        assert!(matches!(error, BlobError::DigestMismatch { .. }), "{error}");
    }
    assert_eq!(load(blobs, session.id).await.unwrap().size, 3);
    let staged = complete(blobs, &session, b"abc", b"").await.unwrap();
    blobs.cancel(&session).await.unwrap();
    let late = append(blobs, &session, 3, b"d").await;
    assert_eq!(late.unwrap_err(), BlobError::UnknownSession);
    let late = world.attach(&staged, "a").await;
    assert_eq!(late, Err(BlobError::UnknownSession));
    world.collect_after_grace().await;
    world.assert_empty().await;
}

#[tokio::test]
async fn a_session_exists_only_for_its_scope_and_account() {
    let world = World::new().await;
    let id = create(&world).await.id;
    for other in [owner("test:image", 2), owner("test:other", 1)] {
        let found = world.blobs.session(id, &other).await;
        assert_eq!(found.unwrap_err(), BlobError::UnknownSession);
    }
    assert_eq!(
        "nonsense".parse(),
        Err::<SessionId, _>(BlobError::UnknownSession)
    );
}

#[tokio::test]
async fn size_and_part_limits_cover_the_whole_session() {
    let world = World::new().await;
    let blobs = &world.blobs;
    let session = append(blobs, &create(&world).await, 0, b"abc").await;
    let (session, expected) = (session.unwrap(), Expected::default());
    let limited = WriteOptions {
        max_size: 4,
        ..options()
    };
    let appended = blobs.append(&session, 3, &limited, &expected, body(b"de"));
    assert_eq!(
        appended.await.unwrap_err(),
        BlobError::TooLarge { limit: 4 }
    );

    let use_up = sql!("UPDATE blob_uploads SET parts = $1", SESSION_PARTS);
    world.db.execute(use_up).await.unwrap();
    let session = load(blobs, session.id).await.unwrap();
    let appended = append(blobs, &session, 3, b"d").await;
    assert_eq!(appended.unwrap_err(), BlobError::TooManyParts);
}

#[tokio::test]
async fn a_session_expires_only_after_its_last_part() {
    let world = World::new().await;
    let (blobs, expiry) = (&world.blobs, Config::default().session_expiry);
    let session = create(&world).await;
    world.clock.advance(expiry);
    let part = append(blobs, &session, 0, b"abc");
    let raced = world.storage.interleave(Step::Batch, blobs.collect(), part);
    let (collected, appended) = raced.await;
    assert_eq!(collected.unwrap().sessions, 0);
    assert_eq!(appended.unwrap().size, 3);

    world.clock.advance(expiry);
    assert_eq!(blobs.collect().await.unwrap().sessions, 1);
    let expired = load(blobs, session.id).await;
    assert_eq!(expired.unwrap_err(), BlobError::UnknownSession);
    assert_eq!(world.collect_after_grace().await, 1);
    world.assert_empty().await;
}

#[tokio::test]
async fn a_named_session_takes_parts_in_any_order() {
    let world = World::new().await;
    let (blobs, owner) = (&world.blobs, alice());
    let put = async |offset, bytes: &'static [u8]| {
        let session = blobs.named_session(&owner, DOMAIN).await.unwrap();
        let writer = blobs.writer(&options(), &Expected::default()).await;
        let mut writer = writer.unwrap();
        writer.write(bytes.into()).await.unwrap();
        let content = writer.finish().await.unwrap();
        blobs.put_part(&session, offset, &content).await.unwrap();
        blobs.named_session(&owner, DOMAIN).await.unwrap()
    };
    put(4, b"ef").await;
    let session = put(0, b"xx").await;
    let parts = blobs.named_session_parts(&[alice()]).await.unwrap();
    let mut parts: Vec<_> = parts.iter().map(|part| (part.offset, part.size)).collect();
    parts.sort_unstable();
    assert_eq!(parts, [(0, 2), (4, 2)]);
    let gap = complete(blobs, &session, b"abcdef", b"").await;
    assert_eq!(gap.unwrap_err(), BlobError::MissingPart { offset: 2 });

    put(2, b"cd").await;
    let session = put(0, b"ab").await;
    let staged = complete(blobs, &session, b"abcdef", b"").await.unwrap();
    let blob = world.attach(&staged, "a").await.unwrap();
    assert_eq!(world.collect_after_grace().await, 4);
    assert_eq!(world.fetch(&blob).await.unwrap(), "abcdef");
}

#[tokio::test]
async fn parts_through_one_frontend_get_the_chunks_of_one_upload_without_a_second_pass() {
    let uniform = [&content(3, MIB + 1)[..], &vec![0; 12 * MIB]].concat();
    for (bytes, part, is_read_again) in [
        (content(1, 6 * MIB), 2 * MIB - 7, false),
        (content(2, MIB / 2), 20_000, false),
        (uniform.into(), 2 * MIB + 5, false),
        (vec![0; 20 * MIB].into(), 10 * MIB + 1, true),
    ] {
        let world = World::new().await;
        let ((blobs, metrics), mut session) =
            (world.instance(Config::default()), create(&world).await);
        let mut parts = bytes.chunks(part);
        let last = parts.next_back().unwrap();
        for part in parts {
            session = append(&blobs, &session, session.size, part).await.unwrap();
        }
        let staged = complete(&blobs, &session, &bytes, last).await.unwrap();
        assert_eq!(metrics.fetched_bytes.get() > 0, is_read_again);
        let blob = world.attach(&staged, "a").await.unwrap();
        let (direct, _) = world.instance(Config {
            reads_directly: true,
            ..Config::default()
        });
        let (mut reader, mut lengths, mut expected) =
            (direct.read(&blob, 0..blob.size), Vec::new(), Vec::new());
        while let Some(chunk) = reader.next().await.unwrap() {
            lengths.push(chunk.len());
        }
        let mut cutter = chunking::Cutter::new(options().profile);
        cutter.push(bytes.clone(), |it| expected.push(it.len()));
        cutter.finish(|it| expected.push(it.len()));
        // A small blob is read in one piece.
        assert!(lengths == expected || bytes.len() < MIB);
        assert!(world.fetch(&blob).await.unwrap() == bytes);
    }
}
