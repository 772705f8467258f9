//! The blocks and paths that pass a term's filter of n-grams.

use rusqlite::Connection;

use crate::error::Result;
use crate::limits::SORTED_CANDIDATES;
use crate::query::{Field, Term};
use crate::store::{BLOCK_BITS, SYMBOL_BITS, id_range, ids};

/// The number of contents or files, as a power of two, whose candidates are loaded together.
const CHUNK_BITS: u32 = 10;

/// An ordered set of row ids.
pub(super) enum IdSet<'a> {
    All,
    Listed(Vec<i64>),
    /// Too many to load for a first page. They are loaded in ranges, when they are needed.
    Chunked {
        select: &'static str,
        filter: &'a str,
        bits: u32,
        chunks: Vec<Option<Vec<i64>>>,
    },
}

const BLOCKS: &str = "SELECT rowid FROM block_grams WHERE block_grams MATCH ?1 \
                      AND rowid BETWEEN ?2 AND ?3 ORDER BY rowid LIMIT ?4";
const PATHS: &str = "SELECT rowid FROM path_grams WHERE path_grams MATCH ?1 \
                     AND rowid BETWEEN ?2 AND ?3 ORDER BY rowid LIMIT ?4";

impl<'a> IdSet<'a> {
    fn load(db: &Connection, select: &'static str, term: &'a Term, bits: u32) -> Result<Self> {
        let Some(filter) = term.pattern.filter.as_deref() else {
            return Ok(Self::All);
        };
        let first = ids(db, select, (filter, 0, i64::MAX, SORTED_CANDIDATES + 1))?;
        Ok(match first.len() <= SORTED_CANDIDATES {
            true => Self::Listed(first),
            false => Self::Chunked {
                select,
                filter,
                bits,
                chunks: Vec::new(),
            },
        })
    }

    /// Returns the ids in an inclusive range within one chunk, or `None` for all.
    fn within(&mut self, db: &Connection, [first, last]: [i64; 2]) -> Result<Option<&[i64]>> {
        let ids = match self {
            Self::All => return Ok(None),
            Self::Listed(ids) => ids,
            Self::Chunked {
                select,
                filter,
                bits,
                chunks,
            } => {
                let number = first >> *bits;
                if chunks.len() <= number as usize {
                    chunks.resize(number as usize + 1, None);
                }
                let chunk = &mut chunks[number as usize];
                if chunk.is_none() {
                    let [start, end] = id_range(number, *bits);
                    *chunk = Some(ids(db, select, (*filter, start, end, -1))?);
                }
                chunk.get_or_insert_default()
            }
        };
        let rest = &ids[ids.partition_point(|id| *id < first)..];
        let count = rest.iter().take_while(|id| **id <= last).count();
        Ok(Some(&rest[..count]))
    }

    fn has_any(&mut self, db: &Connection, range: [i64; 2]) -> Result<bool> {
        Ok(self.within(db, range)?.is_none_or(|ids| !ids.is_empty()))
    }

    /// Returns the number of ids, or a higher one if they are not listed.
    fn weight(&self) -> usize {
        match self {
            Self::Listed(ids) => ids.len(),
            Self::Chunked { .. } => 1 << 20,
            Self::All => 1 << 24,
        }
    }
}

/// The rows in which a term may match.
pub(super) struct Candidates<'a> {
    pub(super) blocks: IdSet<'a>,
    pub(super) paths: IdSet<'a>,
}

impl<'a> Candidates<'a> {
    pub(super) fn none() -> Self {
        Self {
            blocks: IdSet::Listed(Vec::new()),
            paths: IdSet::Listed(Vec::new()),
        }
    }

    pub(super) fn load(db: &Connection, term: &'a Term) -> Result<Self> {
        let mut candidates = Self::none();
        if let (Field::Symbol, Some(name)) = (term.field, &term.literal) {
            let select = "SELECT DISTINCT (id >> ?2) << ?3 FROM symbols WHERE name = ?1 ORDER BY 1";
            candidates.blocks = IdSet::Listed(ids(db, select, (name, SYMBOL_BITS, BLOCK_BITS))?);
        } else if term.field != Field::Path {
            candidates.blocks = IdSet::load(db, BLOCKS, term, CHUNK_BITS + BLOCK_BITS)?;
        }
        if matches!(term.field, Field::Path | Field::ContentOrPath) {
            candidates.paths = IdSet::load(db, PATHS, term, CHUNK_BITS)?;
        }
        Ok(candidates)
    }

    pub(super) fn weight(&self) -> usize {
        self.blocks.weight() + self.paths.weight()
    }

    pub(super) fn has_path(&mut self, db: &Connection, file: i64) -> Result<bool> {
        self.paths.has_any(db, [file, file])
    }

    pub(super) fn has_content(&mut self, db: &Connection, content: i64) -> Result<bool> {
        self.blocks.has_any(db, id_range(content, BLOCK_BITS))
    }

    /// Returns the blocks of a content in which the term may match.
    pub(super) fn blocks_of(
        &mut self,
        db: &Connection,
        content: i64,
        block_count: i64,
    ) -> Result<Vec<i64>> {
        let range = id_range(content, BLOCK_BITS);
        Ok(match self.blocks.within(db, range)? {
            Some(blocks) => blocks.to_vec(),
            None => (range[0]..range[0] + block_count).collect(),
        })
    }
}
