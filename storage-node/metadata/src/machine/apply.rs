//! Applying a group of entries in one transaction.
//!
//! Each entry is a savepoint of the group's transaction, so that a refused one
//! leaves nothing. SQLite rolls the whole transaction back when it interrupts a
//! statement; an entry that runs for too long therefore restarts the group, now
//! with that entry known to be refused. What was computed before is computed
//! again, alike.
//!
//! A savepoint does not restore the free pages that its entry filled, so they would keep rows that no deletion can reach.
//! A group in which an entry was refused after it wrote therefore runs once more, without those entries.
//!
//! The count of instructions that decides this must not depend on the
//! connection's past: a [kept statement](crate::sql::plans) counts like a new one, and the lookup of
//! a batch's id, which is not counted, has made SQLite read the schema before.

use std::collections::BTreeMap;

use bytes::Bytes;
use rusqlite::Connection;
use storage_node_api::limits::MAX_STATEMENTS;
use storage_node_api::metadata::{Rows, Statement, WatchCursor};
use storage_node_api::query_cache::Tables;

use super::remember::Replies;
use super::{erase, migrate, set_marker};
use crate::command::{Entry, Timing};
use crate::limits::MAX_DIGESTED_BYTES;
use crate::rules::Rules;
use crate::sql::gate::Mode;
use crate::sql::statement::{Runner, Stop};
use crate::store::{Active, Store};
use crate::topics::Topics;
use crate::{Command, Fault, Refusal, Reply};

/// The entries of a group that an earlier run has refused and that do not run again, by their place.
type Refused = BTreeMap<usize, Refusal>;

/// Why statements changed nothing.
#[derive(Debug)]
pub(super) enum Failure {
    /// They are refused, alike on every replica.
    Refused(Refusal),
    /// The group cannot go on.
    Halt(Halt),
}

/// Why a group cannot go on.
#[derive(Debug)]
pub(super) enum Halt {
    /// The replica stops.
    Fault(Fault),
    /// The statement of this index runs for too long; it was interrupted.
    Exhausted(u32),
}

enum Group {
    Committed(Vec<Bytes>),
    /// It has to run again without these entries.
    Repeat(Refused),
}

pub(super) fn apply(
    active: &mut Active,
    store: &Store,
    entries: &[(u64, Option<Bytes>)],
    marker: &[u8],
) -> Result<Vec<Bytes>, Fault> {
    if active.stopped {
        return Err(Fault::Stopped);
    }
    let applied = decode(entries).and_then(|commands| {
        let replies = repeat(active, store, &commands, marker)?;
        publish(&store.topics, &commands, &replies);
        Ok(replies)
    });
    active.stopped = applied.is_err();
    applied
}

/// Wakes the watchers of the batches that committed.
fn publish(topics: &Topics, commands: &[(u64, Option<Entry>)], replies: &[Bytes]) {
    for ((_, entry), reply) in commands.iter().zip(replies) {
        if let Some(entry) = entry
            && !entry.topics.is_empty()
            && let Ok(Reply {
                index,
                outcome: Ok(_),
            }) = Reply::decode(reply)
        {
            for topic in &entry.topics {
                topics.publish(topic, WatchCursor(index));
            }
        }
    }
}

fn decode(entries: &[(u64, Option<Bytes>)]) -> Result<Vec<(u64, Option<Entry>)>, Fault> {
    let decode = |(index, bytes): &(u64, Option<Bytes>)| {
        let command = bytes.as_deref().map(Entry::decode).transpose();
        match command {
            Ok(command) => Ok((*index, command)),
            Err(source) => Err(Fault::Entry {
                index: *index,
                source,
            }),
        }
    };
    entries.iter().map(decode).collect()
}

/// Applies the group until a run commits.
fn repeat(
    active: &Active,
    store: &Store,
    commands: &[(u64, Option<Entry>)],
    marker: &[u8],
) -> Result<Vec<Bytes>, Fault> {
    let mut refused = Refused::new();
    loop {
        let more = match group(active, store, commands, marker, &refused) {
            Ok(Group::Committed(replies)) => return Ok(replies),
            Ok(Group::Repeat(more)) => Ok(more),
            Err(fault) => Err(fault),
        };
        roll_back(active)?;
        refused.extend(more?);
    }
}

