//! The index file.

use std::fs;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use rusqlite::{Connection, ErrorCode, OpenFlags, params};

use crate::text::content;
use crate::{Query, open_with_checksums};

/// The most matches of a search.
const MATCHES: u32 = 1_000_000;

/// The index keeps no copy of the text. A change of this layout needs a new file name.
const SETUP: &str = "
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
PRAGMA cache_size = -16384;
CREATE VIRTUAL TABLE IF NOT EXISTS documents
    USING fts5(words, content = '', contentless_delete = 1, tokenize = 'unicode61 remove_diacritics 2');
CREATE TABLE IF NOT EXISTS position (one INTEGER PRIMARY KEY, revision INTEGER, id INTEGER);
INSERT OR IGNORE INTO position VALUES (1, 0, 0);
";

/// The `user_version` of a file that holds no word of a removed document. Earlier releases leave it at 0.
const ERASED: i64 = 1;

/// Merges all segments, which drops the removed words, and rewrites the file without its unused space.
const ERASE: &str = "INSERT INTO documents (documents) VALUES ('optimize'); VACUUM;";

/// A failure of the index. Its file was discarded.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The file is damaged, or could not be read or written.
    #[error("use the search index")]
    Sqlite(#[from] rusqlite::Error),
    /// Its directory could not be created.
    #[error("create the directory of the search index")]
    Directory(#[from] std::io::Error),
}

impl SearchError {
    /// Returns whether the file was damaged.
    pub fn is_damage(&self) -> bool {
        let Self::Sqlite(error) = self else {
            return false;
        };
        matches!(
            error.sqlite_error_code(),
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase)
        )
    }
}

/// A place in the source's sequence of changes. An empty index is at the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// The revision of the last applied change.
    pub revision: i64,
    /// The id of its document, which orders the changes of one revision.
    pub id: i64,
}

/// The present content of a document.
#[derive(Clone, Debug)]
pub struct Document {
    /// Its id.
    pub id: i64,
    /// The group to which a search can be limited, such as a repository.
    pub scope: i64,
    /// Its texts. A document without any is removed.
    pub texts: Vec<String>,
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Matches {
    /// The ids of the documents, in ascending order.
    pub ids: Vec<i64>,
    /// The position of the index that was searched.
    pub position: Position,
}

/// A full-text index in one file.
#[derive(Debug)]
pub struct Index {
    path: PathBuf,
    connection: Mutex<Option<Connection>>,
}

impl Index {
    /// Creates a handle. The file is opened or created when it is first used.
    pub fn new(path: PathBuf) -> Self {
        let connection = Mutex::default();
        Self { path, connection }
    }

    /// Returns the position of the last applied change.
    pub fn position(&self) -> Result<Position, SearchError> {
        self.with_connection(|connection| position(connection))
    }

    /// Applies the changes between two positions at once. Does nothing unless the index is at `from`.
    pub fn apply(
        &self,
        from: Position,
        to: Position,
        mut documents: Vec<Document>,
    ) -> Result<(), SearchError> {
        // FTS5 writes a new segment whenever a row id is not above the previous one.
        documents.sort_unstable_by_key(|document| document.id);
        self.with_connection(|connection| {
            let transaction = connection.transaction()?;
            if position(&transaction)? != from {
                return Ok(());
            }
            let mut delete = transaction.prepare("DELETE FROM documents WHERE rowid = ?1")?;
            let mut removed = 0;
            for document in &documents {
                removed += delete.execute([document.id])?;
            }
            if removed > 0 {
                transaction.pragma_update(None, "user_version", 0)?;
            }
            let mut insert =
                transaction.prepare("INSERT INTO documents (rowid, words) VALUES (?1, ?2)")?;
            for document in documents.iter().filter(|it| !it.texts.is_empty()) {
                insert.execute(params![
                    document.id,
                    content(document.scope, &document.texts)
                ])?;
            }
            drop((delete, insert));
            transaction.execute(
                "UPDATE position SET revision = ?1, id = ?2",
                [to.revision, to.id],
            )?;
            transaction.commit()
        })
    }

    /// Finds the matching documents of one scope, or of all.
    pub fn search(&self, query: &Query, scope: Option<i64>) -> Result<Matches, SearchError> {
        self.with_connection(|connection| {
            let (mut ids, position) = (Vec::new(), position(connection)?);
            if let Some(expression) = query.expression(scope) {
                let select =
                    "SELECT rowid FROM documents WHERE documents MATCH ?1 ORDER BY rowid LIMIT ?2";
                let mut select = connection.prepare_cached(select)?;
                let rows = select.query_map(params![expression, MATCHES], |row| row.get(0))?;
                ids = rows.collect::<Result<_, _>>()?;
            }
            Ok(Matches { ids, position })
        })
    }

    /// Erases the words of removed and replaced documents from the files. Returns `false` if there were none.
    ///
    /// It rewrites the whole index, and searches wait meanwhile.
    pub fn erase_removed(&self) -> Result<bool, SearchError> {
        self.with_connection(|connection| {
            let version: i64 =
                connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
            if version == ERASED {
                return Ok(false);
            }
            connection.execute_batch(ERASE)?;
            connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))?;
            connection.pragma_update(None, "user_version", ERASED)?;
            Ok(true)
        })
    }

    /// Discards the index, for example because its source went back to an earlier state.
    pub fn clear(&self) {
        let mut slot = self
            .connection
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *slot = None;
        self.remove_files();
    }

    fn with_connection<T>(
        &self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T>,
    ) -> Result<T, SearchError> {
        let mut slot = self
            .connection
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let cached = slot.take().filter(|_| self.path.exists());
        let result = cached
            .map_or_else(|| self.open(), Ok)
            .and_then(|mut connection| {
                let value = work(&mut connection)?;
                *slot = Some(connection);
                Ok(value)
            });
        if let Err(error) = &result {
            tracing::warn!(?error, path = %self.path.display(), "discarding the search index");
            self.remove_files();
        }
        result
    }

    fn open(&self) -> Result<Connection, SearchError> {
        if let Some(directory) = self.path.parent() {
            fs::create_dir_all(directory)?;
        }
        let is_new = !self.path.exists();
        let connection = open_with_checksums(&self.path, OpenFlags::default())?;
        connection.execute_batch(SETUP)?;
        if is_new {
            connection.pragma_update(None, "user_version", ERASED)?;
        }
        Ok(connection)
    }

    fn remove_files(&self) {
        for suffix in ["-wal", "-shm", ""] {
            let mut path = self.path.clone().into_os_string();
            path.push(suffix);
            // A file that stays makes the next call fail, which reports it.
            let _ = fs::remove_file(path);
        }
    }
}

fn position(connection: &Connection) -> rusqlite::Result<Position> {
    connection.query_row("SELECT revision, id FROM position", [], |row| {
        let (revision, id) = (row.get(0)?, row.get(1)?);
        Ok(Position { revision, id })
    })
}
