//! Removing deleted rows from a replica's files.
//!
//! `secure_delete` clears freed pages, and a checkpoint clears the [`unused`] bytes of each page that it copies. Deleted rows
//! are therefore left only in the write-ahead log, and in pages that it has yet to replace.

use std::fs::File;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rusqlite::{Connection, ErrorCode};

use super::checksums::{Checksums, PAGE_BYTES};
use super::connection::open_plain;
use super::{Store, check_format, directory, sync_wal, unused};
use crate::Fault;
use crate::integrity::SOUND;

/// How long a truncation of the write-ahead log waits for queries. Writes wait as long.
const READER_WAIT: Duration = Duration::from_millis(50);
/// The busy timeout with which rusqlite opens a connection.
const USUAL_WAIT: Duration = Duration::from_secs(5);

impl Store {
    /// Moves the write-ahead log into the database and empties it. Returns `false` if a reader or a snapshot still holds
    /// an earlier state.
    pub(crate) fn erase_deleted(&self) -> Result<bool, Fault> {
        let active = self.lock();
        let (Some(directory), Some(path)) = (self.directory(), self.state_path()) else {
            return Ok(true);
        };
        if active.stopped {
            return Err(Fault::Stopped);
        }
        if directory::has_other_copies(directory, self.number.load(Ordering::Acquire))? {
            return Ok(false);
        }
        let is_empty = truncate_wal(&active.connection).map_err(Fault::sqlite("checkpoint"))?;
        if is_empty {
            sync_wal(&path)?;
        }
        Ok(is_empty)
    }
}

fn truncate_wal(connection: &Connection) -> rusqlite::Result<bool> {
    connection.busy_timeout(READER_WAIT)?;
    let is_busy = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0));
    connection.busy_timeout(USUAL_WAIT)?;
    is_busy.map(|is_busy: bool| !is_busy)
}

/// Clears the unused bytes of a database that an earlier release or another program has written. Call it before opening a
/// connection.
///
/// A damaged database is left as it is, for the checks that follow.
pub(super) fn clear_foreign(path: &Path) -> Result<(), Fault> {
    if !path.exists() || Checksums::keep_if_current(path)? {
        return Ok(());
    }
    let connection = open_plain(path)?;
    let is_ready = check_format(&connection).is_ok()
        && match check_and_merge(&connection) {
            // Only this start can clear the file, so a full or failing disk must end it.
            Err(error)
                if matches!(
                    error.sqlite_error_code(),
                    Some(ErrorCode::DiskFull | ErrorCode::SystemIoFailure)
                ) =>
            {
                return Err(Fault::sqlite("checkpoint")(error));
            }
            result => matches!(result, Ok(true)),
        };
    drop(connection);
    if !is_ready {
        return Ok(());
    }
    let file = File::options().read(true).write(true).open(path);
    let file = file.map_err(Fault::file("open", path))?;
    unused::clear_file(path, &file)?;
    file.sync_data().map_err(Fault::file("sync", path))
}

/// Returns whether the database is sound and whole in its main file.
fn check_and_merge(connection: &Connection) -> rusqlite::Result<bool> {
    let verdict: String = connection.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))?;
    let page_bytes: usize = connection.pragma_query_value(None, "page_size", |row| row.get(0))?;
    Ok(verdict == SOUND && page_bytes == PAGE_BYTES && truncate_wal(connection)?)
}
