use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chunking::BlobId;
use git_id::HashKind;
use platform_blobs::{BlobContent, BlobError, Blobs, Config, Expected, Metrics, UploadSession};
use platform_db::sql;
use platform_jobs::{Registry, Worker};
use runtime::ManualClock;
use storage_node_api::OwnerId;

use super::{LfsObject, ResumableTransfer, StoreError, UploadKey};
use crate::accounts::User;
use crate::limits::{DELETE_BATCH, LFS_UNFINISHED_FOR};
use crate::repositories::NewRepository;
use crate::testing::{Faulty, faulty_forge, user};
use crate::{Forge, Repository};

const BYTES: &[u8] = b"a large file, so to speak";

fn object() -> LfsObject {
    LfsObject {
        id: BlobId::of(BYTES),
        size: BYTES.len() as u64,
    }
}

/// How an object is stored.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Format {
    Blob,
    /// As the release with machine version 13 stored it.
    OwnerRecord,
}

const FORMATS: [Format; 2] = [Format::Blob, Format::OwnerRecord];

/// A forge in which alice has one repository.
struct World {
    forge: Forge,
    clock: ManualClock,
    faulty: Arc<Faulty>,
    alice: User,
    one: Repository,
}

impl World {
    async fn new() -> Self {
        let (forge, clock, faulty) = faulty_forge().await;
        let alice = user(&forge, "alice").await;
        let one = create(&forge, &alice, "one").await;
        Self {
            forge,
            clock,
            faulty,
            alice,
            one,
        }
    }

    async fn with_object(format: Format) -> Self {
        let world = Self::new().await;
        match format {
            Format::Blob => store(&world.forge, &world.one).await,
            Format::OwnerRecord => {
                let insert = sql!(
                    "INSERT INTO lfs_objects (repository_id, oid, size, owner, created) \
                     VALUES ($1, $2, $3, $4, 0)",
                    world.one.key,
                    object().id.to_string(),
                    object().size,
                    world.add_owner_record().await,
                );
                world.forge.db.execute(insert).await.unwrap();
            }
        }
        world
    }

    async fn add_owner_record(&self) -> String {
        let (content, owner) = (write(&self.forge, &self.one, BYTES).await, OwnerId([7; 16]));
        let added = self.forge.blobs.add_owner(&content, self.one.slot(), owner);
        added.await.unwrap();
        owner.to_string()
    }

    /// Runs the reconciler and, after the grace period, collection. Returns both counts.
    async fn collect(&self) -> (u64, u64) {
        let released = self.forge.lfs.reconcile().await.unwrap();
        self.forge.blobs.collect().await.unwrap();
        self.clock.advance(Config::default().grace);
        (released, self.forge.blobs.collect().await.unwrap().blobs)
    }

    async fn rows(&self, table: &str) -> u64 {
        let count = sql!(format!("SELECT count(*) FROM {table}"));
        self.forge.db.fetch_one(count).await.unwrap()
    }

    /// Returns whether the storage tier still lists the object.
    async fn is_kept(&self) -> bool {
        let LfsObject { id, size } = object();
        let blob = platform_blobs::Blob::new(Default::default(), id, size);
        let uncached = Blobs::new(self.forge.db.clone(), Config::default(), Metrics::default());
        let blob = blob.with_slot_hint(self.one.slot());
        match uncached.read_to_bytes(&blob, size).await {
            Ok(bytes) => bytes == BYTES,
            Err(BlobError::NotFound) => false,
            Err(error) => panic!("{error}"),
        }
    }

    fn key(&self, transfer: ResumableTransfer) -> UploadKey {
        UploadKey {
            repository: self.one.key,
            account: self.alice.id,
            object: object(),
            transfer,
        }
    }

    async fn session(&self, key: &UploadKey) -> UploadSession {
        let options = self.forge.lfs.write_options(&self.one).await.unwrap();
        self.forge.lfs.session(key, &options).await.unwrap()
    }

    async fn put_part(&self, key: &UploadKey, offset: usize, bytes: &'static [u8]) {
        let content = write(&self.forge, &self.one, bytes).await;
        let session = self.session(key).await;
        let put = self.forge.blobs.put_part(&session, offset as u64, &content);
        put.await.unwrap();
    }
}

pub(super) async fn create(forge: &Forge, owner: &User, name: &str) -> Repository {
    let new = NewRepository {
        name,
        description: "",
        visibility: Default::default(),
        is_template: false,
        disabled_units: Default::default(),
        default_branch: None,
        hash: HashKind::Sha1,
    };
    forge.repositories.create(owner.into(), new).await.unwrap()
}

async fn write(forge: &Forge, repository: &Repository, bytes: &'static [u8]) -> BlobContent {
    let options = forge.lfs.write_options(repository).await.unwrap();
    let writer = forge.blobs.writer(&options, &Expected::default()).await;
    let mut writer = writer.unwrap();
    writer.write(bytes.into()).await.unwrap();
    writer.finish().await.unwrap()
}

