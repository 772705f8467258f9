//! The file of the index, and its connections.

mod contents;
mod files;
mod rows;

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use platform_search::open_with_checksums;
use rusqlite::{Connection, OpenFlags, OptionalExtension};

pub use rows::{BlobKey, Content, FileChange, FileKind, NewFile, RepositoryState, Symbol, Totals};
pub(crate) use rows::{TIERS, flags};

use crate::error::Result;
use crate::limits::IDLE_READERS;

/// The version of the file's format. It also changes when files are classified or parsed differently.
pub const FORMAT: u32 = 3;

/// The low bits of a block's id, which number the blocks of one content.
pub(crate) const BLOCK_BITS: u32 = 8;

/// The low bits of a symbol's id, which number the symbols of one content.
pub(crate) const SYMBOL_BITS: u32 = 16;

/// Merges the full-text indexes, which drops the entries of deleted rows.
const OPTIMIZE: &str = "INSERT INTO block_grams (block_grams) VALUES ('optimize'); \
    INSERT INTO path_grams (path_grams) VALUES ('optimize')";

/// The mark that is 1 from [`Index::erase_deleted`] until the next file is removed.
const IS_ERASED: &str = "is_erased";

/// An index of files in repositories. Searches see its last commit, and never wait for a write.
#[derive(Debug)]
pub struct Index {
    path: PathBuf,
    readers: Mutex<Vec<Connection>>,
    writer: Mutex<Connection>,
}

/// A transaction that changes the index.
#[derive(Debug)]
pub struct Writer<'a> {
    db: &'a Connection,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the first and the last id of a content's blocks or symbols.
pub(crate) fn id_range(content: i64, bits: u32) -> [i64; 2] {
    [content << bits, ((content + 1) << bits) - 1]
}

impl Index {
    /// Opens the file, or creates it. The caller keeps files of different [`FORMAT`]s apart.
    pub fn open(path: &Path) -> Result<Self> {
        let writer = open_with_checksums(path, OpenFlags::default())?;
        writer.set_prepared_statement_cache_capacity(32);
        // A power failure may lose the last commits, which are then indexed again.
        writer.execute_batch(
            "PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; \
             PRAGMA synchronous = NORMAL; PRAGMA cache_size = -32768; \
             PRAGMA wal_autocheckpoint = 4096; PRAGMA journal_size_limit = 33554432",
        )?;
        if pragma(&writer, "user_version")? == 0 {
            let schema = include_str!("schema.sql");
            writer.execute_batch(&format!(
                "BEGIN; {schema} PRAGMA user_version = {FORMAT}; COMMIT"
            ))?;
        }
        Ok(Self {
            path: path.to_owned(),
            readers: Mutex::default(),
            writer: Mutex::new(writer),
        })
    }

