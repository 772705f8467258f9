//! An erasure leaves deleted data in no file of any node, and live data as it was.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chunking::BlobId;
use objects::{MemoryObjects, Objects};
use runtime::{Files, RealFiles, Survives};
use storage_node_api::erase::ErasureStep;
use storage_node_api::metadata::{Batch, Migration, Statement, Value};
use storage_node_api::node::Node;
use storage_node_api::{NodeId, ReadPoint, RequestId, Timestamp};
use storage_node_client::tier::{UnfinishedErasures, poll_erasure};
use storage_node_server::directory::{DataDirectory, NodeRecord};
use storage_node_server::start::Stores;
use tempfile::TempDir;

use super::client::{Client, content, owner};
use crate::damage::copy_directory;
use crate::repair::eventually;
use crate::world::World;

const KEY: Timestamp = Timestamp(1);
const SECRET_ROW: &str = "a password in a comment";
const LIVE_ROW: &str = "a comment that stays";

fn secret_blob() -> Bytes {
    content(1, 100_000)
}

fn live_blob() -> Bytes {
    content(2, 300_000)
}

fn contains(bytes: &[u8], needle: &[u8]) -> bool {
    let mut starts = bytes.iter().enumerate();
    starts.any(|(at, byte)| *byte == needle[0] && bytes[at..].starts_with(needle))
}

/// Returns the files below a directory that hold these bytes.
fn holders(path: &Path, needle: &[u8]) -> Vec<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        let paths = entries.map(|entry| entry.unwrap().path());
        return paths.flat_map(|path| holders(&path, needle)).collect();
    }
    let holds = contains(&fs::read(path).unwrap_or_default(), needle);
    Vec::from_iter(holds.then(|| path.to_owned()))
}

async fn poll(world: &World) -> UnfinishedErasures {
    poll_erasure(&*world.links, &world.map(), &*world.runtime.clock, KEY).await
}

async fn erase(world: &World) {
    let is_done = async || poll(world).await.is_empty();
    eventually(world, "the erasure is done", is_done).await;
}

async fn execute(world: &World, sql: &str, text: String) {
    let id = RequestId::random(&*world.runtime.random);
    let batch = Batch::new(id, vec![Statement::new(sql, [text.into()])]);
    world.storage().execute(batch).await.unwrap();
}

/// A cluster in which some nodes have real data directories.
struct Site {
    world: World,
    places: BTreeMap<NodeId, TempDir>,
}

impl Site {
    /// Starts the first node of a world that has none.
    async fn single() -> Self {
        let (world, places) = (World::unstarted(), BTreeMap::new());
        let mut site = Self { world, places };
        site.places.insert(NodeId(1), tempfile::tempdir().unwrap());
        site.start(NodeId(1)).await;
        site.world.voting(&[NodeId(1)]).await;
        site
    }

    async fn join(&mut self) -> NodeId {
        let (id, place) = (self.world.admit().await, tempfile::tempdir().unwrap());
        drop(DataDirectory::open(place.path()).unwrap());
        let record = NodeRecord::load(&self.world.disks[&id].files).unwrap();
        let files = RealFiles::open(place.path()).unwrap();
        record.unwrap().save(&files).unwrap();
        self.places.insert(id, place);
        self.start(id).await;
        id
    }

    async fn start(&mut self, id: NodeId) {
        let directory = DataDirectory::open(self.places[&id].path()).unwrap();
        let stores = Stores::on_disk(&directory).unwrap();
        self.world.try_launch_on(id, stores).await.unwrap();
    }

    /// Stops a node and continues with a copy of its directory, because it may still have files open.
    async fn stop(&mut self, id: NodeId) {
        let _keeps_files_unchanged = self.world.running_node(id);
        self.world.crash(id, Survives::Everything).await;
        let copy = tempfile::tempdir().unwrap();
        copy_directory(self.places[&id].path(), copy.path());
        self.places.insert(id, copy);
    }

    fn holders(&self, needle: &[u8]) -> Vec<PathBuf> {
        let places = self.places.values();
        places.flat_map(|it| holders(it.path(), needle)).collect()
    }

    /// Stores a live and a secret row and blob on every node, and returns the blobs.
    async fn fill(&self) -> (BlobId, BlobId) {
        let table = Migration {
            number: 1,
            name: "notes".to_owned(),
            sql: "CREATE TABLE notes (body TEXT NOT NULL PRIMARY KEY)".to_owned(),
        };
        self.world.storage().migrate(&[table]).await.unwrap();
        for text in [SECRET_ROW.repeat(400), LIVE_ROW.to_owned()] {
            execute(&self.world, "INSERT INTO notes (body) VALUES ($1)", text).await;
        }
        let client = Client::new(&self.world);
        let live = client.put(&live_blob(), owner(1)).await;
        let secret = client.put(&secret_blob(), owner(1)).await;
        self.world.wait_for_every_copy().await;
        assert_eq!(self.holders(&secret_blob()[..48]).len(), self.places.len());
        let is_stored = async || !self.holders(SECRET_ROW.as_bytes()).is_empty();
        eventually(&self.world, "the row is on disk", is_stored).await;
        (live, secret)
    }

    /// Deletes the secret row with a batch whose stored result repeats it.
    async fn delete_row(&self) {
        let delete = "DELETE FROM notes WHERE body <> $1 RETURNING body";
        execute(&self.world, delete, LIVE_ROW.to_owned()).await;
    }