async fn store(forge: &Forge, repository: &Repository) {
    let content = write(forge, repository, BYTES).await;
    forge.lfs.store(repository, &content).await.unwrap();
}

async fn has(forge: &Forge, repository: &Repository) -> bool {
    let found = forge.lfs.find(repository.key, &[object().id]).await;
    found.unwrap() == [object()]
}

async fn read_from(forge: &Forge, repository: &Repository, start: u64) -> Bytes {
    let blob = forge.lfs.blob(repository, object()).await.unwrap();
    let mut reader = forge.blobs.read(&blob, start..blob.size);
    reader.next().await.unwrap().unwrap()
}

#[tokio::test]
async fn an_object_belongs_only_to_its_repository() {
    for format in FORMATS {
        let World {
            forge, alice, one, ..
        } = World::with_object(format).await;
        let other = create(&forge, &alice, "other").await;
        assert!(has(&forge, &one).await);
        assert!(!has(&forge, &other).await);
        assert_eq!(read_from(&forge, &one, 2).await, BYTES[2..]);
        assert_eq!(forge.lfs.size(one.key).await, Ok((1, object().size)));
    }
}

#[tokio::test]
async fn an_object_sent_twice_is_stored_once() {
    for (format, unused_blobs) in [(Format::Blob, 0), (Format::OwnerRecord, 1)] {
        let world = World::with_object(format).await;
        store(&world.forge, &world.one).await;
        assert_eq!(world.collect().await, (0, unused_blobs));
        assert_eq!(world.rows("lfs_owners").await, 0);
        assert!(has(&world.forge, &world.one).await && world.is_kept().await);
    }
}

#[tokio::test]
async fn unrelated_repositories_share_a_blob_until_both_are_gone() {
    let world = World::with_object(Format::Blob).await;
    let forge = &world.forge;
    let other = create(forge, &world.alice, "other").await;
    assert_ne!(other.slot(), world.one.slot());
    store(forge, &other).await;
    forge.repositories.delete(&world.one).await.unwrap();
    assert_eq!(world.collect().await, (1, 0));
    assert_eq!(read_from(forge, &other, 0).await, BYTES);
    forge.repositories.delete(&other).await.unwrap();
    assert_eq!(world.collect().await, (1, 1));
}

#[tokio::test]
async fn a_fork_keeps_the_objects_of_its_purged_origin() {
    for (format, blobs) in [(Format::Blob, 1), (Format::OwnerRecord, 0)] {
        let world = World::with_object(format).await;
        let (forge, origin) = (&world.forge, &world.one);
        let owner = (&world.alice).into();
        let fork = forge.repositories.fork(origin, owner, Some("fork")).await;
        let fork = fork.unwrap();
        assert!(has(forge, &fork).await);
        let window = Duration::from_secs(60);
        forge.repositories.remove(origin, window).await.unwrap();
        let removed = forge.repositories.removed(origin.key).await.unwrap();
        forge.repositories.purge(&removed.unwrap()).await.unwrap();
        assert_eq!(world.collect().await, (0, 0));
        assert!(has(forge, &fork).await && world.is_kept().await);
        forge.repositories.delete(&fork).await.unwrap();
        assert_eq!(world.collect().await, (1, blobs));
        assert!(!world.is_kept().await);
        for table in ["lfs_owners", "lfs_objects", "blobs"] {
            assert_eq!(world.rows(table).await, 0, "{table}");
        }
    }
}

#[tokio::test]
async fn a_restored_repository_has_its_objects() {
    for format in FORMATS {
        let world = World::with_object(format).await;
        let (forge, one) = (&world.forge, &world.one);
        let window = Duration::from_secs(24 * 3600);
        forge.repositories.remove(one, window).await.unwrap();
        assert_eq!(world.collect().await, (0, 0));
        let removed = forge.repositories.removed(one.key).await.unwrap().unwrap();
        forge.repositories.restore(&removed, None).await.unwrap();
        assert!(has(forge, one).await && world.is_kept().await);
    }
}

#[tokio::test]
async fn the_start_of_an_object_is_kept_for_its_sender_until_it_expires() {
    let world = World::new().await;
    let key = world.key(ResumableTransfer::Tus);
    world.put_part(&key, 0, &BYTES[..9]).await;
    assert_eq!(world.collect().await, (0, 0));
    assert_eq!(world.session(&key).await.size, 9);
    let account = user(&world.forge, "bob").await.id;
    assert_eq!(world.session(&UploadKey { account, ..key }).await.size, 0);
    world.clock.advance(Config::default().session_expiry);
    assert_eq!(world.collect().await, (0, 1));
    assert_eq!(world.session(&key).await.size, 0);

    world.put_part(&key, 0, b"other bytes, equally long").await;
    let (lfs, session) = (&world.forge.lfs, world.session(&key).await);
    let options = lfs.write_options(&world.one).await.unwrap();
    let error = lfs
        .complete(&session, &options, object())
        .await
        .unwrap_err();
    assert!(matches!(error, BlobError::DigestMismatch { .. }), "{error}");
    assert_eq!(world.session(&key).await.size, 0);

    world.put_part(&key, 0, &BYTES[..4]).await;
    world.forge.repositories.delete(&world.one).await.unwrap();
    world.clock.advance(Config::default().session_expiry);
    world.collect().await;
    assert_eq!(world.rows("blobs").await, 0);
}

