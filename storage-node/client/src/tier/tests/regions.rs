//! Chunks that cross between regions, while one region is cut off or its link is slow.

use std::time::Duration;

use bytes::Bytes;
use chunking::{Chunk, ChunkId};
use storage_node_api::Content;
use storage_node_api::limits::PUT_BATCH_BYTES;
use storage_node_api::map::{Copies, FailureDomain, RegionShare};

use super::fake::{Call, Do, Fake};
use super::world::{DOMAIN, HEDGE, PATIENCE, World, chunk, reference};

const REGIONS: [&str; 3] = ["eu", "us", "ap"];
const NODES_PER_REGION: usize = 3;

/// Returns a client in `own`, and three regions of three nodes with `copies` in each.
fn three_regions(own: &str, copies: u8, survive: FailureDomain) -> World {
    let world = World::in_region((REGIONS.len() * NODES_PER_REGION) as u64, own);
    world.remap(|map| {
        for (index, node) in map.nodes.iter_mut().enumerate() {
            node.region = REGIONS[index / NODES_PER_REGION].to_owned();
            node.zone = format!("zone-{index}");
        }
        let shares = REGIONS.map(|region| RegionShare {
            region: region.to_owned(),
            copies,
        });
        map.policies.default.copies = Copies::Regions(shares.to_vec());
        map.policies.default.survive = survive;
    });
    world
}

fn nodes_in<'a>(world: &'a World, region: &str) -> impl Iterator<Item = &'a Fake> {
    let number = REGIONS.iter().position(|it| *it == region).unwrap();
    let nodes = world.nodes.iter().skip(number * NODES_PER_REGION);
    nodes.take(NODES_PER_REGION).map(|node| &**node)
}

fn filled(byte: u8, length: usize) -> Chunk {
    let bytes = Bytes::from(vec![byte; length]);
    let id = ChunkId::of(&bytes);
    Chunk { id, bytes }
}

fn full_batch(number: u8) -> Vec<Chunk> {
    vec![filled(number, PUT_BATCH_BYTES)]
}

#[tokio::test]
async fn a_put_leaves_a_region_that_is_cut_off_after_one_probe() {
    let mut longest = Duration::ZERO;
    // The link fails either before the first question or during the transfer.
    let questions = [vec![], vec![Do::Well]];
    for (lost, questions) in ["us", "ap"]
        .into_iter()
        .flat_map(|lost| questions.iter().map(move |it| (lost, it)))
    {
        for (copies, survive) in [
            (1, FailureDomain::Region),
            (3, FailureDomain::Region),
            (1, FailureDomain::Zone),
            (1, FailureDomain::Node),
        ] {
            let world = three_regions("eu", copies, survive);
            // Otherwise a spare node at home would do for all but the policy for regions.
            world.remap(|map| drop(map.nodes.drain(1..NODES_PER_REGION)));
            let session = world.session().await;
            for node in nodes_in(&world, lost) {
                node.script(Call::Presence, questions.clone(), Do::Hang);
                node.always(&[Call::Store], Do::Hang);
            }
            for number in 0..4 {
                let put = world.client.put(&session, full_batch(number));
                let (held, took) = world.run(put).await;
                assert!(held.is_ok(), "{lost}, {copies}, {survive:?}: {held:?}");
                longest = longest.max(took);
            }
        }
    }
    assert_eq!(longest, HEDGE + PATIENCE / 3);
}

#[tokio::test]
async fn a_slow_region_that_responds_gets_the_only_transfer() {
    let world = three_regions("eu", 2, FailureDomain::Region);
    let session = world.session().await;
    let transfer = PATIENCE * 2;
    let remote = || nodes_in(&world, "us").chain(nodes_in(&world, "ap"));
    for node in remote() {
        node.always(&[Call::Store], Do::After(transfer));
    }
    let (held, took) = world.run(world.client.put(&session, full_batch(0))).await;
    assert!(held.is_ok());
    assert_eq!(took, transfer);
    let transfers: usize = remote().map(|node| node.take_calls(Call::Store)).sum();
    assert_eq!(transfers, 1);
}

#[tokio::test]
async fn a_get_waits_only_once_for_a_region_that_is_cut_off() {
    // Each is a request of its own, and they are more than can run at a time.
    let chunks = Vec::from_iter((0..40).map(|number| filled(number, 512 << 10)));
    let mut longest = Duration::ZERO;
    for lost in REGIONS {
        for wanted in chunks.chunks(1).take(6).chain([&chunks[..]]) {
            let world = three_regions("a region without nodes", 3, FailureDomain::Region);
            for node in &world.nodes {
                let mut kept = node.chunks.lock().unwrap();
                kept.extend(wanted.iter().map(|it| (it.id, it.bytes.clone())));
            }
            for node in nodes_in(&world, lost) {
                node.always(&[Call::Fetch], Do::Hang);
            }
            let references = Vec::from_iter(wanted.iter().map(reference));
            let (got, took) = world.run(world.client.get(DOMAIN, &references)).await;
            assert!(got.unwrap().iter().eq(wanted.iter().map(|it| &it.bytes)));
            longest = longest.max(took);
        }
    }
    assert_eq!(longest, PATIENCE);
}

#[tokio::test]
async fn a_get_asks_the_holders_beside_a_failed_node_before_nodes_without_a_copy() {
    for holder in 4..=6 {
        let world = three_regions("eu", 3, FailureDomain::Region);
        let (region, copies) = ("us".to_owned(), 3);
        let only_us = Copies::Regions(vec![RegionShare { region, copies }]);
        world.remap(|map| map.policies.default.copies = only_us.clone());
        let one = chunk("one");
        world.node(holder).keep(&one.bytes);
        for node in nodes_in(&world, "us").filter(|node| !node.has(one.id)) {
            node.cut_off();
        }
        let wanted = [reference(&one)];
        let (got, _) = world.run(world.client.get(DOMAIN, &wanted)).await;
        assert_eq!(got, Ok(vec![one.bytes]));
        for node in nodes_in(&world, "eu").chain(nodes_in(&world, "ap")) {
            assert_eq!(node.take_calls(Call::Fetch), 0);
        }
    }
}
