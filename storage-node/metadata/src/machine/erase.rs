//! Erasing stored results, which may repeat the text of rows that have since been deleted.
//!
//! They are replicated state, so a batch of one reserved statement erases them. Their ids stay: a retry does not run again,
//! and learns only that its effect is unknown.

use rusqlite::Connection;
use storage_node_api::metadata::{Rows, Statement, Value};

use crate::{Refusal, Reply};

/// The reserved statement. Below machine version 18 it is refused like any other that is not SQL.
const ERASE_RESULTS: &str = "ERASE RESULTS THROUGH $1";

/// A stored result that holds text or bytes.
#[derive(Debug)]
pub(crate) struct StoredResult {
    sequence: i64,
    index: u64,
    bytes: usize,
}

pub(crate) fn statement(through: u64) -> Statement {
    Statement::new(ERASE_RESULTS, [Value::Integer(through.cast_signed())])
}

/// Returns the log index that the batch names, if it consists of the reserved statement.
pub(super) fn parse(statements: &[Statement]) -> Option<u64> {
    let [statement] = statements else {
        return None;
    };
    match (&*statement.sql, &*statement.params) {
        (ERASE_RESULTS, [Value::Integer(through)]) => u64::try_from(*through).ok(),
        _ => None,
    }
}

/// Finds the results up to a log index that hold text or bytes.
pub(crate) fn find(connection: &Connection, through: u64) -> rusqlite::Result<Vec<StoredResult>> {
    let mut select =
        connection.prepare("SELECT sequence, reply FROM _devflow_requests ORDER BY sequence")?;
    let (mut rows, mut found) = (select.query([])?, Vec::new());
    while let Some(row) = rows.next()? {
        let bytes: Vec<u8> = row.get(1)?;
        let Ok(Reply { index, outcome }) = Reply::decode(&bytes) else {
            continue;
        };
        if index > through {
            break;
        }
        if outcome.is_ok_and(|results| results.iter().any(has_content)) {
            found.push(StoredResult {
                sequence: row.get(0)?,
                index,
                bytes: bytes.len(),
            });
        }
    }
    Ok(found)
}

fn has_content(rows: &Rows) -> bool {
    let mut values = rows.rows.iter().flatten();
    values.any(|value| matches!(value, Value::Text(_) | Value::Blob(_)))
}

/// Erases the results up to a log index, and returns by how many bytes they shrank.
pub(super) fn erase(connection: &Connection, through: u64) -> rusqlite::Result<u64> {
    let mut update =
        connection.prepare("UPDATE _devflow_requests SET reply = ?1 WHERE sequence = ?2")?;
    let mut freed = 0;
    for result in find(connection, through)? {
        let erased = Reply {
            index: result.index,
            outcome: Err(Refusal::Erased),
        };
        let erased = erased.encode();
        update.execute((&erased[..], result.sequence))?;
        freed += result.bytes.saturating_sub(erased.len()) as u64;
    }
    Ok(freed)
}
