//! The memory and disk caches.

use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use futures_util::future::join_all;
use platform_blobs::{Blob, Blobs, Config};
use tempfile::TempDir;

use crate::world::{MIB, World, content};

fn config(directory: &Path) -> Config {
    Config {
        cache_directory: Some(directory.to_owned()),
        ..Config::default()
    }
}

/// Stores a blob of `len` bytes and makes an empty cache directory.
async fn setup(len: usize) -> (World, Blob, Bytes, TempDir) {
    let (world, content) = (World::new().await, content(1, len));
    let blob = world.store(&content, "a").await.unwrap();
    world.take_counts();
    (world, blob, content, TempDir::new().unwrap())
}

async fn assert_reads(blobs: &Blobs, blob: &Blob, content: &Bytes) {
    assert!(blobs.read_to_bytes(blob, u64::MAX).await.unwrap() == content);
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap();
    let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

#[tokio::test]
async fn concurrent_readers_share_one_fetch_and_later_ones_need_none() {
    for (len, segments) in [(1000, 1), (9 * MIB, 3)] {
        let (world, blob, content, directory) = setup(len).await;
        let (blobs, metrics) = world.instance(config(directory.path()));
        join_all((0..8).map(|_| assert_reads(&blobs, &blob, &content))).await;
        assert_eq!(metrics.cache_misses.get(), segments);
        assert_eq!(metrics.fetched_bytes.get(), len as u64);
        assert_eq!(world.take_counts()[0], 2, "one row and one manifest");

        let (restarted, metrics) = world.instance(config(directory.path()));
        assert_reads(&blobs, &blob, &content).await;
        assert_reads(&restarted, &blob, &content).await;
        assert_eq!(metrics.cache_hits.get(), segments);
        assert_eq!(world.take_counts(), [0, 0, 0]);
    }
}

#[tokio::test]
async fn a_small_blob_is_served_from_memory() {
    let (world, blob, content, _) = setup(1000).await;
    assert_reads(&world.blobs, &blob, &content).await;
    world.take_counts();
    assert_reads(&world.blobs, &blob, &content).await;
    assert_eq!(world.take_counts(), [0, 0, 0]);
}

#[tokio::test]
async fn a_range_fetches_only_its_segment() {
    let (world, blob, content, directory) = setup(9 * MIB).await;
    let (blobs, metrics) = world.instance(config(directory.path()));
    let start = 5 * MIB;
    let mut reader = blobs.read(&blob, start as u64..start as u64 + 10);
    assert_eq!(
        reader.next().await,
        Ok(Some(content.slice(start..start + 10)))
    );
    assert_eq!(reader.next().await, Ok(None));
    assert_eq!(metrics.fetched_bytes.get(), 4 * MIB as u64);
}

#[tokio::test]
async fn damaged_files_are_never_served_and_are_replaced() {
    let (world, blob, content, directory) = setup(13 * MIB).await;
    let (blobs, metrics) = world.instance(config(directory.path()));
    assert_reads(&blobs, &blob, &content).await;
    let [flipped, truncated, misplaced, _] = &files(directory.path())[..] else {
        panic!("expected four segments");
    };
    fs::copy(flipped, misplaced).unwrap();
    let mut bytes = fs::read(flipped).unwrap();
    bytes[3 * MIB] ^= 1;
    fs::write(flipped, &bytes).unwrap();
    fs::write(truncated, &content[4 * MIB..5 * MIB]).unwrap();
    assert_reads(&blobs, &blob, &content).await;
    assert_eq!(metrics.cache_corrupt.get(), 3);
    world.take_counts();
    assert_reads(&blobs, &blob, &content).await;
    assert_eq!(world.take_counts(), [0, 0, 0]);
}

#[tokio::test]
async fn the_directory_can_be_deleted_during_a_download() {
    let (world, blob, content, directory) = setup(9 * MIB).await;
    let (blobs, _) = world.instance(config(&directory.path().join("cache/blobs")));
    assert_reads(&blobs, &blob, &content).await;
    let mut reader = blobs.read(&blob, 0..blob.size);
    let mut read = reader.next().await.unwrap().unwrap().to_vec();
    fs::remove_dir_all(directory.path().join("cache")).unwrap();
    while let Some(bytes) = reader.next().await.unwrap() {
        read.extend_from_slice(&bytes);
    }
    assert!(read == content);
    assert_eq!(files(&directory.path().join("cache/blobs")).len(), 2);
}

#[tokio::test]
async fn an_unusable_directory_does_not_stop_downloads() {
    let (world, blob, content, directory) = setup(5 * MIB).await;
    let file = directory.path().join("file");
    fs::write(&file, "").unwrap();
    let (blobs, _) = world.instance(config(&file));
    assert_reads(&blobs, &blob, &content).await;
}

#[tokio::test]
async fn the_cache_stays_within_its_size_across_restarts() {
    let (world, blob, content, directory) = setup(13 * MIB).await;
    fs::write(directory.path().join("tmp.0"), vec![0; 9 * MIB]).unwrap();
    for cache_bytes in [9 * MIB as u64, 5 * MIB as u64, 0] {
        let (blobs, _) = world.instance(Config {
            cache_bytes,
            ..config(directory.path())
        });
        assert_reads(&blobs, &blob, &content).await;
        let files = files(directory.path());
        let sizes = files.iter().map(|path| path.metadata().unwrap().len());
        // Checksums are not counted.
        assert!(sizes.sum::<u64>() <= cache_bytes + 1000, "{files:?}");
    }
}

#[tokio::test]
async fn the_least_recently_used_segment_is_evicted() {
    let (world, first, first_content, directory) = setup(MIB).await;
    let (blobs, metrics) = world.instance(Config {
        cache_bytes: 2 * MIB as u64,
        ..config(directory.path())
    });
    for seed in 2..5 {
        assert_reads(&blobs, &first, &first_content).await;
        let content = content(seed, MIB);
        let other = world.store(&content, "a").await.unwrap();
        assert_reads(&blobs, &other, &content).await;
    }
    assert_eq!(metrics.cache_misses.get(), 4);
    assert_eq!(metrics.cache_bytes.get(), 2 * MIB as i64);
}

#[tokio::test]
async fn a_collected_blob_leaves_the_cache_directory() {
    let (world, blob, purged, directory) = setup(9 * MIB).await;
    let kept = content(2, 1000);
    let kept_blob = world.store(&kept, "b").await.unwrap();
    let (blobs, _) = world.instance(config(directory.path()));
    assert_reads(&blobs, &blob, &purged).await;
    assert_reads(&blobs, &kept_blob, &kept).await;
    blobs.evict_collected().await.unwrap();
    assert_eq!(files(directory.path()).len(), 4);

    world.unlink(&blob, "a").await;
    assert_eq!(world.collect_after_grace().await, 1);
    let (restarted, metrics) = world.instance(config(directory.path()));
    restarted.evict_collected().await.unwrap();
    assert_eq!(files(directory.path()).len(), 1);
    assert_reads(&restarted, &kept_blob, &kept).await;
    assert_eq!(metrics.cache_misses.get(), 0);
}
