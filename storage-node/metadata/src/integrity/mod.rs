//! Finding damage in a database, in time proportional to its size.
//!
//! `PRAGMA integrity_check` looks up every row in every index, so its cost per row grows with the
//! database. [`check`] runs `PRAGMA quick_check`, which is the same without those lookups, and then
//! reads each table and each index once from start to end. An index must be in order, unique if it
//! is declared so, and have the same sum of entry hashes as the rows of its table.
//!
//! That comparison can only clear a table. If it finds a difference or cannot read an index,
//! `integrity_check` of that table decides, so only SQLite ever reports damage.

mod compare;
mod indexes;

use rusqlite::Connection;

use crate::sql::schema::{quote, tables};

/// The verdict of SQLite's checks on a sound database.
pub(crate) const SOUND: &str = "ok";

/// Returns [`SOUND`], or a description of the first damage.
pub(crate) fn check(connection: &Connection) -> Result<String, rusqlite::Error> {
    let transaction = connection.unchecked_transaction()?;
    let mut verdict = first_line(&transaction, "PRAGMA quick_check(1)")?;
    if verdict != SOUND {
        return Ok(verdict);
    }
    for table in tables(&transaction)? {
        if !matches!(compare::indexes_match(&transaction, &table), Ok(true)) {
            let pragma = format!("PRAGMA integrity_check({})", quote(&table));
            verdict = first_line(&transaction, &pragma)?;
        }
        if verdict != SOUND {
            break;
        }
    }
    Ok(verdict)
}

/// Like [`check`], with all of SQLite's own lookups.
pub(crate) fn check_by_lookups(connection: &Connection) -> Result<String, rusqlite::Error> {
    first_line(connection, "PRAGMA integrity_check(1)")
}

fn first_line(connection: &Connection, pragma: &str) -> Result<String, rusqlite::Error> {
    connection.query_row(pragma, [], |row| row.get(0))
}

#[cfg(test)]
mod tests;
