//! Searches.
//!
//! Files are ordered by what is known without reading them: tier, relevance, repository and path.
//! They are verified in that order, so a search can stop once its page is full.

mod candidates;
mod excerpt;
mod files;
mod matcher;
mod order;
mod symbols;
mod text;

use std::collections::HashMap;

use rusqlite::{Connection, Row};

use crate::error::Result;
use crate::store::flags;
use crate::{IndexError, Line, Query, Symbol};

/// A repository to search.
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// Its id in the index.
    pub id: i64,
    /// `owner/name`.
    pub name: String,
    /// Whether it is a fork.
    pub is_fork: bool,
    /// Whether it is archived.
    pub is_archived: bool,
}

/// A search.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    /// The query.
    pub query: &'a Query,
    /// The repositories, in the order of their rank.
    pub sources: &'a [Source],
    /// A [`Hits::next_cursor`] to continue from, or 0.
    pub cursor: u64,
    /// The number of results to skip.
    pub offset: u64,
    /// The most results to return.
    pub limit: u64,
    /// The most matching lines of each file.
    pub max_lines: usize,
    /// The number of lines before and after each matching line.
    pub context_lines: usize,
    /// Returns whether the time is up. It is called often.
    pub should_stop: &'a dyn Fn() -> bool,
}

/// A page of results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hits<T> {
    /// The page.
    pub items: Vec<T>,
    /// The number of results that were found, from the cursor on.
    pub total: u64,
    /// Whether there are no others.
    pub is_total_exact: bool,
    /// Where the next page of files starts.
    pub next_cursor: Option<u64>,
    /// Whether the page may lack results because they would take too long.
    pub timed_out: bool,
}

/// A file in a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hit {
    /// The id of its repository.
    pub repository: i64,
    /// The commit at which that is indexed.
    pub commit: Vec<u8>,
    /// Its path.
    pub path: String,
    /// The object id of its blob.
    pub object: Vec<u8>,
    /// Its language.
    pub language: Option<String>,
    /// Whether its content is stored.
    pub has_content: bool,
}

/// A file that matches a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileHit {
    /// The file.
    pub file: Hit,
    /// Matching lines and their context, in order.
    pub lines: Vec<Line>,
    /// The number of all its matching lines.
    pub matching_lines: u64,
}

/// A definition that matches a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SymbolHit {
    /// Its file.
    pub file: Hit,
    /// The definition.
    pub symbol: Symbol,
}

/// The columns of `files f` that [`Scope::read_file`] reads.
const FILE_COLUMNS: &str =
    "f.repository, f.id, f.tier, f.path, f.language, f.flags, f.content, f.block_count";

/// A row of `files`.
struct File {
    /// The position of its repository among the sources.
    source: usize,
    id: i64,
    tier: i64,
    path: String,
    language: Option<String>,
    flags: i64,
    content: i64,
    block_count: i64,
}

/// A request on one state of the index.
struct Scope<'a> {
    db: &'a Connection,
    request: Request<'a>,
    positions: HashMap<i64, usize>,
}

impl<'a> Scope<'a> {
    fn new(db: &'a Connection, request: Request<'a>) -> Self {
        let sources = request.sources.iter().enumerate();
        Self {
            db,
            request,
            positions: sources.map(|(at, source)| (source.id, at)).collect(),
        }
    }

    fn check_time(&self) -> Result<()> {
        match (self.request.should_stop)() {
            true => Err(IndexError::Stopped),
            false => Ok(()),
        }
    }

    /// Reads a row that starts with [`FILE_COLUMNS`], unless its repository is not searched.
    fn read_file(&self, row: &Row<'_>) -> Result<Option<File>> {
        let Some(&source) = self.positions.get(&row.get(0)?) else {
            return Ok(None);
        };
        Ok(Some(File {
            source,
            id: row.get(1)?,
            tier: row.get(2)?,
            path: row.get(3)?,
            language: row.get(4)?,
            flags: row.get(5)?,
            content: row.get(6)?,
            block_count: row.get(7)?,
        }))
    }

    fn hit(&self, file: &File) -> Result<Hit> {
        let repository = self.request.sources[file.source].id;
        let mut select = self.db.prepare_cached(
            "SELECT r.commit_id, c.object FROM indexed_repositories r, contents c \
             WHERE r.id = ?1 AND c.id = ?2",
        )?;
        let (commit, object): (Vec<u8>, Vec<u8>) =
            select.query_row([repository, file.content], |row| row.try_into())?;
        Ok(Hit {
            repository,
            commit,
            path: file.path.clone(),
            object,
            language: file.language.clone(),
            has_content: file.flags & flags::UNSEARCHED == 0,
        })
    }
}

/// Turns the end of the time into `true`.
fn was_stopped<T>(result: Result<T>) -> Result<bool> {
    match result {
        Ok(_) => Ok(false),
        Err(IndexError::Stopped) => Ok(true),
        Err(error) => Err(error),
    }
}