    async fn assert_only_live_data_is_left(&self, live: BlobId) {
        for needle in [SECRET_ROW.as_bytes(), &secret_blob()[..48]] {
            assert_eq!(self.holders(needle), [] as [PathBuf; 0]);
        }
        assert_eq!(self.holders(&live_blob()[..48]).len(), self.places.len());
        let read = Client::new(&self.world).read(live).await;
        assert!(read.as_deref() == Some(&live_blob()[..]));
        for node in self.world.links.running() {
            let select = Statement::new("SELECT body FROM notes", []);
            let rows = node.query(ReadPoint::Linearizable, select).await.unwrap();
            assert_eq!(rows.rows, [[Value::from(LIVE_ROW)]]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_node_erases_after_a_restart_in_the_middle_and_starts_again() {
    let (mut site, id) = (Site::single().await, NodeId(1));
    let (live, secret) = site.fill().await;
    let aside = site.places[&id].path().join("metadata.damaged");
    fs::create_dir(&aside).unwrap();
    fs::write(aside.join("state-1.db"), SECRET_ROW).unwrap();
    site.delete_row().await;
    Client::new(&site.world).remove(secret, owner(1)).await;
    let first = site.world.map().generation;
    assert_eq!(poll(&site.world).await[&id], Some(ErasureStep::Queued));
    let has_begun = |world: &World| world.map().generation > first;
    site.world.wait_until("a cycle begins", has_begun).await;
    site.stop(id).await;
    site.start(id).await;
    erase(&site.world).await;
    site.assert_only_live_data_is_left(live).await;
    site.stop(id).await;
    site.start(id).await;
    site.world.voting(&[id]).await;
    site.assert_only_live_data_is_left(live).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_erase_and_an_absent_one_is_waited_for() {
    let mut site = Site::single().await;
    let nodes = [NodeId(1), site.join().await, site.join().await];
    site.world.voting(&nodes).await;
    let (live, secret) = site.fill().await;
    site.stop(nodes[2]).await;
    site.delete_row().await;
    Client::new(&site.world).remove(secret, owner(1)).await;
    let only_absent = UnfinishedErasures::from([(nodes[2], None)]);
    let is_waiting = async || poll(&site.world).await == only_absent;
    eventually(&site.world, "the others are done", is_waiting).await;
    assert_eq!(site.holders(&secret_blob()[..48]).len(), 1);
    site.start(nodes[2]).await;
    erase(&site.world).await;
    site.assert_only_live_data_is_left(live).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_rows_leave_without_a_request_and_an_idle_node_then_rests() {
    let world = World::configured(1, |config| config.erase_interval_seconds = 1).await;
    let places = BTreeMap::new();
    let mut site = Site { world, places };
    let id = site.join().await;
    site.fill().await;
    site.delete_row().await;
    let is_gone = async || site.holders(SECRET_ROW.as_bytes()).is_empty();
    eventually(&site.world, "the row is in no file", is_gone).await;
    assert!(!site.holders(LIVE_ROW.as_bytes()).is_empty());
    let raft = Arc::clone(site.world.running_node(id).raft());
    let is_purged = |_: &World| {
        let mut groups = raft.groups_open().into_iter();
        groups.all(|group| {
            let status = raft.group(group).unwrap().status();
            status.purged == status.last_log
        })
    };
    site.world.wait_until("the logs are empty", is_purged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_that_spares_a_deleted_chunk_delays_an_erasure_and_later_uploads_do_not() {
    let world = World::configured(1, |config| config.collect_wait_seconds = 1).await;
    let (client, id) = (Client::new(&world), NodeId(1));
    let (lease, of_upload) = client.upload_leased(&live_blob()).await;
    let secret = client.put(&secret_blob(), owner(1)).await;
    let all = of_upload + client.count(secret).await;
    client.remove(secret, owner(1)).await;
    let first = world.map().generation;
    eventually(&world, "two sweeps have ended", async || {
        assert!(!poll(&world).await.is_empty());
        let swept = world.collector(id).await.swept;
        swept.is_some_and(|swept| swept.0 >= first.0 + 2)
    })
    .await;
    assert_eq!(world.chunks_of(id).await, all);
    let (_later, of_later) = client.upload_leased(&content(3, 100)).await;
    drop(lease);
    erase(&world).await;
    assert_eq!(world.chunks_of(id).await, of_later);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_erasure_deletes_the_objects_of_cold_volumes() {
    let bucket = MemoryObjects::new();
    let world = World::cold(1, Arc::new(bucket.clone())).await;
    let (client, bytes) = (Client::new(&world), content(2, 9 << 20));
    let secret = client.put(&secret_blob(), owner(1)).await;
    let live = client.put(&bytes, owner(1)).await;
    let volumes = &world.disks[&NodeId(1)].volumes;
    let is_away = |_: &World| volumes.open("vol-0000000000000001").is_err();
    world.wait_until("the first volume is away", is_away).await;
    let is_in_bucket = || {
        bucket.names().iter().any(|name| {
            // The secret is at the start of its volume.
            let start = bucket.read(name, 0..8192).unwrap_or_default();
            contains(&start, &secret_blob()[..48])
        })
    };
    assert!(is_in_bucket());
    client.remove(secret, owner(1)).await;
    erase(&world).await;
    assert!(!is_in_bucket());
    assert!(client.read(live).await.as_deref() == Some(&bytes[..]));
}
