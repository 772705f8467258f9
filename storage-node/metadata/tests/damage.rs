//! Damage to the files of a replica, and outside access to them.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use storage_node_api::RequestId;
use storage_node_api::metadata::{Batch, Migration, Statement};
use storage_node_metadata::{Command, Fault, ReadFailure, SqliteMachine};
use tempfile::TempDir;

const PAGE: u64 = 4096;

fn filled(directory: &Path) {
    let machine = SqliteMachine::open(directory).unwrap();
    let sql =
        "CREATE TABLE t (id BIGINT NOT NULL PRIMARY KEY, name TEXT NOT NULL UNIQUE)".to_owned();
    let tables = Migration {
        number: 1,
        name: "tables".to_owned(),
        sql,
    };
    let insert = |id: i64| {
        let name = format!("{id} {}", "long ".repeat(20));
        let insert = "INSERT INTO t (id, name) VALUES ($1, $2)";
        Statement::new(insert, [id.into(), name.into()])
    };
    let rows = (0..10_u8).map(|tenth| {
        let first = i64::from(tenth) * 40;
        Batch::new(
            RequestId([tenth; 16]),
            (first..first + 40).map(insert).collect(),
        )
    });
    let entries: Vec<_> = (1..)
        .zip([tables.into_batch()].into_iter().chain(rows))
        .map(|(index, batch)| (index, Some(Command::encode(batch).unwrap())))
        .collect();
    machine.apply(&entries, &[2]).unwrap();
    machine.sync().unwrap();
    assert_eq!(machine.reader().check().unwrap(), None);
}

#[test]
fn a_database_in_memory_is_checked_too() {
    let machine = SqliteMachine::in_memory().unwrap();
    assert_eq!(machine.reader().check().unwrap(), None);
}

#[test]
fn overwritten_pages_are_noticed() {
    let place = tempfile::tempdir().unwrap();
    let directory = place.path().join("facts");
    filled(&directory);
    let path = directory.join("state-1.db");
    let pages = length(&path) / PAGE;
    assert!(pages > 20, "only {pages} pages");
    let machine = SqliteMachine::open(&directory).unwrap();
    assert_eq!(machine.reader().check().unwrap(), None);
    let file = File::options().write(true).open(&path).unwrap();
    file.write_all_at(&[0xa5; 64], (pages / 2) * PAGE).unwrap();
    let found = machine.reader().check().unwrap();
    assert!(found.is_some(), "a page was overwritten and nothing said");
}

/// Queries a database from another process, which deletes the write-ahead log on closing unless
/// somebody else holds a lock. Returns false if Python is not installed.
fn select_from_outside(database: &Path) -> bool {
    let script = "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); \
                  assert c.execute('SELECT count(*) FROM t').fetchall() == [(400,)]; c.close()";
    let mut python = std::process::Command::new("python3");
    let Ok(status) = python.args(["-c", script]).arg(database).status() else {
        return false;
    };
    assert!(status.success());
    true
}

#[test]
fn an_outside_reader_never_deletes_the_write_ahead_log() {
    let place = tempfile::tempdir().unwrap();
    let directory = place.path().join("metadata");
    filled(&directory);
    let machine = SqliteMachine::open(&directory).unwrap();
    if !select_from_outside(&directory.join("state-1.db")) {
        return println!("SKIPPED: python3 is not installed");
    }
    let assert_locked = |number: u64, after: &str| {
        assert!(select_from_outside(
            &directory.join(format!("state-{number}.db"))
        ));
        for suffix in ["wal", "shm"] {
            let file = directory.join(format!("state-{number}.db-{suffix}"));
            assert!(file.exists(), "the {suffix} file was deleted after {after}");
        }
    };
    assert_locked(1, "opening");
    machine.sync().unwrap();
    assert_locked(1, "a sync");
    assert_eq!(machine.reader().check().unwrap(), None);
    assert_locked(1, "an integrity check");

    let mut snapshot = machine.snapshot().unwrap();
    let mut install = machine.begin_install().unwrap();
    while let Some(part) = snapshot.next(1 << 16).unwrap() {
        install.part(&part).unwrap();
    }
    drop(snapshot);
    assert_locked(1, "reading a snapshot");
    install.finish(&[3]).unwrap();
    assert_locked(2, "installing a snapshot");
}

