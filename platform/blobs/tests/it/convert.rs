//! Replacing archives by recipes.

use std::io::Write;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use futures_util::{FutureExt, TryStreamExt};
use platform_blobs::{Blob, BlobError, Blobs, Config, Savings};
use platform_db::sql;
use storage_node_api::DedupDomain;

use crate::probe::Step;
use crate::world::{DOMAIN, MIB, World, content};

/// Returns a file whose contents differ from those of another build only at their start.
fn build(number: u8, seed: u64, length: usize) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    let digits = content(seed, length).into_iter().map(|it| b'0' + it % 64);
    let plain = Vec::from_iter(vec![number; 600].into_iter().chain(digits));
    encoder.write_all(&plain).unwrap();
    encoder.finish().unwrap().into()
}

pub(crate) fn small_builds() -> [Bytes; 2] {
    [1, 2].map(|number| build(number, 1, 400_000))
}

impl World {
    async fn store_all(&self, files: &[Bytes]) -> Vec<Blob> {
        let mut blobs = Vec::new();
        for (index, file) in files.iter().enumerate() {
            blobs.push(self.store(file, &index.to_string()).await.unwrap());
        }
        blobs
    }

    /// Lets `keep_original` pass, converts, and removes the originals.
    pub(crate) async fn convert_later(&self) {
        self.clock.advance(Config::default().keep_original);
        self.blobs.collect().await.unwrap();
        self.blobs.convert().await.unwrap();
        self.blobs.collect().await.unwrap();
    }

    /// Reads a blob past all caches, and returns whether that took its recipe.
    pub(crate) async fn is_restored(&self, blob: &Blob, file: &Bytes) -> bool {
        let (blobs, metrics) = self.instance(Config::default());
        assert!(blobs.read_to_bytes(blob, u64::MAX).await.unwrap() == file);
        metrics.restored_bytes.get() > 0
    }

    async fn delete_all(&self, blobs: &[Blob]) {
        for (index, blob) in blobs.iter().enumerate() {
            self.unlink(blob, &index.to_string()).await;
        }
        // Recipes get a grace period of their own.
        self.collect_after_grace().await;
        self.collect_after_grace().await;
        self.assert_empty().await;
    }
}

async fn read(blobs: &Blobs, blob: &Blob, range: std::ops::Range<usize>) -> Vec<u8> {
    let reader = blobs.read(blob, range.start as u64..range.end as u64);
    let pieces: Vec<Bytes> = reader.into_stream().try_collect().boxed().await.unwrap();
    pieces.concat()
}

#[tokio::test]
async fn similar_archives_are_converted_once_unused_and_all_else_stays_whole() {
    let (world, [first, second]) = (World::new().await, small_builds());
    let odd = [&second[..], b"garbage"].concat().into();
    let files = [
        first,
        build(1, 2, 400_000),
        odd,
        content(3, 100_000),
        second,
    ];
    let blobs = world.store_all(&files[..4]).await;
    world.convert_later().await;
    assert_eq!(world.owner_records().await, 4);

    let blobs = [blobs, vec![world.store(&files[4], "4").await.unwrap()]].concat();
    world.blobs.convert().await.unwrap();
    let waiting = Savings {
        waiting: blobs[4].size,
        ..Savings::default()
    };
    assert_eq!(world.blobs.savings(None).await, Ok(waiting));

    world.convert_later().await;
    for (index, (blob, file)) in blobs.iter().zip(&files).enumerate() {
        assert_eq!(
            world.is_restored(blob, file).await,
            index % 4 == 0,
            "{index}"
        );
    }
    let savings = world.blobs.savings(None).await.unwrap();
    assert_eq!(savings.received, blobs[0].size + blobs[4].size);
    assert!((savings.received / 3..savings.received).contains(&savings.stored));
    for (domain, expected) in [(DOMAIN, savings), (DedupDomain(1), Savings::default())] {
        let only = (domain, sql!("SELECT sha256 FROM blobs"));
        assert_eq!(world.blobs.savings(Some(only)).await, Ok(expected));
    }
    let [first, second] = [0, 1].map(|it| blobs[it].digest.to_string());
    let own = "SELECT sha256 FROM blobs WHERE sha256 IN ($1, $2) UNION ALL SELECT sha256 FROM blobs WHERE sha256 = $1";
    let sums = (world.blobs).total_and_distinct_bytes(sql!(own, first, second));
    let distinct = blobs[0].size + blobs[1].size;
    assert_eq!(sums.await, Ok((distinct + blobs[0].size, distinct)));
    world.blobs.check_recipes().await.unwrap();

    world.unlink(&blobs[0], "0").await;
    world.collect_after_grace().await;
    world.collect_after_grace().await;
    assert!(world.is_restored(&blobs[4], &files[4]).await);
    world.delete_all(&blobs).await;
}

