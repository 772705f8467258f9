//! Garbage collection frees unreferenced chunks and never a referenced one, whatever happens during a cycle.

mod client;
mod cycles;
mod erase;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use runtime::{Files, Survives};
use storage_node_api::NodeId;
use storage_node_api::collect::{CollectOrder, Phase};
use storage_node_api::node::{Node, NodeError};
use storage_node_api::order::{Refusal, Reply};
use storage_node_api::placement::place;

use self::client::{Client, DOMAIN, content, owner};
use self::cycles::PATIENCE;
use crate::world::World;

#[tokio::test(flavor = "multi_thread")]
async fn cycles_begin_without_an_order() {
    let world = World::configured(1, |config| config.collect_interval_seconds = 3).await;
    let client = Client::new(&world);
    let live = content(1, 1 << 20);
    let kept = client.put(&live, owner(1)).await;
    let gone = client.put(&content(2, 1 << 20), owner(1)).await;
    client.remove(gone, owner(1)).await;
    world
        .wait_for_chunks(NodeId(1), client.count(kept).await)
        .await;
    assert_eq!(client.read(kept).await.as_deref(), Some(&live[..]));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_cycle_begins_while_a_sweep_outlasts_the_interval() {
    let world = World::configured(1, |config| config.collect_interval_seconds = 2).await;
    let (client, clock) = (Client::new(&world), &world.runtime.clock);
    let gone = client.put(&content(1, 1 << 20), owner(1)).await;
    // The sweep that drops these chunks has to wait behind an upload whose sync hangs.
    let stall = world.stall_volume_syncs();
    let uploader = client.clone();
    let upload = tokio::spawn(async move { uploader.put(&content(2, 64 << 10), owner(1)).await });
    client.remove(gone, owner(1)).await;
    let began = clock.monotonic();
    loop {
        let before = world.collector(NodeId(1)).await;
        clock.sleep(Duration::from_secs(5)).await;
        let after = world.collector(NodeId(1)).await;
        if before.phase == Phase::Sweeps && after.generation == before.generation {
            break;
        }
        assert!(clock.monotonic() - began < PATIENCE, "{after:?}");
    }
    drop(stall);
    let kept = upload.await.unwrap();
    let count = client.count(kept).await;
    world.wait_for_chunks(NodeId(1), count).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cycle_that_is_not_hurried_keeps_to_its_rate() {
    let world = World::configured(1, |config| config.collect_bytes_per_second = 1 << 20).await;
    let (client, clock) = (Client::new(&world), &world.runtime.clock);
    // Half of the first volume lives, and is written again.
    client.put(&content(1, 4 << 20), owner(1)).await;
    let gone = client.put(&content(2, 8 << 20), owner(1)).await;
    client.remove(gone, owner(1)).await;
    let began = clock.monotonic();
    let generation = world.advance().await;
    while world.collector(NodeId(1)).await.swept < Some(generation) {
        assert!(clock.monotonic() - began < PATIENCE);
        clock.sleep(Duration::from_millis(20)).await;
    }
    assert!(clock.monotonic() - began >= Duration::from_secs(4));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_lost_its_last_owner_goes_and_its_bytes_are_given_back() {
    let world = World::of(3).await;
    let client = Client::new(&world);
    let (live, dead) = (content(1, 3 << 20), content(2, 40 << 20));
    let kept = client.put(&live, owner(1)).await;
    let of_live = client.count(kept).await;
    let gone = client.put(&dead, owner(1)).await;
    // Also on the node that the put did not wait for.
    for id in world.nodes() {
        let all = of_live + client.count(gone).await;
        world.wait_for_chunks(id, all).await;
    }
    let volumes = |id| world.disks[&id].volumes.list("").unwrap().len();
    let before: Vec<usize> = world.nodes().into_iter().map(volumes).collect();
    world.collect().await;
    assert_eq!(client.read(gone).await.as_deref(), Some(&dead[..]));
    client.remove(gone, owner(1)).await;
    assert_eq!(client.read(gone).await, None);
    world.collect_down_to(of_live).await;
    for (id, before) in world.nodes().into_iter().zip(before) {
        let report = world.collector(id).await;
        assert_eq!(report.dead, report.dropped);
        assert!(report.given_back > 24 << 20, "node {id}: {report:?}");
        assert!(volumes(id) < before, "node {id}: {before} volumes before");
    }
    assert_eq!(client.read(kept).await.as_deref(), Some(&live[..]));
    // What is gone can come back.
    assert_eq!(client.put(&dead, owner(2)).await, gone);
    assert_eq!(client.read(gone).await.as_deref(), Some(&dead[..]));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_shared_with_a_live_blob_or_has_another_owner_stays() {
    let world = World::of(3).await;
    let client = Client::new(&world);
    let common = content(1, 4 << 20);
    let mut longer = common.to_vec();
    longer.extend(content(2, 2 << 20));
    let longer = Bytes::from(longer);
    let first = client.put(&common, owner(1)).await;
    assert_eq!(client.put(&common, owner(2)).await, first);
    let second = client.put(&longer, owner(1)).await;
    client.remove(first, owner(1)).await;
    world.collect().await;
    assert_eq!(client.read(first).await.as_deref(), Some(&common[..]));
    client.remove(first, owner(2)).await;
    for _ in 0..2 {
        world.collect().await;
        assert_eq!(client.read(first).await, None);
        assert_eq!(client.read(second).await.as_deref(), Some(&longer[..]));
    }
    client.remove(second, owner(1)).await;
    world.collect().await;
    for id in world.nodes() {
        assert_eq!(world.chunks_of(id).await, 0, "node {id}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_from_before_the_barrier_is_refused_and_renewed() {
    let world = World::of(3).await;
    let client = Client::new(&world);
    let bytes = content(1, 2 << 20);
    let session = client.session().await;
    let blob = client.upload(session, &bytes).await.unwrap();
    world.wait_for_every_copy().await;
    world.collect().await;
    // Its chunks were touched before the barrier, and nothing names them.
    for id in world.nodes() {
        assert_eq!(world.chunks_of(id).await, 0, "node {id}");
    }
    let refused = client.name(blob, owner(1)).await;
    assert_eq!(refused, Reply::Refused(Refusal::SessionExpired));
    let (node, chunks) = (world.running_node(NodeId(2)), [ChunkId::of(b"any")]);
    let asked = node.presence(&session, &chunks).await;
    assert_eq!(asked, Err(NodeError::SessionExpired));
    let id = client.put(&bytes, owner(1)).await;
    world.collect().await;
    assert_eq!(client.read(id).await.as_deref(), Some(&bytes[..]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_keeps_an_upload_in_progress_but_no_older_garbage() {
    let world = World::configured(3, |config| config.collect_wait_seconds = 15).await;
    let client = Client::new(&world);
    let older = client.put(&content(1, 1 << 20), owner(1)).await;
    let of_older = client.count(older).await;
    world.wait_for_every_copy().await;
    let generation = world.advance().await;
    world.wait_until_swept(generation).await;

    let (lease, of_upload) = client.upload_leased(&content(2, 2 << 20)).await;
    client.remove(older, owner(1)).await;
    world.collect().await;
    world.collect().await;
    let mut copies = 0;
    for id in world.nodes() {
        let chunks = world.chunks_of(id).await;
        assert!(chunks <= of_upload, "node {id} keeps {of_older} older ones");
        copies += chunks;
    }
    assert!(copies >= 2 * of_upload, "{copies} copies of {of_upload}");

    drop(lease);
    world.collect_down_to(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_node_drops_leased_chunks() {
    let world = World::configured(1, |config| {
        config.collect_wait_seconds = 15;
        config.reserve_bytes = 1 << 30;
    })
    .await;
    let (_lease, chunks) = Client::new(&world)
        .upload_leased(&content(1, 1 << 20))
        .await;
    world.collect().await;
    assert_eq!(world.chunks_of(NodeId(1)).await, chunks);

    world.disks[&NodeId(1)].files.set_capacity(1 << 29);
    let began = world.runtime.clock.monotonic();
    // The node measures its disk only now and then.
    while world.chunks_of(NodeId(1)).await > 0 {
        assert!(world.runtime.clock.monotonic() - began < PATIENCE);
        world.collect().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_counts_what_the_next_cycle_drops_and_changes_nothing() {
    let world = World::of(3).await;
    let client = Client::new(&world);
    let kept = client.put(&content(1, 2 << 20), owner(1)).await;
    let gone = client.put(&content(2, 6 << 20), owner(1)).await;
    let all = client.count(kept).await + client.count(gone).await;
    for id in world.nodes() {
        world.wait_for_chunks(id, all).await;
    }
    client.remove(gone, owner(1)).await;
    let images = |world: &World| -> Vec<Vec<u8>> {
        let of = |id: NodeId| {
            let files = &world.disks[&id].volumes;
            let names = files.list("").unwrap();
            names.into_iter().flat_map(|name| {
                let file = files.open(&name).unwrap();
                let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
                file.read_at(&mut bytes, 0).unwrap();
                bytes
            })
        };
        world
            .nodes()
            .into_iter()
            .map(|id| of(id).collect())
            .collect()
    };
    let before = images(&world);
    let mut droppable = Vec::new();
    for id in world.nodes() {
        let node = world.running_node(id);
        let known = node.collect(CollectOrder::Count).await.unwrap();
        assert_eq!(known.counts, 0, "however soon it ends");
        let began = world.runtime.clock.monotonic();
        while world.collector(id).await.counts == 0 {
            assert!(world.runtime.clock.monotonic() - began < PATIENCE);
            world.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
        droppable.push(world.collector(id).await.droppable);
    }
    assert!(images(&world) == before, "a volume has changed");
    world.collect().await;
    for (id, droppable) in world.nodes().into_iter().zip(droppable) {
        assert!(droppable.chunks > 10 && droppable.bytes == 6 << 20);
        assert_eq!(world.collector(id).await.dropped, droppable, "node {id}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_that_race_with_cycles_lose_nothing() {
    let world = World::of(3).await;
    let stop = Arc::new(AtomicBool::new(false));
    // All put and remove the same bytes: every put finds what another has just
    // let go, or what the sweep is about to drop.
    let shared = content(9, 1 << 20);
    let mut working = Vec::new();
    for number in 1..=3_u8 {
        let (client, stop, shared) = (Client::new(&world), Arc::clone(&stop), shared.clone());
        working.push(tokio::spawn(async move {
            let mut rounds = 0_u64;
            while !stop.load(Ordering::Relaxed) {
                rounds += 1;
                let mut own = shared.to_vec();
                own.extend(content(u64::from(number) * 1000 + rounds % 3, 300_000));
                let own = Bytes::from(own);
                let blob = client.put(&own, owner(number)).await;
                let read = client.read(blob).await;
                assert!(
                    read.as_deref() == Some(&own[..]),
                    "what was put is read back"
                );
                client.remove(blob, owner(number)).await;
            }
            rounds
        }));
    }
    let client = Client::new(&world);
    let kept = client.put(&shared, owner(7)).await;
    for round in 0..12 {
        world.collect().await;
        if round == 6 {
            client.remove(kept, owner(7)).await;
        }
        if round < 6 {
            assert_eq!(client.read(kept).await.as_deref(), Some(&shared[..]));
        }
    }
    stop.store(true, Ordering::Relaxed);
    for work in working {
        assert!(work.await.unwrap() > 0);
    }
    world.collect().await;
    world.collect().await;
    for id in world.nodes() {
        assert_eq!(world.chunks_of(id).await, 0, "node {id}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_falls_anywhere_in_a_cycle_loses_nothing_and_goes_on_with_the_next() {
    let mut world = World::of(3).await;
    let client = Client::new(&world);
    let live = content(1, 3 << 20);
    let kept = client.put(&live, owner(1)).await;
    let victim = NodeId(3);
    for moment in 0..6_u64 {
        let dead = content(100 + moment, 12 << 20);
        let gone = client.put(&dead, owner(2)).await;
        client.remove(gone, owner(2)).await;
        let generation = world.advance().await;
        for node in world.links.running() {
            node.collect(CollectOrder::Hurry).await.unwrap();
        }
        if moment == 5 {
            world.wait_until_swept(generation).await;
        }
        let pause = Duration::from_millis(moment * moment * 7);
        world.runtime.clock.sleep(pause).await;
        let survives = match moment % 3 {
            0 => Survives::Nothing,
            1 => Survives::Everything,
            _ => Survives::Random(moment),
        };
        world.crash(victim, survives).await;
        let read = client.read(kept).await;
        assert!(read.as_deref() == Some(&live[..]), "moment {moment}");
        world.launch(victim).await;
        world.wait_until_swept(generation).await;
        let read = client.read(kept).await;
        assert!(read.as_deref() == Some(&live[..]), "moment {moment}");
    }
    world.collect().await;
    world.collect().await;
    for id in world.nodes() {
        world.wait_for_chunks(id, client.count(kept).await).await;
    }
    assert_eq!(client.read(kept).await.as_deref(), Some(&live[..]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_is_down_for_whole_cycles_drops_what_went_meanwhile() {
    let mut world = World::of(3).await;
    let client = Client::new(&world);
    let (live, dead) = (content(1, 2 << 20), content(2, 5 << 20));
    let kept = client.put(&live, owner(1)).await;
    let of_live = client.count(kept).await;
    let gone = client.put(&dead, owner(1)).await;
    let all = of_live + client.count(gone).await;
    for id in world.nodes() {
        world.wait_for_chunks(id, all).await;
    }
    world.crash(NodeId(3), Survives::Everything).await;
    client.remove(gone, owner(1)).await;
    world.collect().await;
    world.collect_down_to(of_live).await;
    world.launch(NodeId(3)).await;
    // It knows that it has started in this generation, and sits it out.
    world.runtime.clock.sleep(Duration::from_millis(300)).await;
    assert_eq!(world.chunks_of(NodeId(3)).await, all);
    world.collect().await;
    assert_eq!(world.chunks_of(NodeId(3)).await, of_live);
    assert_eq!(client.read(kept).await.as_deref(), Some(&live[..]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_elsewhere_than_placed_goes_only_when_every_placed_node_confirms() {
    let mut world = World::of(4).await;
    let client = Client::new(&world);
    let bytes = content(1, 2 << 20);
    let id = client.put(&bytes, owner(1)).await;
    let session = client.session().await;
    let blob = client.upload(session, &bytes).await.unwrap();
    let storage_node_api::blob::Chunks::Inline(refs) = &blob.chunks else {
        panic!("a short manifest");
    };
    let map = world.running_node(NodeId(1)).current_map().unwrap();
    let first: ChunkRef = refs[0];
    let placed = place(&first.id, DOMAIN, &map);
    let all = world.nodes();
    let extra = *all.iter().find(|id| !placed.contains(id)).unwrap();
    let chunk = Chunk {
        id: first.id,
        bytes: bytes.slice(..first.length as usize),
    };
    let holds = async |world: &World, id| {
        let fetched = world.running_node(id).fetch(DOMAIN, &[first]).await;
        fetched.unwrap()[0].is_some()
    };
    let surplus = world.running_node(extra);
    surplus.store(&session, vec![chunk]).await.unwrap();
    for node in &placed {
        let began = world.runtime.clock.monotonic();
        while !holds(&world, *node).await {
            assert!(world.runtime.clock.monotonic() - began < PATIENCE);
            world.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }
    let down = *placed.iter().find(|id| **id != NodeId(1)).unwrap();
    world.crash(down, Survives::Everything).await;
    world.collect().await;
    assert!(holds(&world, extra).await, "{down} cannot confirm");
    assert_eq!(world.collector(extra).await.extra.chunks, 0);
    assert!(world.collector(extra).await.unconfirmed.chunks > 0);
    world.launch(down).await;
    world.collect().await;
    assert!(!holds(&world, extra).await, "{placed:?} have confirmed");
    for node in &placed {
        assert!(holds(&world, *node).await);
    }
    assert_eq!(client.read(id).await.as_deref(), Some(&bytes[..]));
}