const DATABASE: &str = "state-1.db";
const WAL: &str = "state-1.db-wal";
const CHECKSUMS: &str = "state-1.db-checksums-v1";
const FRAME: u64 = PAGE + 24;

fn flip(path: &Path, at: u64) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 1], at).unwrap();
}

fn length(path: &Path) -> u64 {
    fs::metadata(path).unwrap().len()
}

/// Copies these files of a replica, as a killed process leaves them.
fn copy(from: &Path, names: &[&str]) -> TempDir {
    let to = tempfile::tempdir().unwrap();
    for name in names {
        fs::copy(from.join(name), to.path().join(name)).unwrap();
    }
    to
}

/// Commits a value that fills several pages, with the index as its marker.
fn insert_long(machine: &SqliteMachine, index: u8) {
    let insert = "INSERT INTO t (id, name) VALUES ($1, $2)";
    let values = [
        (-i64::from(index)).into(),
        index.to_string().repeat(5000).into(),
    ];
    let batch = Batch::new(RequestId([index; 16]), vec![Statement::new(insert, values)]);
    let entry = (index.into(), Some(Command::encode(batch).unwrap()));
    machine.apply(&[entry], &[index]).unwrap();
}

/// A running replica whose write-ahead log has two commits.
fn running() -> (TempDir, SqliteMachine) {
    let place = tempfile::tempdir().unwrap();
    filled(place.path());
    let machine = SqliteMachine::open(place.path()).unwrap();
    insert_long(&machine, 20);
    insert_long(&machine, 21);
    (place, machine)
}

/// The hash of all rows, or `None` if a read or a check reports damage.
fn verified_hash(machine: Result<SqliteMachine, Fault>) -> Option<[u8; 32]> {
    let read = machine.and_then(|machine| {
        let hash = machine.state_hash()?;
        Ok(machine.reader().check()?.is_none().then_some(hash))
    });
    read.unwrap_or_else(|fault| {
        assert!(fault.is_damage(), "{fault:?}");
        None
    })
}

#[test]
fn a_flipped_bit_in_any_page_is_damage_also_in_a_database_that_had_no_checksums() {
    let (place, machine) = running();
    let hash = machine.state_hash().unwrap();
    let place = copy(place.path(), &[DATABASE, WAL]);
    let open = || verified_hash(SqliteMachine::open(place.path()));
    assert_eq!(open(), Some(hash));
    let path = place.path().join(DATABASE);
    let header = (0..100).step_by(3);
    let pages = (0..length(&path) / PAGE).map(|page| page * PAGE + PAGE - 9);
    for at in header.chain(pages) {
        flip(&path, at);
        assert_eq!(open(), None, "at byte {at}");
        flip(&path, at);
    }
    assert_eq!(open(), Some(hash));
}

#[test]
fn a_query_fails_instead_of_returning_the_changed_end_of_a_long_value() {
    let (place, machine) = running();
    machine.sync().unwrap();
    let path = place.path().join(DATABASE);
    let bytes = fs::read(&path).unwrap();
    let ends = bytes.windows(5).enumerate();
    for (at, _) in ends.filter(|(_, it)| *it == b"2121\0") {
        flip(&path, at as u64);
    }
    let select = Statement::new("SELECT name FROM t WHERE id = -21", []);
    let failure = machine.reader().query(&select).map(drop).unwrap_err();
    assert!(matches!(failure, ReadFailure::Fault(fault) if fault.is_damage()));
}