#[tokio::test]
async fn a_range_restores_only_its_neighbourhood_and_a_single_server_caches_it() {
    let (world, files) = (World::new().await, [1, 2].map(|it| build(it, 1, 7 * MIB)));
    let (blob, file) = (world.store_all(&files).await[0], &files[0]);
    world.convert_later().await;
    let directory = tempfile::tempdir().unwrap();
    let (blobs, metrics) = world.instance(Config {
        cache_directory: Some(directory.path().join("blobs")),
        reads_directly: true,
        ..Config::default()
    });
    let range = 3 * MIB + 5..3 * MIB + 1000;
    assert!(read(&blobs, &blob, range.clone()).await == file[range]);
    assert!((1..2 * MIB as u64).contains(&metrics.restored_bytes.get()));

    assert!(read(&blobs, &blob, 0..file.len()).await == *file);
    let restored = metrics.restored_bytes.get();
    assert!(read(&blobs, &blob, 7..file.len()).await == file[7..]);
    assert_eq!(metrics.restored_bytes.get(), restored);
}

#[tokio::test]
async fn downloads_keep_an_archive_whole_and_make_it_whole_again() {
    let (world, files) = (World::new().await, small_builds());
    let blobs = world.store_all(&files).await;
    let download = async |wait| {
        world.clock.advance(wait);
        let (service, _) = world.instance(Config::default());
        service.read_to_bytes(&blobs[0], u64::MAX).await.unwrap();
        service.record_downloads().await.unwrap();
        world.blobs.convert().await.unwrap();
        world.blobs.collect().await.unwrap();
        world.is_restored(&blobs[0], &files[0]).await
    };
    let (period, hour) = (Config::default().keep_original, Duration::from_secs(3600));
    assert!(!download(period).await);
    world.convert_later().await;
    assert!(download(period + hour).await);
    assert!(!download(hour).await);
    world.convert_later().await;
    assert!(world.is_restored(&blobs[0], &files[0]).await);
    world.delete_all(&blobs).await;
}

#[tokio::test]
async fn content_from_before_the_upgrade_waits_as_long_as_an_upload() {
    let (world, files) = (World::new().await, small_builds());
    let blobs = world.store_all(&files).await;
    world
        .db
        .execute(sql!("UPDATE blobs SET used = 0"))
        .await
        .unwrap();
    for is_converted in [false, true] {
        world.convert_later().await;
        assert_eq!(world.is_restored(&blobs[0], &files[0]).await, is_converted);
    }
}

#[tokio::test]
async fn a_kill_at_any_write_of_a_conversion_loses_and_leaks_nothing() {
    // One is stored with contents, and the other as patches against it.
    let files = [1, 2].map(version);
    for writes in 0.. {
        let world = World::new().await;
        let blobs = world.store_all(&files).await;
        world.clock.advance(Config::default().keep_original);
        world.take_counts();
        world.storage.write_limit.store(writes, SeqCst);
        let _ = world.blobs.convert().await;
        let _ = world.blobs.collect().await;
        let was_complete = world.take_counts()[1] <= writes;
        world.storage.write_limit.store(u64::MAX, SeqCst);
        for _ in 0..2 {
            world.collect_after_grace().await;
            for (blob, file) in blobs.iter().zip(&files) {
                world.is_restored(blob, file).await;
            }
        }
        world.convert_later().await;
        for (blob, file) in blobs.iter().zip(&files) {
            assert!(world.is_restored(blob, file).await, "{writes}");
        }
        world.delete_all(&blobs).await;
        if was_complete {
            return assert!(writes > 10);
        }
    }
}

#[tokio::test]
async fn an_archive_that_is_deleted_or_uploaded_during_its_conversion_ends_up_right() {
    for (step, is_deleted) in [
        (Step::PutBlob, true),
        (Step::PutBlob, false),
        (Step::RemoveOwner, false),
    ] {
        let (world, files) = (World::new().await, small_builds());
        let blobs = world.store_all(&files).await;
        let meanwhile = async {
            for (index, (blob, file)) in blobs.iter().zip(&files).enumerate() {
                match is_deleted {
                    true => world.unlink(blob, &index.to_string()).await,
                    false => _ = world.store(file, &index.to_string()).await.unwrap(),
                }
            }
            if is_deleted {
                world.collect_after_grace().await;
            }
        };
        world
            .storage
            .interleave(step, world.convert_later(), meanwhile)
            .await;
        world.collect_after_grace().await;
        for (blob, file) in blobs.iter().zip(&files).filter(|_| !is_deleted) {
            assert!(!world.is_restored(blob, file).await, "{step:?}");
        }
        world.delete_all(&blobs).await;
    }
}

