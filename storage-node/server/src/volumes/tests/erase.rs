//! An erasure removes every dead record, and rewrites no other volume.

use chunking::Chunk;
use runtime::{Files, Survives};
use storage_node_api::Generation;

use super::world::{DOMAIN, NOW, World, chunk, config, run, served};
use crate::pace::Pace;
use crate::volumes::{ChunkStore, Config};

fn holds(world: &World, chunk: &Chunk) -> bool {
    let middle = &chunk.bytes[100..148];
    world.files.list("").unwrap().iter().any(|name| {
        let file = world.files.open(name).unwrap();
        let bytes = file.read_bytes(0, usize::try_from(file.len().unwrap()).unwrap());
        bytes.unwrap().windows(middle.len()).any(|it| it == middle)
    })
}

async fn erase(store: &ChunkStore) -> bool {
    let mut remaining = store.begin_erasure().await.unwrap();
    store.erase(&mut remaining, Pace::Fast).await.unwrap()
}

async fn drop_chunk(store: &ChunkStore, chunk: &Chunk) {
    let dropped = store.drop_untouched(Generation(2), DOMAIN, vec![chunk.id]);
    assert_eq!(dropped.await.unwrap().chunks, 1);
}

#[test]
fn the_smallest_dead_record_goes_and_a_clean_volume_stays() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let chunks = [chunk(1, 200), chunk(2, 200), chunk(3, 90_000)];
        store.put(NOW, DOMAIN, chunks.to_vec()).await.unwrap();
        let first = world.find(&chunks[2]);
        assert!(erase(&store).await);
        assert_eq!(world.find(&chunks[2]), first);
        // Once in a counted volume, and once in the open one.
        for dead in &chunks[..2] {
            drop_chunk(&store, dead).await;
            assert!(holds(&world, dead));
            assert!(erase(&store).await);
            assert!(!holds(&world, dead));
        }
        let after = world.crash(Survives::Nothing).without_index();
        assert_eq!(
            served(&after.open().await, &chunks).await,
            [false, false, true]
        );
    });
}

#[test]
fn a_volume_is_counted_in_several_steps() {
    run(async {
        let world = World::new();
        let config = Config {
            volume_bytes: 64 << 20,
            compression_level: 0,
            ..config()
        };
        let files = std::sync::Arc::new(world.files.clone());
        let store = world.open_on(files, config).await.unwrap();
        for number in 0..20 {
            let bytes = bytes::Bytes::from(vec![number; 1 << 20]);
            let id = chunking::ChunkId::of(&bytes);
            store
                .put(NOW, DOMAIN, vec![Chunk { id, bytes }])
                .await
                .unwrap();
        }
        let volume = world.files.list("").unwrap().remove(0);
        assert!(erase(&store).await);
        assert!(
            world.files.open(&volume).is_ok(),
            "a clean volume was rewritten"
        );
    });
}

#[test]
fn a_corrupt_chunk_delays_an_erasure_until_it_is_replaced_and_its_old_copy_goes_too() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let chunks = [chunk(1, 200), chunk(2, 200)];
        store.put(NOW, DOMAIN, chunks.to_vec()).await.unwrap();
        let (volume, offset) = world.find(&chunks[1]);
        world.flip(&volume, offset);
        drop_chunk(&store, &chunks[0]).await;
        assert!(!erase(&store).await);
        store
            .put(NOW, DOMAIN, vec![chunks[1].clone()])
            .await
            .unwrap();
        drop_chunk(&store, &chunks[1]).await;
        assert!(erase(&store).await);
        assert!(!holds(&world, &chunks[0]) && !holds(&world, &chunks[1]));
    });
}

#[test]
fn an_erasure_waits_for_room() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let chunks = [chunk(1, 200), chunk(2, 900_000)];
        store.put(NOW, DOMAIN, chunks.to_vec()).await.unwrap();
        drop_chunk(&store, &chunks[0]).await;
        world.files.set_capacity(1 << 20);
        assert!(!erase(&store).await);
        world.files.set_capacity(4 << 20);
        assert!(erase(&store).await);
        assert!(!holds(&world, &chunks[0]));
    });
}