/// Ends the transaction, unless SQLite has, and drops the plans if that may have undone a migration.
fn roll_back(active: &Active) -> Result<(), Fault> {
    let connection = &active.connection;
    let schema = || pragma(connection, "schema_version").ok();
    let mut before = None;
    if !connection.is_autocommit() {
        before = schema();
        let rolled_back = connection.execute_batch("ROLLBACK");
        rolled_back.map_err(Fault::sqlite("roll back"))?;
    }
    if before.is_none() || before != schema() {
        active.gate.forget_plans(connection);
    }
    Ok(())
}

fn pragma(connection: &Connection, name: &str) -> Result<i64, Fault> {
    let value = connection.pragma_query_value(None, name, |row| row.get(0));
    value.map_err(Fault::sqlite("read the header of"))
}

fn group(
    active: &Active,
    store: &Store,
    commands: &[(u64, Option<Entry>)],
    marker: &[u8],
    refused: &Refused,
) -> Result<Group, Fault> {
    let connection = &active.connection;
    connection
        .execute_batch("BEGIN IMMEDIATE")
        .map_err(Fault::sqlite("begin to write"))?;
    let mut replies = Vec::with_capacity(commands.len());
    let mut remembered = Replies::load(active)?;
    let mut changed = Tables::default();
    let mut undone = Refused::new();
    for (entry, (index, command)) in commands.iter().enumerate() {
        let mut refusal = refused.get(&entry).cloned();
        let reply = match command {
            None => Ok(Bytes::new()),
            Some(command) => apply_entry(
                active,
                &mut remembered,
                *index,
                command,
                &mut refusal,
                &mut changed,
            ),
        };
        match reply {
            Ok(reply) => replies.push(reply),
            Err(Halt::Exhausted(statement)) => {
                let message = "the statement takes too long".to_owned();
                undone.insert(entry, Refusal::Statement { statement, message });
                return Ok(Group::Repeat(undone));
            }
            Err(Halt::Fault(fault)) => return Err(fault),
        }
        if !refused.contains_key(&entry) {
            undone.extend(refusal.map(|refusal| (entry, refusal)));
        }
    }
    if !undone.is_empty() {
        return Ok(Group::Repeat(undone));
    }
    remembered.save()?;
    (active.gate.take_written().add(connection, &mut changed))
        .map_err(Fault::sqlite("look up the written rows of"))?;
    set_marker(connection, marker).map_err(Fault::sqlite("write the marker of"))?;
    let _change = store.results.begin_change(&changed);
    connection
        .execute_batch("COMMIT")
        .map_err(Fault::sqlite("commit to"))?;
    Ok(Group::Committed(replies))
}

fn apply_entry(
    active: &Active,
    replies: &mut Replies<'_>,
    index: u64,
    entry: &Entry,
    refusal: &mut Option<Refusal>,
    changed: &mut Tables,
) -> Result<Bytes, Halt> {
    let rules = entry.rules;
    let (module, migration) = match &entry.command {
        Command::Execute { id, statements } => {
            if let Some(through) = erase::parse(statements).filter(|_| entry.timing.is_some()) {
                replies.erase(through)?;
                let outcome = Ok(vec![Rows::default()]);
                return Ok(Reply { index, outcome }.encode());
            }
            let run = || run(active, rules, statements, changed);
            let run = || savepoint(&active.connection, refusal, run);
            return execute_once(replies, index, &id.0, entry.timing, run);
        }
        Command::Migrate(migration) => (None, migration),
        Command::MigrateModule(step) => (Some(step.module.as_str()), &step.migration),
    };
    let run = || migrate::run(active, rules, module, migration);
    let outcome = savepoint(&active.connection, refusal, run)?;
    active.gate.forget_plans(&active.connection);
    *changed = Tables::All;
    Ok(Reply { index, outcome }.encode())
}

/// Runs a batch, unless its id was seen before or its deadline forbids it, and remembers what came of it.
fn execute_once(
    replies: &mut Replies<'_>,
    index: u64,
    id: &[u8; 16],
    timing: Option<Timing>,
    run: impl FnOnce() -> Result<Result<Vec<Rows>, Refusal>, Halt>,
) -> Result<Bytes, Halt> {
    if let Some(timing) = timing {
        replies.follow(timing)?;
    }
    if let Some(reply) = replies.recall(id)? {
        return Ok(reply);
    }
    let deadline = timing.and_then(|it| it.deadline);
    if let Some(refusal) = replies.refusal(deadline) {
        let outcome = Err(refusal);
        return Ok(Reply { index, outcome }.encode());
    }
    let outcome = run()?;
    let reply = Reply { index, outcome }.encode();
    replies.remember(id, &reply, deadline)?;
    Ok(reply)
}

