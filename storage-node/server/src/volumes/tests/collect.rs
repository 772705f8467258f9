use chunking::{Chunk, ChunkId};
use runtime::{Files, Survives};
use storage_node_api::Generation;

use super::scrub::pass;
use super::world::{DOMAIN, NOW, World, all, chunk, run, served};
use crate::pace::Pace;
use crate::volumes::{ChunkStore, Compacted, Dropped, StoreError};

/// The generation whose sweep drops what was touched at [`NOW`].
const NEXT: Generation = Generation(2);
const CHUNK_BYTES: usize = 900_000;

fn ids(chunks: &[Chunk]) -> Vec<ChunkId> {
    chunks.iter().map(|chunk| chunk.id).collect()
}

fn volumes(world: &World) -> usize {
    world.files.list("").unwrap().len()
}

/// A store with many volumes, and its chunks: every sixth is to stay, and was
/// touched in the next generation from the last volume.
async fn filled(world: &World, count: u64) -> (ChunkStore, Vec<Chunk>, Vec<Chunk>) {
    let store = world.open().await;
    let chunks: Vec<Chunk> = (0..count).map(|n| chunk(n, CHUNK_BYTES)).collect();
    for chunk in &chunks {
        store.put(NOW, DOMAIN, vec![chunk.clone()]).await.unwrap();
    }
    let (live, dead): (Vec<_>, Vec<_>) = (0..).zip(chunks).partition(|(n, _)| n % 6 == 0);
    let strip = |chunks: Vec<(u64, Chunk)>| chunks.into_iter().map(|(_, chunk)| chunk).collect();
    let (live, dead): (Vec<Chunk>, Vec<Chunk>) = (strip(live), strip(dead));
    let held = store.presence(NEXT, DOMAIN, &ids(&live)).await.unwrap();
    assert!(held.into_iter().all(|held| held));
    (store, live, dead)
}

/// What a start counts as touched, of which these are still needed.
async fn restart(store: &ChunkStore, live: &[Chunk]) {
    store.presence(NEXT, DOMAIN, &ids(live)).await.unwrap();
}

/// Drops everything that was not touched, and compacts until nothing is left to.
async fn collect(store: &ChunkStore) -> Result<(Dropped, Compacted), StoreError> {
    let every = all(store).into_iter().map(|stored| stored.chunk.id);
    let dropped = store.drop_untouched(NEXT, DOMAIN, every.collect()).await?;
    let mut sum = Compacted::default();
    for _ in 0..10 {
        let pass = store.compact(50, Pace::Fast).await?;
        if pass.volumes == 0 {
            return Ok((dropped, sum));
        }
        sum.volumes += pass.volumes;
        sum.freed_bytes += pass.freed_bytes;
        sum.moved_bytes += pass.moved_bytes;
    }
    panic!("compaction does not end");
}

#[test]
fn what_is_not_touched_goes_and_its_bytes_are_freed() {
    run(async {
        let world = World::new();
        let (store, live, dead) = filled(&world, 40).await;
        let before = volumes(&world);
        let (dropped, compacted) = collect(&store).await.unwrap();
        let bytes = (dead.len() * CHUNK_BYTES) as u64;
        let chunks = dead.len() as u64;
        assert_eq!(dropped, Dropped { chunks, bytes });
        assert!(compacted.freed_bytes > bytes * 9 / 10, "{compacted:?}");
        assert!(volumes(&world) <= 4 && before >= 8, "{before} volumes");
        let stats = store.stats().unwrap();
        assert_eq!(stats.chunks, live.len() as u64);
        drop(store);
        // The same by the index as it is and, a cycle later, by one made anew.
        let copy = || world.crash(Survives::Everything);
        for world in [copy(), copy().without_index()] {
            let store = world.open().await;
            assert_eq!(served(&store, &live).await, vec![true; live.len()]);
            restart(&store, &live).await;
            collect(&store).await.unwrap();
            assert_eq!(served(&store, &live).await, vec![true; live.len()]);
            assert_eq!(served(&store, &dead).await, vec![false; dead.len()]);
            // What was dropped can be put again, and stays.
            store.put(NEXT, DOMAIN, dead[..1].to_vec()).await.unwrap();
            collect(&store).await.unwrap();
            assert_eq!(served(&store, &dead[..2]).await, [true, false]);
        }
    });
}

