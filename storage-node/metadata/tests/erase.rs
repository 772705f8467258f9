//! Deleted rows leave a replica's files.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs;
use std::path::Path;

use storage_node_api::metadata::{Batch, Guard, Migration, Statement, Value};
use storage_node_api::{RequestId, Timestamp};
use storage_node_metadata::{Command, Refusal, Reply, SqliteMachine};
use tempfile::TempDir;

const SECRET: &str = "hunter2!";
const ROWS: i64 = 600;
const INSERT: &str = "INSERT INTO t (id, body) VALUES ($1, $2)";
const DELETE: &str = "DELETE FROM t WHERE id % 3 = 0";

struct Replica {
    place: TempDir,
    machine: SqliteMachine,
    index: u64,
}

impl Replica {
    fn new() -> Self {
        let place = tempfile::tempdir().unwrap();
        let machine = SqliteMachine::open(place.path()).unwrap();
        let mut replica = Self {
            place,
            machine,
            index: 0,
        };
        let table = Migration {
            number: 1,
            name: "t".to_owned(),
            sql: "CREATE TABLE t (id BIGINT NOT NULL PRIMARY KEY, body TEXT NOT NULL); \
                  CREATE INDEX t_body ON t (body)"
                .to_owned(),
        };
        replica.send(table.into_batch(), 18).outcome.unwrap();
        replica
    }

    fn send(&mut self, batch: Batch, version: u32) -> Reply {
        self.index += 1;
        let entry = Command::encode_at(batch, version, Timestamp(0)).unwrap();
        let replies = self.machine.apply(&[(self.index, Some(entry))], b"m");
        Reply::decode(&replies.unwrap()[0]).unwrap()
    }

    fn batch(&self, statements: Vec<Statement>) -> Batch {
        Batch::new(RequestId(u128::from(self.index).to_le_bytes()), statements)
    }

    fn execute(&mut self, statements: Vec<Statement>) -> Reply {
        self.send(self.batch(statements), 18)
    }

    fn fill(&mut self) {
        let insert = |id: i64| Statement::new(INSERT, [id.into(), body(id).into()]);
        for first in (0..ROWS).step_by(100) {
            let inserts = (first..first + 100).map(insert).collect();
            self.execute(inserts).outcome.unwrap();
        }
    }

    fn delete(&mut self) {
        let delete = vec![Statement::new(DELETE, [])];
        self.execute(delete).outcome.unwrap();
    }

    fn erase(&self) {
        assert!(self.machine.reader().erase_deleted().unwrap());
    }
}

/// Texts in no order, of which some overflow their page and every third is secret.
fn body(id: i64) -> String {
    let word = if id % 3 == 0 { SECRET } else { "harmless" };
    let words = if id % 25 == 0 { 1500 } else { 1 + id % 40 };
    let text = word.repeat(usize::try_from(words).unwrap());
    format!("{} {text}", id * 7919 % 1000)
}

fn holds_secret(directory: &Path) -> bool {
    fs::read_dir(directory).unwrap().any(|entry| {
        String::from_utf8_lossy(&fs::read(entry.unwrap().path()).unwrap()).contains(SECRET)
    })
}

fn assert_other_rows_are_intact(machine: &SqliteMachine) {
    assert_eq!(machine.reader().check_by_lookups().unwrap(), None);
    let select = Statement::new("SELECT body FROM t ORDER BY id", []);
    let kept = (0..ROWS).filter(|id| id % 3 != 0);
    let kept = Vec::from_iter(kept.map(|id| vec![Value::Text(body(id))]));
    assert!(machine.reader().query(&select).unwrap().rows == kept);
}

#[test]
fn deleted_rows_leave_all_files_once_no_dump_holds_them() {
    let mut replica = Replica::new();
    replica.fill();
    replica.erase();
    let dump = replica.machine.reader().dump().unwrap();
    replica.delete();
    assert!(!replica.machine.reader().erase_deleted().unwrap());
    drop(dump);
    let hash = replica.machine.state_hash().unwrap();
    replica.erase();
    assert!(!holds_secret(replica.place.path()));
    drop(replica.machine);
    let reopened = SqliteMachine::open(replica.place.path()).unwrap();
    assert_eq!(reopened.state_hash().unwrap(), hash);
    assert_other_rows_are_intact(&reopened);
}

#[test]
fn a_refused_batch_leaves_nothing_in_free_pages() {
    let insert = Statement::new(INSERT, [0_i64.into(), body(0).into()]);
    let guard = Statement::new("SELECT 1 FROM t WHERE id = -1", []).guarded(Guard::AtLeast(1));
    // Its second row has a key that is taken.
    let partway = Statement::new(format!("{INSERT}, (1, '')"), [0_i64.into(), body(0).into()]);
    for batch in [vec![insert, guard], vec![partway]] {
        let mut replica = Replica::new();
        replica.fill();
        replica.delete();
        assert!(matches!(
            replica.execute(batch).outcome.unwrap_err(),
            Refusal::Guard { statement: 1, .. } | Refusal::Constraint { statement: 0, .. }
        ));
        replica.erase();
        assert!(!holds_secret(replica.place.path()));
        assert_other_rows_are_intact(&replica.machine);
    }
}

#[test]
fn the_first_start_clears_what_an_earlier_release_left() {
    let mut replica = Replica::new();
    replica.fill();
    drop(replica.machine);
    let place = replica.place.path();
    fs::remove_file(place.join("state-1.db-checksums-v1")).unwrap();
    let earlier = rusqlite::Connection::open(place.join("state-1.db")).unwrap();
    earlier.execute_batch("PRAGMA secure_delete = OFF").unwrap();
    earlier.execute_batch(DELETE).unwrap();
    drop(earlier);
    assert!(holds_secret(place));
    let machine = SqliteMachine::open(place).unwrap();
    assert!(!holds_secret(place));
    assert_other_rows_are_intact(&machine);
}

#[test]
fn a_snapshot_delays_an_erasure_and_brings_no_deleted_rows() {
    let (mut sender, receiver) = (Replica::new(), Replica::new());
    sender.fill();
    sender.delete();
    let mut parts = sender.machine.snapshot().unwrap();
    let mut install = receiver.machine.begin_install().unwrap();
    while let Some(part) = parts.next(1 << 20).unwrap() {
        install.part(&part).unwrap();
    }
    for replica in [&sender, &receiver] {
        assert!(!replica.machine.reader().erase_deleted().unwrap());
    }
    install.finish(b"m").unwrap();
    assert!(!holds_secret(receiver.place.path()));
    assert_other_rows_are_intact(&receiver.machine);
}

#[test]
fn stored_results_lose_their_text_and_a_retry_still_does_not_run() {
    let mut replica = Replica::new();
    replica.fill();
    let returning = Statement::new(format!("{DELETE} RETURNING body"), []);
    let delete = replica.batch(vec![returning]);
    let index = replica.send(delete.clone(), 18).index;
    let reader = replica.machine.reader();
    assert_eq!(reader.erase_results_statement(index - 1).unwrap(), None);
    let erase = vec![reader.erase_results_statement(index).unwrap().unwrap()];
    let too_early = replica.send(replica.batch(erase.clone()), 17);
    assert!(matches!(too_early.outcome, Err(Refusal::Statement { .. })));
    replica.execute(erase).outcome.unwrap();
    assert_eq!(reader.erase_results_statement(index).unwrap(), None);
    assert_eq!(replica.send(delete, 18).outcome, Err(Refusal::Erased));
    replica.erase();
    assert!(!holds_secret(replica.place.path()));
}
