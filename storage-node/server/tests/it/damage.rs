//! Flipped bits in real files: a repair or a clear message, and never a wrong answer.

use std::error::Error;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use runtime::{RealFiles, Survives};
use storage_node_api::dump::{DumpOrder, DumpPart};
use storage_node_api::metadata::{Batch, Migration, Statement, Value};
use storage_node_api::node::Node;
use storage_node_api::{NodeId, ReadPoint, RequestId};
use storage_node_metadata::SqliteMachine;
use storage_node_server::directory::{DataDirectory, NodeRecord, SetAside};
use storage_node_server::start::Stores;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

use crate::repair::{Stored, eventually};
use crate::world::{PATIENCE, World};

const VALUE: &str = "a value that is in no index";
const DATABASE: &str = "metadata/state-1.db";
const RESTORE: &str = "on a single server, restore a backup";

/// A cluster whose last node has a real data directory.
struct Site {
    world: World,
    id: NodeId,
    place: TempDir,
    stored: Stored,
}

impl Site {
    /// A cluster of this many nodes with a blob and a row. The last node is stopped.
    async fn of(nodes: u64) -> Self {
        let (id, place) = (NodeId(nodes), tempfile::tempdir().unwrap());
        let directory = DataDirectory::open(place.path()).unwrap();
        let mut world = match nodes {
            1 => World::unstarted(),
            _ => World::of(nodes - 1).await,
        };
        if nodes > 1 {
            assert_eq!(world.admit().await, id);
            let record = NodeRecord::load(&world.disks[&id].files).unwrap().unwrap();
            let files = RealFiles::open(place.path()).unwrap();
            record.save(&files).unwrap();
        }
        let stores = Stores::on_disk(&directory).unwrap();
        world.try_launch_on(id, stores).await.unwrap();
        drop(directory);
        world.voting(&Vec::from_iter((1..=nodes).map(NodeId))).await;
        let stored = Stored::begin(&world).await;
        let table = Migration {
            number: 1,
            name: "notes".to_owned(),
            sql: "CREATE TABLE notes (id BIGINT NOT NULL PRIMARY KEY, body TEXT)".to_owned(),
        };
        stored.storage.migrate(&[table]).await.unwrap();
        let insert = "INSERT INTO notes (id, body) VALUES (1, $1)";
        let insert = Statement::new(insert, [VALUE.into()]);
        let batch = Batch::new(RequestId([1; 16]), vec![insert]);
        stored.storage.execute(batch).await.unwrap();
        let mut site = Self {
            world,
            id,
            place,
            stored,
        };
        site.serves_everything().await;
        site.stop().await;
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.place.path().join(name)
    }

    fn stores(&self) -> Result<Stores, String> {
        let directory = DataDirectory::open(self.place.path()).map_err(|error| chain(&error))?;
        Stores::on_disk(&directory).map_err(|error| chain(&error))
    }

    async fn start(&mut self) -> Result<(), String> {
        let started = self.world.try_launch_on(self.id, self.stores()?).await;
        started.map_err(|error| {
            self.release_files();
            chain(&error)
        })
    }

    /// Stops the node. Opening its databases once more empties their write-ahead logs.
    async fn stop(&mut self) {
        // Keeps its databases from closing, and so from changing, during the copy.
        let _node = self.world.node(self.id);
        self.world.crash(self.id, Survives::Everything).await;
        self.release_files();
        self.stores().unwrap();
        SqliteMachine::open(self.path("metadata")).unwrap();
    }

    /// Continues with a copy of the directory, because the last node may still have files open.
    fn release_files(&mut self) {
        let copy = tempfile::tempdir().unwrap();
        copy_directory(self.place.path(), copy.path());
        self.place = copy;
    }

    /// Whether the node returns the row. Panics if it returns anything else.
    async fn serves_row(&self) -> bool {
        let select = Statement::new("SELECT body FROM notes", []);
        let node = self.world.node(self.id);
        let found = node.query(ReadPoint::Linearizable, select).await;
        let found = found.inspect(|found| assert_eq!(found.rows, [[Value::from(VALUE)]]));
        found.is_ok()
    }

    async fn serves_everything(&self) {
        eventually(&self.world, "the row is served", async || {
            self.serves_row().await
        })
        .await;
        let read = self.stored.read(&self.world).await;
        assert_eq!(read, Ok(self.stored.bytes.to_vec()));
    }

    /// Queries the node until it ends, and returns why.
    async fn ends(&self) -> String {
        let query = async {
            loop {
                self.serves_row().await;
                sleep(Duration::from_millis(20)).await;
            }
        };
        let node = self.world.node(self.id);
        tokio::select! {
            reason = timeout(PATIENCE, node.ended()) => reason.unwrap(),
            () = query => unreachable!(),
        }
    }

