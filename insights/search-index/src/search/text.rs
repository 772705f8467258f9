//! Reads the blocks and definitions of one content at a time.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use memchr::memchr_iter;
use rusqlite::{Connection, Row};
use zstd::bulk::Decompressor;

use crate::error::Result;
use crate::store::{BLOCK_BITS, SYMBOL_BITS, id_range, ids};
use crate::{IndexError, Symbol};

/// Consecutive lines of a content.
pub(super) struct Block {
    pub(super) first_line: u32,
    /// The lines, without the last line break.
    pub(super) text: Vec<u8>,
    line_ends: OnceCell<Vec<usize>>,
}

impl Block {
    fn line_ends(&self) -> &[usize] {
        self.line_ends.get_or_init(|| {
            let breaks = memchr_iter(b'\n', &self.text);
            breaks.chain([self.text.len()]).collect()
        })
    }

    /// Returns the number of the line that has an offset.
    pub(super) fn line_at(&self, offset: usize) -> u32 {
        self.first_line + self.line_ends().partition_point(|end| *end < offset) as u32
    }

    /// Returns the offsets of a line, if it is in this block.
    pub(super) fn line(&self, number: u32) -> Option<Range<usize>> {
        let (ends, index) = (self.line_ends(), number.checked_sub(self.first_line)?);
        let end = *ends.get(index as usize)?;
        Some(index.checked_sub(1).map_or(0, |it| ends[it as usize] + 1)..end)
    }
}

pub(super) struct TextReader<'a> {
    db: &'a Connection,
    decompressor: Decompressor<'static>,
    /// The blocks of the content that was read last.
    cached: BTreeMap<i64, Rc<Block>>,
    last_used: Option<(i64, Rc<Block>)>,
    /// The number of blocks that were decompressed.
    pub(super) blocks_read: u64,
}

impl<'a> TextReader<'a> {
    pub(super) fn new(db: &'a Connection) -> Result<Self> {
        Ok(Self {
            db,
            decompressor: Decompressor::new()?,
            cached: BTreeMap::new(),
            last_used: None,
            blocks_read: 0,
        })
    }

    pub(super) fn block(&mut self, id: i64) -> Result<Rc<Block>> {
        let content = id >> BLOCK_BITS;
        if self.last_used.as_ref().is_some_and(|it| it.0 != content) {
            self.cached.clear();
        }
        let block = match self.cached.get(&id) {
            Some(block) => Rc::clone(block),
            None => Rc::new(self.decompress(id)?),
        };
        self.cached.insert(id, Rc::clone(&block));
        self.last_used = Some((content, Rc::clone(&block)));
        Ok(block)
    }

    fn decompress(&mut self, id: i64) -> Result<Block> {
        let select = "SELECT first_line, size, data FROM content_blocks WHERE id = ?1";
        let mut select = self.db.prepare_cached(select)?;
        let mut rows = select.query([id])?;
        let row = rows.next()?.ok_or(IndexError::MissingRow)?;
        let data = row.get_ref(2)?.as_blob().map_err(rusqlite::Error::from)?;
        let mut text = self.decompressor.decompress(data, row.get(1)?)?;
        text.pop_if(|last| *last == b'\n');
        self.blocks_read += 1;
        Ok(Block {
            first_line: row.get(0)?,
            text,
            line_ends: OnceCell::new(),
        })
    }

    /// Returns the block that has a line, and the line's offsets.
    pub(super) fn line(
        &mut self,
        content: i64,
        number: u32,
    ) -> Result<Option<(Rc<Block>, Range<usize>)>> {
        if let Some((owner, block)) = &self.last_used
            && *owner == content
            && let Some(range) = block.line(number)
        {
            return Ok(Some((Rc::clone(block), range)));
        }
        let select = "SELECT id FROM content_blocks WHERE id BETWEEN ?1 AND ?2 AND first_line <= ?3 \
                      ORDER BY id DESC LIMIT 1";
        let [first, last] = id_range(content, BLOCK_BITS);
        let Some(id) = ids(self.db, select, (first, last, number))?.pop() else {
            return Ok(None);
        };
        let block = self.block(id)?;
        Ok(block.line(number).map(|range| (block, range)))
    }

    /// Returns a content's definitions: all, or those of one name in any case.
    pub(super) fn symbols(&self, content: i64, name: Option<&str>) -> Result<Vec<Symbol>> {
        let mut select = self.db.prepare_cached(
            "SELECT name, kind, container, line FROM symbols \
             WHERE id BETWEEN ?1 AND ?2 AND (?3 IS NULL OR name = ?3)",
        )?;
        let [first, last] = id_range(content, SYMBOL_BITS);
        let symbols = select.query_map((first, last, name), |row| read_symbol(row, 0))?;
        Ok(symbols.collect::<rusqlite::Result<_>>()?)
    }
}

/// Reads a name, a kind, a container and a line, starting at a column.
pub(super) fn read_symbol(row: &Row<'_>, first: usize) -> rusqlite::Result<Symbol> {
    Ok(Symbol {
        name: row.get(first)?,
        kind: row.get(first + 1)?,
        container: row.get(first + 2)?,
        line: row.get(first + 3)?,
    })
}
