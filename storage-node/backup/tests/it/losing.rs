use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use backup::{Holders, Keep, Lost, LostError, Pruning, Silent};
use chunking::{ChunkId, ChunkRef};
use storage_node_api::order::{Answer, Query};
use storage_node_api::{BlobOwner, DedupDomain, Slot};

use crate::world::{DOMAIN, Place, World};

/// Nodes that hold all but these chunks, or nothing.
#[derive(Debug)]
enum Nodes {
    Without(BTreeSet<ChunkId>),
    Nothing,
    Silent,
}

#[async_trait]
impl Holders for Nodes {
    async fn held(&self, _: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<bool>, String> {
        match self {
            Self::Without(lost) => Ok(chunks.iter().map(|c| !lost.contains(&c.id)).collect()),
            Self::Nothing => Ok(vec![false; chunks.len()]),
            Self::Silent => Err("node 2 does not answer".to_owned()),
        }
    }
}

async fn lost(world: &World, nodes: &Nodes) -> Result<Lost, LostError> {
    let (storage, runtime) = (Arc::clone(&world.storage), world.runtime.clone());
    backup::lost(storage, runtime, nodes, &Silent).await
}

#[tokio::test]
async fn a_chunk_that_is_nowhere_is_told_with_the_blob_and_each_of_its_owners() {
    let world = World::full().await;
    let whole = lost(&world, &Nodes::Without(BTreeSet::new()))
        .await
        .unwrap();
    assert_eq!((whole.lost.len(), whole.more), (0, 0));
    assert_eq!(whole.repositories, 7);
    assert!(whole.blobs > 10 && whole.blob_bytes > 3 << 20);

    let owned = world.named_blob(Slot(5), 70_000).await;
    let query = Query::Manifest {
        slot: owned.slot,
        domain: DOMAIN,
        blob: owned.blob,
    };
    let Answer::Manifest(Some(manifest)) = world.ask(owned.slot, query).await else {
        panic!("it has a manifest");
    };
    let gone = manifest.chunks[0];
    let found = lost(&world, &Nodes::Without([gone.id].into()))
        .await
        .unwrap();
    assert_eq!(found.lost.len(), 1, "{:?}", found.lost);
    let blob = &found.lost[0];
    assert_eq!((blob.slot, blob.blob), (owned.slot, owned.blob));
    assert_eq!(blob.owner, BlobOwner::Named(owned.owner));
    assert_eq!(blob.length, Some(manifest.length));
    assert_eq!(blob.chunks, [gone]);
    assert_eq!(blob.lost_bytes(), u64::from(gone.length));
}

#[tokio::test]
async fn a_fork_has_lost_what_its_origin_has_lost() {
    let world = World::full().await;
    let found = lost(&world, &Nodes::Nothing).await.unwrap();
    let repositories: BTreeSet<_> = found.lost.iter().map(|blob| blob.owner).collect();
    // Seven repositories, two named owners of which one has an empty blob.
    assert_eq!(repositories.len(), 8, "{repositories:?}");
    assert!(
        found.lost.len() as u64 > found.blobs - 1,
        "shared packs are told twice"
    );
    let silent = lost(&world, &Nodes::Silent).await.unwrap_err();
    assert!(silent.to_string().contains("node 2"), "{silent}");
}

#[tokio::test]
async fn a_backup_saves_all_but_what_is_lost_and_another_destination_repairs_it() {
    let (world, complete, place) = (World::full().await, Place::new(), Place::new());
    let before = world.take(&place).await.id;
    world.clock.advance(Duration::from_secs(60));
    let owned = world.named_blob(Slot(5), 777).await;
    world.take(&complete).await;
    let everything = world.everything().await;
    assert_eq!(world.memory.lose_chunks(|chunk| chunk.len() == 777), 1);
    assert_eq!(world.take(&complete).await.lost, [], "it has the chunk");

    let skipped = world.take(&place).await.id;
    world.clock.advance(Duration::from_secs(60));
    let taken = world.take(&place).await;
    let lost = Vec::from_iter(taken.lost.iter().map(|it| (it.owner, it.lost_bytes())));
    assert_eq!(lost, [(BlobOwner::Named(owned.owner), 777)]);
    let source = place.open();
    let verified = backup::verify(&source, world.rate(), None, &Silent).await;
    assert_eq!(verified.unwrap().lost_chunks, 1);

    let pruning = Pruning {
        keep: Keep {
            last: 1,
            ..Keep::default()
        },
        ..Pruning::default()
    };
    let pruned = backup::prune(&source, &world.runtime, &pruning, &Silent).await;
    let pruned = pruned.unwrap();
    assert_eq!(
        (pruned.kept, pruned.removed),
        (vec![before, taken.id], vec![skipped])
    );

    let restored = World::empty();
    restored.restore(&place, None).await.unwrap();
    for site in [&world, &restored] {
        for (place, bytes) in [(&place, 0), (&complete, 777)] {
            let (tier, source) = ((&*site.storage, &site.runtime), place.open());
            let repaired = backup::repair(tier, &source, site.rate(), &taken.lost).await;
            assert_eq!(repaired.unwrap(), bytes);
        }
        assert!(site.everything().await == everything);
    }
}
