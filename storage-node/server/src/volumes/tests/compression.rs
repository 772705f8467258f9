use std::sync::Arc;

use chunking::{Chunk, ChunkId, ChunkRef};
use runtime::Survives;
use storage_node_api::Generation;
use storage_node_api::scrub::Faults;

use super::scrub::pass;
use super::world::{DOMAIN, NOW, World, all, chunk, config, reference, run, served};
use crate::pace::Pace;
use crate::volumes::record::{BLOCK, HEADER_BYTES};
use crate::volumes::{ChunkStore, Config, ConfigError};

const FIRST_VOLUME: &str = "vol-0000000000000001";

/// Returns a chunk of which this many bytes are random, and the rest zeros.
fn partly_random(number: u64, random: usize, length: usize) -> Chunk {
    let mut bytes = chunk(number, random).bytes.to_vec();
    bytes.resize(length, 0);
    Chunk {
        id: ChunkId::of(&bytes),
        bytes: bytes.into(),
    }
}

/// Stores a chunk and returns the bytes that it takes.
async fn put(store: &ChunkStore, chunk: &Chunk) -> u64 {
    let before = store.stats().unwrap().bytes;
    store.put(NOW, DOMAIN, vec![chunk.clone()]).await.unwrap();
    store.stats().unwrap().bytes - before
}

#[test]
fn chunks_are_compressed_if_that_saves_an_eighth() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let random = [8000, 8000, 54_000, 58_000, 64_000];
        let chunks = Vec::from_iter(
            (0..)
                .zip(random)
                .map(|(n, it)| partly_random(n, it, 64_000)),
        );
        assert!(put(&store, &chunks[0]).await < 8200);
        assert!(put(&store, &chunks[1]).await < 8200);
        assert!(put(&store, &chunks[2]).await < 54_500);
        assert_eq!(put(&store, &chunks[3]).await, 64_000);
        assert_eq!(put(&store, &chunks[4]).await, 64_000);
        assert_eq!(put(&store, &chunks[1]).await, 0, "it is deduplicated");
        let stats = store.stats().unwrap();
        assert_eq!(store.metrics().saved_bytes.get(), 5 * 64_000 - stats.bytes);

        // The index follows from the volumes.
        let crashed = world.crash(Survives::Nothing);
        for world in [crashed.clone(), crashed.without_index()] {
            let store = world.open().await;
            assert_eq!(served(&store, &chunks).await, [true; 5]);
            assert!(all(&store).iter().all(|it| it.chunk.length == 64_000));
            assert_eq!(store.stats().unwrap().bytes, stats.bytes);
            assert_eq!(pass(&store).await, (Faults::default(), 0));
        }
    });
}

#[test]
fn level_0_turns_compression_off_and_20_is_refused() {
    run(async {
        let level = |compression_level| Config {
            compression_level,
            ..config()
        };
        let refused = level(20).validate().map(drop);
        assert_eq!(refused, Err(ConfigError::CompressionLevel(20)));
        let world = World::new();
        let opened = world.open_on(Arc::new(world.files.clone()), level(0));
        let store = opened.await.unwrap();
        assert_eq!(put(&store, &partly_random(0, 10, 9000)).await, 9000);
    });
}

#[test]
fn a_damaged_compressed_chunk_is_reported_with_its_own_length_and_can_be_replaced() {
    run(async {
        for by_scrub in [false, true] {
            let (world, chunks) = (World::new(), [partly_random(0, 5000, 64_000)]);
            let store = world.open().await;
            put(&store, &chunks[0]).await;
            world.flip(FIRST_VOLUME, BLOCK + HEADER_BYTES as u64 + 100);
            if by_scrub {
                assert_ne!(pass(&store).await.0, Faults::default());
            }
            assert_eq!(served(&store, &chunks).await, [false]);
            let lost = store.quarantined().await.unwrap();
            assert_eq!(Vec::from_iter(lost.iter().map(|it| it.length)), [64_000]);
            put(&store, &chunks[0]).await;
            assert_eq!(served(&store, &chunks).await, [true]);
        }
    });
}

#[test]
fn a_chunk_is_not_served_under_its_compressed_length() {
    run(async {
        let (store, chunk) = (World::new().open().await, partly_random(0, 10, 9000));
        let wrong = ChunkRef {
            length: put(&store, &chunk).await.try_into().unwrap(),
            ..reference(&chunk)
        };
        assert_eq!(store.get(DOMAIN, &[wrong]).await.unwrap(), [None]);
    });
}

#[test]
fn compaction_compresses_older_chunks_and_keeps_newer_ones_compressed() {
    run(async {
        let world = World::new();
        let off = Config {
            compression_level: 0,
            ..config()
        };
        let opened = world.open_on(Arc::new(world.files.clone()), off);
        let store = opened.await.unwrap();
        let live = [0, 1].map(|number| partly_random(number, 1000, 500_000));
        put(&store, &live[0]).await;
        let world = world.crash(Survives::Nothing);
        let store = world.open().await;
        put(&store, &live[1]).await;
        let dead = Vec::from_iter((2..9).map(|number| chunk(number, 900_000)));
        store.put(NOW, DOMAIN, dead.clone()).await.unwrap();
        let ids = dead.iter().map(|chunk| chunk.id).collect();
        let dropped = store.drop_untouched(Generation(2), DOMAIN, ids).await;
        assert_eq!(dropped.unwrap().chunks, 7);
        assert_eq!(store.compact(50, Pace::Fast).await.unwrap().volumes, 1);
        assert!(store.stats().unwrap().bytes < 2400);
        let store = world.crash(Survives::Nothing).open().await;
        assert_eq!(served(&store, &live).await, [true; 2]);
    });
}

#[test]
fn compaction_keeps_chunks_compressed_after_compression_is_turned_off() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let live = [partly_random(0, 1000, 500_000)];
        put(&store, &live[0]).await;
        let dead = Vec::from_iter((1..10).map(|number| chunk(number, 900_000)));
        store.put(NOW, DOMAIN, dead.clone()).await.unwrap();

        let world = world.crash(Survives::Nothing);
        let off = Config {
            compression_level: 0,
            ..config()
        };
        let opened = world.open_on(Arc::new(world.files.clone()), off);
        let store = opened.await.unwrap();
        let ids = dead.iter().map(|chunk| chunk.id).collect();
        let dropped = store.drop_untouched(Generation(9), DOMAIN, ids).await;
        assert_eq!(dropped.unwrap().chunks, 9);
        assert!(store.compact(50, Pace::Fast).await.unwrap().moved_bytes > 0);
        assert!(store.stats().unwrap().bytes < 1200);
        assert_eq!(served(&store, &live).await, [true]);
    });
}
