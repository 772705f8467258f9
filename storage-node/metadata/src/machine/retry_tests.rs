//! A retry does not run again, at any rate and with any clock.

use std::time::Duration;

use bytes::Bytes;
use storage_node_api::limits::{BATCH_LIFETIME, BATCH_RETENTION, REMEMBERED_REQUESTS};
use storage_node_api::map::DEADLINE_VERSION;
use storage_node_api::metadata::{Batch, Migration, Statement};
use storage_node_api::{RequestId, Timestamp};

use super::SqliteMachine;
use crate::limits::{EXPIRED_PER_ENTRY, MAX_REPLY_BYTES};
use crate::{Command, Refusal, Reply};

const START: Timestamp = Timestamp(1_800_000_000_000);
const YEAR: Duration = Duration::from_secs(365 * 86_400);
const SECOND: Duration = Duration::from_secs(1);

/// A leader with its replica and its log.
struct Leader {
    machine: SqliteMachine,
    log: Vec<(u64, Option<Bytes>)>,
    version: u32,
    clock: Timestamp,
    ids: u128,
}

impl Leader {
    fn new(version: u32) -> Self {
        let mut leader = Self {
            machine: SqliteMachine::in_memory().unwrap(),
            log: Vec::new(),
            version,
            clock: START,
            ids: 0,
        };
        let table = Migration {
            number: 1,
            name: "t".to_owned(),
            sql: "CREATE TABLE t (v BIGINT PRIMARY KEY); INSERT INTO t VALUES (0)".to_owned(),
        };
        leader.apply(vec![table.into_batch()]);
        leader
    }

    /// Applies batches in one group, and returns the last reply.
    fn apply(&mut self, batches: Vec<Batch>) -> Reply {
        let first = self.log.len();
        for batch in batches {
            let entry = Command::encode_at(batch, self.version, self.clock).unwrap();
            self.log.push((self.log.len() as u64 + 1, Some(entry)));
        }
        let replies = self.machine.apply(&self.log[first..], b"m").unwrap();
        Reply::decode(replies.last().unwrap()).unwrap()
    }

    fn send(&mut self, batch: &Batch) -> Reply {
        self.apply(vec![batch.clone()])
    }

    fn batch(&mut self, statements: Vec<Statement>) -> Batch {
        self.ids += 1;
        Batch::new(RequestId(self.ids.to_be_bytes()), statements)
    }

    /// Returns an increment whose sender takes the database's time for `now`.
    fn increment(&mut self, now: Timestamp) -> Batch {
        let add = Statement::new("UPDATE t SET v = v + 1", []);
        self.batch(vec![add])
            .with_deadline(now.plus(BATCH_LIFETIME))
    }

    fn others(&mut self, count: u64) {
        let batches = (0..count).map(|_| self.batch(Vec::new())).collect();
        self.apply(batches);
    }

    /// Sends a batch that is refused for its deadline, and returns the database's time.
    fn refused(&mut self, batch: &Batch) -> Timestamp {
        match self.send(batch).outcome {
            Err(Refusal::Deadline { now }) => now,
            other => panic!("{other:?}"),
        }
    }

    fn number(&self, sql: &str) -> u64 {
        let connection = &self.machine.store.lock().connection;
        let number: i64 = connection.query_row(sql, [], |row| row.get(0)).unwrap();
        number.cast_unsigned()
    }

    fn value(&self) -> u64 {
        self.number("SELECT v FROM t")
    }

    fn remembered(&self) -> u64 {
        self.number("SELECT count(*) FROM _devflow_requests")
    }
}

#[test]
fn version_17_remembers_a_fixed_number_and_keeps_its_tables() {
    let mut leader = Leader::new(17);
    let batch = leader.increment(Timestamp(0));
    let first = leader.send(&batch);
    leader.others(REMEMBERED_REQUESTS - 1);
    assert_eq!(leader.send(&batch), first);
    leader.others(1);
    leader.send(&batch);
    assert_eq!(leader.value(), 2);
    let added =
        "SELECT count(*) FROM sqlite_schema WHERE sql LIKE '%deadline%' OR name LIKE '%retention'";
    assert_eq!(leader.number(added), 0);
}