#[test]
fn a_failure_anywhere_loses_nothing_that_is_live() {
    run(async {
        let mut finished = 0;
        for calls in 0..400 {
            let world = World::new();
            let (store, live, dead) = filled(&world, 13).await;
            if calls % 2 == 0 {
                world.files.faults().fail_after(calls / 2);
            } else {
                world.files.faults().fail_all_after(calls / 2);
            }
            let collected = collect(&store).await;
            drop(store);
            world.files.faults().heal();
            // Two calls in a row fail in the two ways at the same point.
            let ways = [
                Survives::Nothing,
                Survives::Everything,
                Survives::Random(calls),
            ];
            for survives in ways
                .into_iter()
                .skip(usize::try_from(calls / 2 % 3).unwrap())
                .take(1)
            {
                let crashed = world.crash(survives);
                for world in [crashed.clone(), crashed.without_index()] {
                    let store = world.open().await;
                    let all_served = vec![true; live.len()];
                    assert_eq!(served(&store, &live).await, all_served, "call {calls}");
                    // What was begun is finished by the next cycle.
                    restart(&store, &live).await;
                    collect(&store).await.unwrap();
                    assert_eq!(served(&store, &live).await, all_served, "call {calls}");
                    assert_eq!(served(&store, &dead).await, vec![false; dead.len()]);
                    assert!(volumes(&world) <= 2, "call {calls}");
                }
            }
            finished += u32::from(collected.is_ok());
            if finished > 2 {
                break;
            }
        }
        assert!(finished > 2, "collection takes more calls than were tried");
    });
}

/// Volumes go one after the other, or a disk that is nearly full would be filled by what is to empty it.
#[test]
fn a_nearly_full_disk_is_emptied() {
    run(async {
        let world = World::new();
        let (store, live, _) = filled(&world, 40).await;
        let names = world.files.list("").unwrap().into_iter();
        let lengths = names.map(|name| world.files.open(&name).unwrap().len().unwrap());
        world.files.set_capacity(lengths.sum::<u64>() + (2 << 20));
        let (_, compacted) = collect(&store).await.unwrap();
        assert!(compacted.volumes >= 7, "{compacted:?}");
        assert_eq!(served(&store, &live).await, vec![true; live.len()]);
    });
}

#[test]
fn a_presence_answer_and_a_drop_have_an_order() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let (mut kept, mut gone) = (0, 0);
        for number in 0..40 {
            let chunk = chunk(number, 1000);
            let put = store.put(NOW, DOMAIN, vec![chunk.clone()]);
            put.await.unwrap();
            let ids = vec![chunk.id];
            let presence = store.presence(NEXT, DOMAIN, &ids);
            let drop = async {
                for _ in 0..number {
                    tokio::task::yield_now().await;
                }
                store.drop_untouched(NEXT, DOMAIN, ids.clone()).await
            };
            let (held, dropped) = if number % 2 == 0 {
                tokio::join!(presence, drop)
            } else {
                let (dropped, held) = tokio::join!(drop, presence);
                (held, dropped)
            };
            let (held, dropped) = (held.unwrap()[0], dropped.unwrap().chunks == 1);
            assert_ne!(held, dropped, "said to be held, and dropped");
            assert_eq!(served(&store, &[chunk]).await, [held]);
            kept += u32::from(held);
            gone += u32::from(dropped);
        }
        assert!(kept > 0, "no presence answer came first");
        assert!(gone > 0, "no drop came first");
    });
}

/// The record of a drop may be written long after it, but not behind what came back.
#[test]
fn what_is_put_again_after_its_drop_is_there_by_an_index_made_anew() {
    run(async {
        let world = World::new();
        let store = world.open().await;
        let chunks: Vec<Chunk> = (0..3).map(|number| chunk(number, 1000)).collect();
        store.put(NOW, DOMAIN, chunks.clone()).await.unwrap();
        let dropped = store.drop_untouched(NEXT, DOMAIN, ids(&chunks)).await;
        assert_eq!(dropped.unwrap().chunks, 3);
        assert_eq!(served(&store, &chunks).await, [false; 3]);
        store.put(NEXT, DOMAIN, chunks[..2].to_vec()).await.unwrap();
        drop(store);
        let store = world.crash(Survives::Nothing).without_index().open().await;
        assert_eq!(served(&store, &chunks).await, [true, true, false]);
    });
}