#[tokio::test]
async fn parts_are_kept_as_long_as_more_arrive() {
    let world = World::new().await;
    let (key, expiry) = (
        world.key(ResumableTransfer::Multipart),
        Config::default().session_expiry,
    );
    for offset in [10, 0] {
        world
            .put_part(&key, offset, &BYTES[offset..offset + 10])
            .await;
        world.clock.advance(expiry * 2 / 3);
        assert_eq!(world.collect().await, (0, 0));
    }
    let parts = world.forge.lfs.received_parts(&[key]).await.unwrap();
    assert_eq!(parts, [(object(), 0), (object(), 10)].into());
    world.clock.advance(expiry / 3);
    assert_eq!(world.collect().await, (0, 2));
    assert_eq!(world.rows("blob_upload_parts").await, 0);
}

#[tokio::test]
async fn unfinished_uploads_of_the_release_before_expire() {
    let columns = "repository_id, account_id, oid, size, part, owner, slot, updated";
    let values = "1, 1, 'whole', 25, $1, $2, $3, $4";
    for insert in [
        format!("INSERT INTO lfs_begun ({columns}) VALUES ({values})"),
        format!("INSERT INTO lfs_parts (pos, {columns}) VALUES (0, {values})"),
    ] {
        let world = World::new().await;
        let (db, owner) = (&world.forge.db, world.add_owner_record().await);
        let (part, slot) = (object().id.to_string(), world.one.slot().0);
        let insert = sql!(insert, part, owner, slot, db.now());
        db.execute(insert).await.unwrap();
        assert_eq!(world.collect().await, (0, 0));
        world.clock.advance(LFS_UNFINISHED_FOR);
        assert_eq!(world.collect().await, (1, 0));
        assert!(!world.is_kept().await);
    }
}

#[tokio::test]
async fn a_crash_anywhere_leaves_the_object_or_nothing() {
    // The blob's row, its owner record, the object's row.
    for writes in 0..=3 {
        let world = World::new().await;
        let (forge, one) = (&world.forge, &world.one);
        let content = write(forge, one, BYTES).await;
        world.faulty.allow_writes(writes);
        let stored = forge.lfs.store(one, &content).await;
        world.faulty.allow_writes(i64::MAX);
        assert_eq!(stored.is_ok(), writes == 3, "{stored:?}");
        assert_eq!(has(forge, one).await, writes == 3);
        let strays = u64::from((1..3).contains(&writes));
        assert_eq!(world.collect().await, (0, strays));
        assert_eq!(world.is_kept().await, writes == 3);
    }
}

#[tokio::test]
async fn a_repository_removed_during_an_upload_gets_nothing() {
    let world = World::new().await;
    let (forge, one) = (&world.forge, &world.one);
    let content = write(forge, one, BYTES).await;
    let window = Duration::from_secs(60);
    forge.repositories.remove(one, window).await.unwrap();
    assert_eq!(forge.lfs.store(one, &content).await, Err(StoreError::Gone));
    assert_eq!(world.collect().await, (0, 1));
    assert!(!world.is_kept().await);
}

#[tokio::test]
async fn many_objects_are_purged_and_released_by_jobs_in_batches() {
    let world = World::with_object(Format::Blob).await;
    let (forge, extra) = (&world.forge, DELETE_BATCH + 10);
    let mut registry = Registry::new();
    forge.register_jobs(&mut registry);
    let worker = Worker::new(forge.db.clone(), registry, Default::default());
    worker.run_until_idle().await.unwrap();
    let insert = sql!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $2) \
         INSERT INTO lfs_objects (repository_id, oid, size, owner, created) \
         SELECT $1, substr(i || $3, 1, 64), 1, substr(i || $3, 1, 32), 0 FROM n",
        world.one.key,
        extra,
        "f".repeat(64),
    );
    forge.db.execute(insert).await.unwrap();
    forge.repositories.delete(&world.one).await.unwrap();
    assert_eq!(world.rows("lfs_objects").await, 11);
    for _ in 0..3 {
        world.clock.advance(Config::default().grace);
        worker.run_until_idle().await.unwrap();
    }
    for table in ["repositories", "lfs_objects", "lfs_owners", "blobs"] {
        assert_eq!(world.rows(table).await, 0, "{table}");
    }
    assert!(!world.is_kept().await);
}