    fn files(&self, directory: &str, ending: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(directory)).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let names = names.filter(|name| name.ends_with(ending));
        let mut names = Vec::from_iter(names.map(|name| format!("{directory}/{name}")));
        names.sort();
        names
    }

    fn flip(&self, name: &str, at: usize) {
        let mut options = File::options();
        let file = options.read(true).write(true).open(self.path(name));
        let (file, mut byte) = (file.unwrap(), [0]);
        file.read_exact_at(&mut byte, at as u64).unwrap();
        file.write_all_at(&[byte[0] ^ 0x40], at as u64).unwrap();
    }

    fn find_value(&self, name: &str) -> usize {
        let bytes = fs::read(self.path(name)).unwrap();
        let mut windows = bytes.windows(VALUE.len());
        windows.position(|it| it == VALUE.as_bytes()).unwrap()
    }

    /// Flips bits in each file that only this node has, one at a time, and expects a refusal with this advice.
    async fn refuses_damage_to_its_own_files(&mut self, advice: &str) {
        let log = self.files("raft", ".journal").remove(0);
        let synced = fs::read(self.path("raft/synced.journal")).unwrap();
        let end = usize::try_from(u64::from_le_bytes(synced[4..12].try_into().unwrap())).unwrap();
        for (name, at, messages) in [
            (&*log, end / 2, ["open the raft log", advice]),
            (&*log, end - 1, ["open the raft log", advice]),
            ("node", 9, ["the node record is damaged", advice]),
            ("format", 0, ["the file `format`", "write 1 into it"]),
        ] {
            self.flip(name, at);
            assert_has(&self.start().await.unwrap_err(), messages);
            self.flip(name, at);
        }
    }
}

pub(crate) fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_directory(&from, &to);
        } else if let Err(error) = fs::copy(from, to) {
            // A database that is closing deletes its temporary files.
            assert_eq!(error.kind(), ErrorKind::NotFound);
        }
    }
}

fn chain(error: &(dyn Error + 'static)) -> String {
    let errors = std::iter::successors(Some(error), |&error| error.source());
    Vec::from_iter(errors.map(ToString::to_string)).join(": ")
}

#[track_caller]
fn assert_has(message: &str, parts: [&str; 2]) {
    assert!(parts.iter().all(|it| message.contains(it)), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_server_with_a_damaged_file_does_not_start_and_says_what_to_do() {
    let mut site = Site::of(1).await;
    site.refuses_damage_to_its_own_files(RESTORE).await;
    site.flip(DATABASE, 60);
    let refusal = site.start().await.unwrap_err();
    assert_has(&refusal, ["the metadata database is damaged", RESTORE]);
    site.flip(DATABASE, 60);

    // These files are only hints.
    site.flip("raft/synced.journal", 5);
    site.flip("metadata/state-1.db-checksums-v1", 24);
    fs::write(site.path("format"), "1").unwrap();
    site.start().await.unwrap();
    site.serves_everything().await;
    site.stop().await;

    for table in site.files("state", ".sst") {
        site.flip(&table, 10);
    }
    let refusal = match site.start().await {
        Ok(()) => site.ends().await,
        Err(refusal) => refusal,
    };
    assert_has(&refusal, ["the state store", RESTORE]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_server_neither_serves_nor_dumps_a_changed_value() {
    let mut site = Site::of(1).await;
    let at = site.find_value(DATABASE);
    site.start().await.unwrap();
    let node = site.world.node(site.id);
    eventually(&site.world, "the node serves", async || {
        let probe = Statement::new("SELECT 1", []);
        node.query(ReadPoint::Linearizable, probe).await.is_ok()
    })
    .await;
    site.flip(DATABASE, at);
    let mut part = node.dump(DumpOrder::OpenWithModules).await;
    if let Ok(DumpPart::OpenedWithModules { dump, .. }) = part {
        part = node.dump(DumpOrder::Next(dump)).await;
    }
    assert!(part.is_err(), "{part:?}");
    drop(node);
    let expected = ["the metadata database is damaged", RESTORE];
    assert_has(&site.ends().await, expected);
    site.stop().await;
    assert_has(&site.start().await.unwrap_err(), expected);

    // The manual's way to continue with a file that was repaired by hand.
    site.flip(DATABASE, at);
    for name in ["distrusted", "metadata/state-1.db-checksums-v1"] {
        fs::remove_file(site.path(name)).unwrap();
    }
    site.start().await.unwrap();
    site.serves_everything().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_of_three_repairs_its_metadata_database() {
    let mut site = Site::of(3).await;
    site.flip(DATABASE, site.find_value(DATABASE));
    site.start().await.unwrap();
    site.serves_everything().await;
    site.stop().await;

    assert_eq!(site.files("metadata", ".db"), ["metadata/state-2.db"]);
    site.flip("metadata/state-2.db", 60);
    site.start().await.unwrap();
    site.serves_everything().await;
    assert!(site.path("metadata.damaged").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_of_three_rebuilds_its_state_store_and_asks_to_be_replaced_for_its_log() {
    let mut site = Site::of(3).await;
    site.refuses_damage_to_its_own_files("devflow cluster node replace")
        .await;
    site.flip("state/CURRENT", 3);
    let refusal = site.start().await.unwrap_err();
    assert_has(&refusal, ["the state store", "storage-node --rebuild"]);
    let files = RealFiles::open(site.place.path()).unwrap();
    SetAside::State.order(&files).unwrap();
    site.start().await.unwrap();
    site.serves_everything().await;
    site.stored.wait_until_whole(&site.world, site.id).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_ends_when_a_read_finds_its_log_damaged() {
    let world = World::of(1).await;
    world.disks[&NodeId(1)].log.damage();
    let node = world.node(NodeId(1));
    let reason = timeout(PATIENCE, node.ended()).await.unwrap();
    assert_has(&reason, ["the raft log is damaged", RESTORE]);
}