#[tokio::test]
async fn a_download_continues_from_the_recipe_when_the_original_is_collected() {
    let (world, files) = (World::new().await, [1, 2].map(|it| build(it, 1, 4 * MIB)));
    let blob = world.store_all(&files).await[0];
    let (blobs, metrics) = world.instance(Config {
        reads_directly: true,
        ..Config::default()
    });
    let mut reader = blobs.read(&blob, 1..blob.size);
    let mut bytes = reader.next().await.unwrap().unwrap().to_vec();
    world.convert_later().await;
    world.storage.fails_get.store(true, SeqCst);
    while let Some(piece) = reader.next().await.unwrap() {
        bytes.extend(piece);
    }
    assert!(bytes == files[0][1..] && metrics.restored_bytes.get() > 0);
}

#[tokio::test]
async fn another_upload_repairs_a_damaged_recipe() {
    let (world, files) = (World::new().await, small_builds());
    let blobs = world.store_all(&files).await;
    world.convert_later().await;
    let swap = "UPDATE blob_recipes SET contents = recipe, contents_size = recipe_size";
    world.db.execute(sql!(swap)).await.unwrap();
    world.blobs.check_recipes().await.unwrap_err();
    world.fetch(&blobs[0]).await.unwrap_err();

    world.store_all(&files).await;
    for is_converted in [false, true] {
        world.convert_later().await;
        assert_eq!(world.is_restored(&blobs[0], &files[0]).await, is_converted);
    }
    world.delete_all(&blobs).await;
}

#[tokio::test]
async fn a_verification_may_outlast_the_grace_period() {
    let (world, files) = (World::new().await, small_builds());
    let blobs = world.store_all(&files).await;
    let (convert, collect) = (world.convert_later(), world.collect_after_grace());
    world
        .storage
        .interleave(Step::ReadBack, convert, collect)
        .await;
    for (blob, file) in blobs.iter().zip(&files) {
        assert!(world.is_restored(blob, file).await);
    }
}

/// Returns a file that differs from every other version in each of its chunks.
pub(crate) fn version(number: u8) -> Bytes {
    let mut plain = Vec::from_iter(content(1, 400_000).into_iter().map(|it| b'0' + it % 64));
    plain.iter_mut().step_by(10_000).for_each(|it| *it = number);
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(&plain).unwrap();
    encoder.finish().unwrap().into()
}

#[tokio::test]
async fn versions_are_patches_against_one_base_and_outlive_it() {
    let (world, files) = (World::new().await, [1, 2, 3, 4].map(version));
    let blobs = world.store_all(&files).await;
    world.convert_later().await;
    let savings = world.blobs.savings(None).await.unwrap();
    assert!(savings.received > 3 * savings.stored, "{savings:?}");
    let bases = sql!("SELECT sha256, contents FROM blob_recipes WHERE base_id IS NULL");
    let (base, contents): (String, String) = world.db.fetch_one(bases).await.unwrap();
    let base = blobs
        .iter()
        .position(|it| it.digest.to_string() == base)
        .unwrap();

    world.unlink(&blobs[base], &base.to_string()).await;
    world.collect_after_grace().await;
    // They are patches, then whole, and then patches against one of them.
    for is_converted in [true, false, true] {
        for (index, (blob, file)) in blobs.iter().zip(&files).enumerate() {
            assert!(index == base || world.is_restored(blob, file).await == is_converted);
        }
        world.convert_later().await;
    }
    let left = sql!("SELECT count(*) FROM blobs WHERE sha256 = $1", contents);
    assert_eq!(world.db.fetch_one(left).await, Ok(0_u64));
    world.delete_all(&blobs).await;
}

#[tokio::test]
async fn a_base_that_is_deleted_during_a_conversion_is_not_used() {
    let (world, files) = (World::new().await, [1, 2, 3].map(version));
    let mut blobs = world.store_all(&files[..2]).await;
    world.convert_later().await;
    blobs.push(world.store(&files[2], "2").await.unwrap());
    let delete = async {
        world.unlink(&blobs[0], "0").await;
        world.unlink(&blobs[1], "1").await;
        world.collect_after_grace().await;
        world.collect_after_grace().await;
    };
    world
        .storage
        .interleave(Step::PutBlob, world.convert_later(), delete)
        .await;
    assert!(!world.is_restored(&blobs[2], &files[2]).await);
    world.delete_all(&blobs).await;
}

impl World {
    /// Converts versions, and returns their blobs with the position of the base.
    pub(crate) async fn store_versions(&self, files: &[Bytes]) -> (Vec<Blob>, usize) {
        let blobs = self.store_all(files).await;
        self.convert_later().await;
        let base = sql!("SELECT sha256 FROM blob_recipes WHERE base_id IS NULL");
        let base: String = self.db.fetch_one(base).await.unwrap();
        let base = blobs.iter().position(|it| it.digest.to_string() == base);
        (blobs, base.unwrap())
    }