#[test]
fn a_bit_that_flips_in_the_log_of_a_running_replica_is_never_read_or_copied() {
    let (written, machine) = running();
    let recovered = copy(written.path(), &[DATABASE, WAL, CHECKSUMS]);
    let restarted = SqliteMachine::open(recovered.path()).unwrap();
    for (place, machine) in [(written.path(), &machine), (recovered.path(), &restarted)] {
        let wal = place.join(WAL);
        flip(&wal, length(&wal) - 9);
        assert!(machine.reader().check().unwrap().is_some());
        let snapshot = machine.snapshot().and_then(|mut it| it.next(1 << 16));
        assert!(snapshot.unwrap_err().is_damage());
        assert!(machine.sync().unwrap_err().is_damage());
    }
    // That checkpoint has copied a part of the log.
    let killed = copy(written.path(), &[DATABASE, WAL, CHECKSUMS]);
    let fault = SqliteMachine::open(killed.path()).unwrap_err();
    assert!(matches!(fault, Fault::DamagedWal { .. }), "{fault:?}");
}

#[test]
fn damage_to_the_log_of_a_stopped_replica_loses_at_most_what_raft_replays() {
    let (place, machine) = running();
    let wal = length(&place.path().join(WAL));
    let frames = (32..wal).step_by(usize::try_from(FRAME).unwrap());
    let frames = frames.flat_map(|frame| [frame + 3, frame + 9, frame + 99]);
    let places = Vec::from_iter([2, 17, 30].into_iter().chain(frames));
    let open_flipped = |at| {
        let killed = copy(place.path(), &[DATABASE, WAL, CHECKSUMS]);
        flip(&killed.path().join(WAL), at);
        SqliteMachine::open(killed.path()).map(|opened| (opened, killed))
    };
    let hash = machine.state_hash().unwrap();
    for &at in &places {
        let (opened, _killed) = open_flipped(at).unwrap();
        let applied = opened.applied().unwrap().unwrap()[0];
        assert!(applied < 21, "at byte {at}");
        (applied.max(19) + 1..=21).for_each(|index| insert_long(&opened, index));
        assert_eq!(verified_hash(Ok(opened)), Some(hash), "at byte {at}");
    }
    machine.sync().unwrap();
    for &at in &places {
        let (opened, _killed) = open_flipped(at).unwrap();
        assert_eq!(verified_hash(Ok(opened)), Some(hash), "at byte {at}");
    }
}

#[test]
fn a_crash_is_no_damage_whichever_file_a_checkpoint_has_reached() {
    let (place, machine) = running();
    let hash = Some(machine.state_hash().unwrap());
    let before = copy(place.path(), &[DATABASE, CHECKSUMS]);
    machine.sync().unwrap();
    for behind in [DATABASE, CHECKSUMS] {
        let crashed = copy(place.path(), &[DATABASE, WAL, CHECKSUMS]);
        fs::copy(before.path().join(behind), crashed.path().join(behind)).unwrap();
        // The second opening reads the pages that the first has moved out of the log.
        for _ in 0..2 {
            assert_eq!(verified_hash(SqliteMachine::open(crashed.path())), hash);
        }
    }
    // The next commit reuses the log, and is torn.
    insert_long(&machine, 22);
    let crashed = copy(place.path(), &[DATABASE, WAL, CHECKSUMS]);
    flip(&crashed.path().join(WAL), FRAME);
    assert_eq!(verified_hash(SqliteMachine::open(crashed.path())), hash);
}

#[test]
fn a_query_by_another_program_after_a_crash_is_no_damage() {
    let (place, machine) = running();
    let killed = copy(place.path(), &[DATABASE, WAL, CHECKSUMS]);
    let outside = rusqlite::Connection::open(killed.path().join(DATABASE)).unwrap();
    outside.execute_batch("SELECT count(*) FROM t").unwrap();
    drop(outside);
    assert!(!killed.path().join(WAL).exists());
    let opened = verified_hash(SqliteMachine::open(killed.path()));
    assert_eq!(opened, Some(machine.state_hash().unwrap()));
}

#[test]
fn a_flipped_bit_in_the_checksums_is_harmless() {
    let (place, machine) = running();
    let hash = Some(machine.state_hash().unwrap());
    drop(machine);
    for at in 0..48 {
        let stopped = copy(place.path(), &[DATABASE, CHECKSUMS]);
        flip(&stopped.path().join(CHECKSUMS), at);
        let opened = verified_hash(SqliteMachine::open(stopped.path()));
        assert_eq!(opened, hash, "at byte {at}");
    }
}