    /// Returns the path of its file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    fn connect(&self) -> Result<Connection> {
        let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
        let reader = open_with_checksums(&self.path, flags)?;
        reader.execute_batch("PRAGMA cache_size = -16384")?;
        Ok(reader)
    }

    /// Runs `work` on one consistent state of the index.
    pub(crate) fn read<T>(&self, work: impl FnOnce(&Connection) -> Result<T>) -> Result<T> {
        let idle = lock(&self.readers).pop();
        let mut reader = idle.map_or_else(|| self.connect(), Ok)?;
        let result = work(&*reader.transaction()?);
        let mut readers = lock(&self.readers);
        if readers.len() < IDLE_READERS {
            readers.push(reader);
        }
        result
    }

    /// Runs `work` in a transaction, which is committed unless it fails.
    pub fn write<T>(&self, work: impl FnOnce(&Writer<'_>) -> Result<T>) -> Result<T> {
        let mut writer = lock(&self.writer);
        let transaction = writer.transaction()?;
        let result = work(&Writer { db: &transaction })?;
        transaction.commit()?;
        Ok(result)
    }

    /// Returns the bytes that it uses of its file.
    pub fn size(&self) -> Result<u64> {
        self.read(|db| {
            let pages = pragma(db, "page_count")? - pragma(db, "freelist_count")?;
            Ok(pages * pragma(db, "page_size")?)
        })
    }

    /// Returns a number that [`Writer::set_mark`] stored, or 0.
    pub fn mark(&self, name: &str) -> Result<u64> {
        self.read(|db| {
            let select = "SELECT value FROM marks WHERE name = ?1";
            let value = db.query_row(select, [name], |row| row.get(0));
            Ok(value.optional()?.unwrap_or(0))
        })
    }

    /// Does a bounded part of the work that frees space. Returns whether more remains.
    ///
    /// It removes the contents that no file has, so no other thread may be between adding a
    /// content and adding its file.
    pub fn compact(&self) -> Result<bool> {
        if self.write(|writer| Ok(writer.remove_unreferenced()? || writer.merge_grams()?))? {
            return Ok(true);
        }
        let writer = lock(&self.writer);
        // Each step frees one page.
        let mut vacuum = writer.prepare("PRAGMA incremental_vacuum(4096)")?;
        let mut steps = vacuum.query([])?;
        let mut has_freed = false;
        while steps.next()?.is_some() {
            has_freed = true;
        }
        Ok(has_freed)
    }

    /// Rewrites the file and empties its log, so that neither has a trace of deleted code. Like
    /// [`compact`](Self::compact), it must not run while contents are added. Searches continue.
    pub fn erase_deleted(&self) -> Result<()> {
        if self.mark(IS_ERASED)? == 1 {
            return Ok(());
        }
        while self.write(|writer| writer.remove_unreferenced())? {}
        let writer = lock(&self.writer);
        writer.execute_batch(OPTIMIZE)?;
        writer.execute_batch("VACUUM")?;
        let is_busy: bool =
            writer.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))?;
        if is_busy {
            let busy = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_BUSY);
            return Err(rusqlite::Error::SqliteFailure(busy, None).into());
        }
        Writer { db: &writer }.set_mark(IS_ERASED, 1)
    }

    /// Writes a copy that has no trace of deleted code, or of the repositories that may not be exported.
    pub fn export(&self, target: &Path) -> Result<()> {
        let vacuum = "VACUUM INTO ?1";
        self.connect()?
            .execute(vacuum, [target.to_string_lossy()])?;
        let copy = Self::open(target)?;
        lock(&copy.writer).execute_batch("PRAGMA secure_delete = ON")?;
        copy.write(|writer| {
            let select = "SELECT id FROM indexed_repositories WHERE is_exportable = 0";
            for repository in ids(writer.db, select, [])? {
                writer.remove_repository(repository)?;
            }
            Ok(())
        })?;
        while copy.write(|writer| writer.remove_unreferenced())? {}
        lock(&copy.writer).execute_batch(OPTIMIZE)?;
        while copy.compact()? {}
        // Unlike closing, this reports a failure to move the log into the file.
        lock(&copy.writer).execute_batch("PRAGMA journal_mode = DELETE")?;
        Ok(())
    }
}

impl Writer<'_> {
    /// Stores a number under a name.
    pub fn set_mark(&self, name: &str, value: u64) -> Result<()> {
        let upsert = "INSERT OR REPLACE INTO marks (name, value) VALUES (?1, ?2)";
        self.execute(upsert, (name, value))
    }

    fn execute(&self, sql: &str, parameters: impl rusqlite::Params) -> Result<()> {
        self.db.prepare_cached(sql)?.execute(parameters)?;
        Ok(())
    }
}

fn pragma(db: &Connection, name: &str) -> Result<u64> {
    Ok(db.pragma_query_value(None, name, |row| row.get(0))?)
}

/// Runs a query for one column of integers.
pub(crate) fn ids(
    db: &Connection,
    sql: &str,
    parameters: impl rusqlite::Params,
) -> Result<Vec<i64>> {
    let mut statement = db.prepare_cached(sql)?;
    let (mut rows, mut ids) = (statement.query(parameters)?, Vec::new());
    while let Some(row) = rows.next()? {
        ids.push(row.get(0)?);
    }
    Ok(ids)
}
