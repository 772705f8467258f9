//! Conversion beside content that a frontend cannot or must not read.

use std::sync::Arc;

use platform_blobs::{Config, Expected, WriteOptions};
use storage_node_api::map::{Assigned, Copies, Enforcement, NamedPolicy, Policy, RegionShare};
use storage_node_api::residency::{Residency, divertible};
use storage_node_api::{DedupDomain, Order};

use crate::convert::{small_builds, version};
use crate::world::World;

const CONFINED: DedupDomain = DedupDomain(u64::MAX);

impl World {
    /// Confines [`CONFINED`] to the region `home`, and puts this frontend into a region.
    async fn move_to(&self, region: &str) {
        let mut map = self.storage.map().await.unwrap();
        let copies = Copies::Regions(vec![RegionShare {
            region: "home".into(),
            copies: 1,
        }]);
        map.policies.named.push(NamedPolicy {
            name: "confined".into(),
            policy: Policy {
                copies,
                ..Policy::default()
            },
        });
        map.policies.domains.push(Assigned {
            domain: CONFINED,
            policy: "confined".into(),
        });
        map.members.residency.set_enforcement(Enforcement::Strict);
        *self.storage.residency.lock().unwrap() = Residency {
            map: Some(Arc::new(map)),
            regions: [region.to_owned()].into(),
        };
    }
}

#[tokio::test]
async fn confined_archives_are_converted_and_checked_only_in_their_region() {
    let (world, files) = (World::new().await, small_builds());
    let (options, expected) = (WriteOptions::new(CONFINED), Expected::default());
    let mut blobs = Vec::new();
    for (file, name) in files.iter().zip(["0", "1"]) {
        let staged = Box::pin(world.blobs.put_bytes(&options, &expected, file.clone())).await;
        blobs.push(world.attach(&staged.unwrap(), name).await.unwrap());
    }
    world.clock.advance(Config::default().keep_original);
    world.blobs.collect().await.unwrap();
    world.move_to("away").await;
    world.take_counts();
    let refusal = divertible(true, Box::pin(world.blobs.convert())).await;
    assert_eq!(refusal.unwrap_err().domain, CONFINED);
    assert_eq!(world.take_counts()[1..], [0, 0]);

    world.move_to("home").await;
    world.convert_later().await;
    assert!(world.is_restored(&blobs[0], &files[0]).await);
    for (region, reads) in [("away", false), ("home", true)] {
        world.move_to(region).await;
        world.take_counts();
        world.blobs.check_recipes().await.unwrap();
        assert_eq!(world.take_counts()[2] > 0, reads, "{region}");
    }
}

#[tokio::test]
async fn a_version_whose_base_is_unreadable_is_not_tried_again_for_ever() {
    let (world, files) = (World::new().await, [1, 2, 3].map(version));
    world.store_versions(&files[..2]).await;
    let is_plain = |chunk: &[u8]| chunk.len() > 2000 && chunk.is_ascii();
    assert!(world.storage.inner.lose_chunks(is_plain) > 0);
    let blob = world.store(&files[2], "2").await.unwrap();
    world.convert_later().await;
    assert_eq!(world.blobs.savings(None).await.unwrap().waiting, 0);
    assert!(world.fetch(&blob).await.unwrap() == files[2]);
}