#[test]
fn an_id_outlives_its_deadline_at_any_rate_and_then_the_batch_is_refused() {
    let mut leader = Leader::new(DEADLINE_VERSION);
    let batch = leader.increment(START);
    let first = leader.send(&batch);
    leader.others(REMEMBERED_REQUESTS + 100);
    leader.clock = START.plus(BATCH_LIFETIME + BATCH_RETENTION);
    leader.others(1);
    assert_eq!(leader.send(&batch), first);

    leader.clock = leader.clock.plus(SECOND);
    leader.others(100 / EXPIRED_PER_ENTRY + 2);
    assert_eq!(leader.remembered(), REMEMBERED_REQUESTS);
    assert_eq!(leader.refused(&batch), leader.clock);
    assert_eq!(leader.value(), 1);
}

#[test]
fn a_clock_that_jumps_ahead_and_back_neither_repeats_a_batch_nor_stops_writes() {
    let mut leader = Leader::new(DEADLINE_VERSION);
    let batch = leader.increment(START);
    leader.send(&batch);
    leader.clock = START.plus(YEAR);
    leader.others(REMEMBERED_REQUESTS);
    leader.clock = START.plus(SECOND);
    let now = leader.refused(&batch);

    let renewed = leader.increment(now);
    assert!(leader.send(&renewed).outcome.is_ok());
    assert_eq!(leader.value(), 2);
    // The database's clock runs on, so replies still expire.
    leader.clock = leader.clock.plus(SECOND);
    assert_eq!(leader.refused(&batch), now.plus(SECOND));
}

#[test]
fn neither_senders_nor_reordered_entries_move_the_clock() {
    let mut leader = Leader::new(DEADLINE_VERSION);
    let early = leader.increment(START.plus(YEAR));
    for second in [2, 0, 2, 1, 2] {
        leader.clock = START.plus(second * SECOND);
        assert_eq!(leader.refused(&early), START.plus(2 * SECOND));
    }
    assert_eq!((leader.value(), leader.remembered()), (0, 0));
}

#[test]
fn a_reply_that_is_dropped_for_space_ends_its_deadline() {
    let mut leader = Leader::new(DEADLINE_VERSION);
    let batch = leader.increment(START);
    leader.send(&batch);
    leader.others(REMEMBERED_REQUESTS + 10);
    let fill = format!("UPDATE _devflow_retention SET bytes = {MAX_REPLY_BYTES}");
    (leader.machine.store.lock().connection.execute_batch(&fill)).unwrap();
    leader.others(1);
    assert!(leader.number("SELECT bytes FROM _devflow_retention") <= MAX_REPLY_BYTES);
    let now = leader.refused(&batch);
    let renewed = leader.increment(now);
    assert!(leader.send(&renewed).outcome.is_ok());
    assert_eq!(leader.value(), 2);
}

#[test]
fn ids_survive_the_upgrade_and_replicas_agree_however_they_group_entries() {
    let mut leader = Leader::new(17);
    let batch = leader.increment(START);
    let first = leader.send(&batch);
    // A new leader may not know yet that the version has risen.
    for (version, count) in [(18, 1), (17, REMEMBERED_REQUESTS), (18, 1)] {
        leader.version = version;
        leader.others(count);
        assert_eq!(leader.send(&batch), first);
    }
    leader.clock = START.plus(YEAR);
    leader.others(5);
    let counted = "SELECT sum(length(reply) + 64) FROM _devflow_requests";
    let stored = "SELECT bytes FROM _devflow_retention";
    assert_eq!(leader.number(stored), leader.number(counted));

    let directory = tempfile::tempdir().unwrap();
    for group in [&leader.log[..4], &leader.log[4..9000], &leader.log[9000..]] {
        let replica = SqliteMachine::open(directory.path()).unwrap();
        replica.apply(group, b"m").unwrap();
    }
    let replica = SqliteMachine::open(directory.path()).unwrap();
    assert_eq!(
        replica.state_hash().unwrap(),
        leader.machine.state_hash().unwrap()
    );
    assert_eq!(replica.reader().check().unwrap(), None);
}