fn run(
    active: &Active,
    rules: &'static Rules,
    statements: &[Statement],
    changed: &mut Tables,
) -> Result<Vec<Rows>, Failure> {
    if statements.len() > MAX_STATEMENTS {
        let message = format!("a batch has at most {MAX_STATEMENTS} statements");
        return Err(Failure::Refused(Refusal::Statement {
            statement: 0,
            message,
        }));
    }
    active.gate.allow_ops(rules.batch_ops);
    let mut runner = Runner {
        connection: &active.connection,
        gate: &active.gate,
        mode: Mode::Batch,
        rules,
        tables: changed,
        bytes_left: rules.result_bytes,
    };
    let mut results = Vec::with_capacity(statements.len());
    for (statement, position) in statements.iter().zip(0..) {
        // Digested rows are not returned, so they have a limit of their own.
        let saved = statement
            .is_digested()
            .then(|| std::mem::replace(&mut runner.bytes_left, MAX_DIGESTED_BYTES));
        let rows = runner
            .run(statement)
            .map_err(|stop| Failure::of(stop, position))?;
        runner.bytes_left = saved.unwrap_or(runner.bytes_left);
        results.push(check_guard(statement, position, rows)?);
    }
    Ok(results)
}

fn check_guard(statement: &Statement, position: u32, rows: Rows) -> Result<Rows, Failure> {
    let Some(guard) = statement.guard else {
        return Ok(rows);
    };
    guard.check(rows).map_err(|found| {
        Failure::Refused(Refusal::Guard {
            statement: position,
            found,
        })
    })
}

/// Runs `change` so that it leaves nothing unless it succeeds.
///
/// If `skip` is set, it returns that refusal instead. It sets `skip` if a refused change may have written to free pages.
fn savepoint(
    connection: &Connection,
    skip: &mut Option<Refusal>,
    change: impl FnOnce() -> Result<Vec<Rows>, Failure>,
) -> Result<Result<Vec<Rows>, Refusal>, Halt> {
    if let Some(refusal) = skip {
        return Ok(Err(refusal.clone()));
    }
    let changes = connection.total_changes();
    let sql = |sql| {
        connection
            .execute_batch(sql)
            .map_err(Fault::sqlite("mark an entry in"))
    };
    sql("SAVEPOINT entry")?;
    match change() {
        Ok(results) => {
            sql("RELEASE entry")?;
            Ok(Ok(results))
        }
        Err(Failure::Refused(refusal)) => {
            sql("ROLLBACK TO entry; RELEASE entry")?;
            // SQLite does not count the changes of a statement that failed partway.
            let may_have_written =
                !matches!(refusal, Refusal::Guard { .. }) || connection.total_changes() != changes;
            if may_have_written && pragma(connection, "freelist_count")? > 0 {
                *skip = Some(refusal.clone());
            }
            Ok(Err(refusal))
        }
        Err(Failure::Halt(halt)) => Err(halt),
    }
}

impl Failure {
    /// What the end of the statement of this index means for its entry.
    pub(super) fn of(stop: Stop, statement: u32) -> Self {
        Self::Refused(match stop {
            Stop::Constraint { kind, what } => Refusal::Constraint {
                statement,
                kind,
                what,
            },
            Stop::Bad(message) => Refusal::Statement { statement, message },
            Stop::TooManyRows => Refusal::Statement {
                statement,
                message: "the statement returns too many rows; read in pages".to_owned(),
            },
            Stop::Exhausted => return Self::Halt(Halt::Exhausted(statement)),
            Stop::Fault(source) => {
                return Fault::Sqlite {
                    doing: "run a statement on",
                    source,
                }
                .into();
            }
        })
    }
}

impl From<Fault> for Failure {
    fn from(fault: Fault) -> Self {
        Self::Halt(fault.into())
    }
}

impl From<Fault> for Halt {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}