#[test]
fn reads_go_on_while_volumes_go() {
    run(async {
        let world = World::new();
        let (store, live, _) = filled(&world, 40).await;
        let reads = async {
            for _ in 0..200 {
                assert_eq!(served(&store, &live).await, vec![true; live.len()]);
                tokio::task::yield_now().await;
            }
        };
        let (collected, ()) = tokio::join!(collect(&store), reads);
        assert!(collected.unwrap().1.volumes > 4);
    });
}

#[test]
fn a_volume_with_damage_goes_when_its_chunks_are_elsewhere() {
    run(async {
        let world = World::new();
        let (store, live, _) = filled(&world, 13).await;
        let (volume, offset) = world.find(&live[0]);
        world.flip(&volume, offset - 20);
        pass(&store).await;
        collect(&store).await.unwrap();
        assert!(world.files.list("").unwrap().contains(&volume));
        assert_eq!(store.stats().unwrap().damage.len(), 1);
        store.put(NEXT, DOMAIN, live[..1].to_vec()).await.unwrap();
        collect(&store).await.unwrap();
        assert!(!world.files.list("").unwrap().contains(&volume));
        assert_eq!(store.stats().unwrap().damage, []);
        drop(store);
        let store = world.open().await;
        assert_eq!(store.stats().unwrap().damage, []);
        assert_eq!(served(&store, &live).await, vec![true; live.len()]);
    });
}

/// The index was made anew: what was in the damaged bytes is in no index, and may still be needed.
#[test]
fn a_volume_stays_if_nobody_knows_what_was_damaged_in_it() {
    run(async {
        let world = World::new();
        let (store, live, _) = filled(&world, 13).await;
        let (volume, offset) = world.find(&live[0]);
        drop(store);
        world.flip(&volume, offset - 20);
        let world = world.without_index();
        let store = world.open().await;
        restart(&store, &live).await;
        collect(&store).await.unwrap();
        assert!(world.files.list("").unwrap().contains(&volume));
        assert_eq!(store.stats().unwrap().damage.len(), 1);
    });
}

#[test]
fn a_volume_with_a_corrupt_chunk_waits_for_repair() {
    run(async {
        let world = World::new();
        let (store, live, _) = filled(&world, 13).await;
        let (volume, offset) = world.find(&live[0]);
        world.flip(&volume, offset);
        collect(&store).await.unwrap();
        assert!(world.files.list("").unwrap().contains(&volume));
        let mut expected = vec![true; live.len()];
        expected[0] = false;
        assert_eq!(served(&store, &live).await, expected);
        store.put(NEXT, DOMAIN, live[..1].to_vec()).await.unwrap();
        collect(&store).await.unwrap();
        assert!(!world.files.list("").unwrap().contains(&volume));
        assert_eq!(served(&store, &live).await, vec![true; live.len()]);
    });
}

#[test]
fn a_sparse_open_volume_is_freed_and_a_failure_meanwhile_loses_nothing() {
    run(async {
        for calls in 0..100 {
            let world = World::new();
            let (store, live, dead) = filled(&world, 3).await;
            store.seal_if_sparse(50, 1).await.unwrap();
            assert_eq!(volumes(&world), 1, "a live volume stays open");
            assert_eq!(collect(&store).await.unwrap().1.volumes, 0);
            store.seal_if_sparse(50, 1 << 21).await.unwrap();
            assert_eq!(volumes(&world), 1, "too little is dead");

            world.files.faults().fail_all_after(calls);
            let sealed = store.seal_if_sparse(50, 1 << 20).await;
            let collected = collect(&store).await;
            drop(store);
            world.files.faults().heal();
            let crashed = world.crash(Survives::Random(calls));
            for world in [crashed.clone(), crashed.without_index()] {
                let store = world.open().await;
                assert_eq!(served(&store, &live).await, [true], "call {calls}");
                store.put(NEXT, DOMAIN, dead.clone()).await.unwrap();
                assert_eq!(served(&store, &dead).await, [true, true], "call {calls}");
            }
            if let (Ok(()), Ok((_, compacted))) = (sealed, collected) {
                assert!(compacted.freed_bytes > 3 * CHUNK_BYTES as u64);
                assert_eq!(compacted.moved_bytes, CHUNK_BYTES as u64);
                return;
            }
        }
        panic!("sealing and compacting never succeeded");
    });
}