    async fn purge(&self, blobs: &[Blob], index: usize) {
        self.unlink(&blobs[index], &index.to_string()).await;
        self.collect_after_grace().await;
    }
}

#[tokio::test]
async fn an_original_stays_if_its_recipe_is_dropped_after_the_verification() {
    let (world, files) = (World::new().await, [1, 2].map(version));
    let (blobs, base) = world.store_versions(&files).await;
    let other = 1 - base;
    world
        .store(&files[other], &other.to_string())
        .await
        .unwrap();
    world.clock.advance(Config::default().keep_original);
    // What a rebase leaves, once the grace period of its upload has ended.
    let rebase = async {
        let delete = sql!("DELETE FROM blob_recipes WHERE base_id IS NOT NULL");
        world.db.execute(delete).await.unwrap();
    };
    let convert = world.blobs.convert();
    let (result, ()) = world.storage.interleave(Step::Batch, convert, rebase).await;
    result.unwrap();
    world.collect_after_grace().await;
    assert!(!world.is_restored(&blobs[other], &files[other]).await);
}

#[tokio::test]
async fn a_download_continues_from_the_whole_blob_when_its_recipe_is_collected() {
    let (world, files) = (World::new().await, [1, 2].map(version));
    let (blobs, base) = world.store_versions(&files).await;
    let (blob, file) = (&blobs[1 - base], &files[1 - base]);
    let (service, _) = world.instance(Config {
        memory_bytes: 0,
        ..Config::default()
    });
    // This reader keeps the recipe in the source that all share.
    let mut first = service.read(blob, 1..2);
    first.next().await.unwrap();
    world.purge(&blobs, base).await;
    world.convert_later().await;
    world.storage.fails_get.store(true, SeqCst);
    assert!(read(&service, blob, 0..file.len()).await == *file);
}

#[tokio::test]
async fn a_new_version_finds_the_base_after_the_latest_was_deleted() {
    let (world, files) = (World::new().await, [1, 2, 3].map(version));
    let (blobs, base) = world.store_versions(&files[..2]).await;
    world.purge(&blobs, 1 - base).await;
    let blob = world.store(&files[2], "2").await.unwrap();
    world.convert_later().await;
    assert!(world.is_restored(&blob, &files[2]).await);
}

#[tokio::test]
async fn a_deleted_version_is_not_made_whole_when_its_base_goes_first() {
    let (world, files) = (World::new().await, [1, 2].map(version));
    let (blobs, base) = world.store_versions(&files).await;
    world.purge(&blobs, base).await;
    world
        .unlink(&blobs[1 - base], &(1 - base).to_string())
        .await;
    world.take_counts();
    world.blobs.convert().await.unwrap();
    assert_eq!(world.take_counts()[1..], [0, 0]);
}

#[tokio::test]
async fn lost_contents_name_their_files_spare_new_ones_and_are_repaired_by_an_upload() {
    let (world, files) = (World::new().await, small_builds());
    let blobs = world.store_all(&files).await;
    world.convert_later().await;
    let is_plain = |chunk: &[u8]| chunk.len() > 2000 && chunk.is_ascii();
    assert!(world.storage.inner.lose_chunks(is_plain) > 0);

    let select =
        "SELECT sha256, owner FROM blobs WHERE sha256 = (SELECT min(contents) FROM blob_recipes)";
    let (part, owner): (String, String) = world.db.fetch_one(sql!(select)).await.unwrap();
    let uses = (world.blobs).uses((DOMAIN, part.parse().unwrap()), owner.parse().unwrap());
    let uses = uses.await.unwrap();
    let is_file = |digest| blobs.iter().any(|it| it.digest == digest);
    assert!(!uses.is_empty() && uses.iter().all(|it| is_file(it.digest)));

    let (reader, _) = world.instance(Config::default());
    let read = reader.read_to_bytes(&blobs[0], u64::MAX).await;
    assert_eq!(read, Err(BlobError::Lost));
    let lost = async || world.blobs.lost_among(&[blobs[0].digest]).await.unwrap();
    assert_eq!(lost().await, [(DOMAIN, blobs[0].digest)]);
    assert!(world.stage(&files[0]).await.unwrap().is_repair);
    assert!(!world.is_restored(&blobs[0], &files[0]).await);
    assert_eq!(lost().await, []);

    let third = build(3, 1, 400_000);
    let blob = world.store(&third, "2").await.unwrap();
    world.convert_later().await;
    world.is_restored(&blob, &third).await;
    world.is_restored(&blobs[0], &files[0]).await;
}
