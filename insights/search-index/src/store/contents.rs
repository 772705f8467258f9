//! Adding and removing the contents of files.

use memchr::{memchr, memchr_iter, memmem};
use rusqlite::{Connection, OptionalExtension};
use zstd::bulk::Compressor;
use zstd::zstd_safe::CParameter;

use super::{BLOCK_BITS, BlobKey, Content, Index, SYMBOL_BITS, Writer, flags, id_range, ids};
use crate::error::Result;
use crate::grams;
use crate::limits::BLOCK_BYTES;

const COMPRESSION_LEVEL: i32 = 1;

/// A row of `contents`: the id, the flags and the number of blocks.
pub(super) type ContentRow = (i64, i64, i64);

pub(super) fn find(db: &Connection, key: &BlobKey) -> Result<Option<ContentRow>> {
    let select = "SELECT id, flags, block_count FROM contents WHERE object = ?1 AND variant = ?2";
    let mut select = db.prepare_cached(select)?;
    let found = select.query_row((&key.object, &key.variant), |row| row.try_into());
    Ok(found.optional()?)
}

impl Index {
    /// Returns whether a content is stored.
    pub fn has_content(&self, key: &BlobKey) -> Result<bool> {
        self.read(|db| Ok(find(db, key)?.is_some()))
    }
}

impl Writer<'_> {
    /// Stores contents, unless they are stored. A file without one is found only by its path.
    pub fn add_contents(&self, contents: &[(BlobKey, Option<Content>)]) -> Result<()> {
        let mut compressor = Compressor::new(COMPRESSION_LEVEL)?;
        compressor.set_parameter(CParameter::ChecksumFlag(true))?;
        // Only plain inserts of one row follow. Any other write makes FTS5 flush its buffer.
        for (key, content) in contents {
            if find(self.db, key)?.is_none() {
                self.add_content(key, content.as_ref(), &mut compressor)?;
            }
        }
        Ok(())
    }

    fn add_content(
        &self,
        key: &BlobKey,
        content: Option<&Content>,
        compressor: &mut Compressor<'_>,
    ) -> Result<()> {
        let text = content.map(|it| without_carriage_returns(&it.text));
        let blocks = split(text.as_deref().unwrap_or_default());
        let flags = content.map_or(flags::UNSEARCHED, |it| {
            i64::from(it.is_generated) * flags::GENERATED
        });
        self.execute(
            "INSERT INTO contents (object, variant, flags, block_count) VALUES (?1, ?2, ?3, ?4)",
            (&key.object, &key.variant, flags, blocks.len()),
        )?;
        let id = self.db.last_insert_rowid();
        self.execute("INSERT INTO unreferenced (content) VALUES (?1)", [id])?;
        let mut first_line = 1;
        for (block_id, block) in (id << BLOCK_BITS..).zip(blocks) {
            let data = compressor.compress(block.as_bytes())?;
            self.execute(
                "INSERT INTO content_blocks (id, first_line, size, data) VALUES (?1, ?2, ?3, ?4)",
                (block_id, first_line, block.len(), data),
            )?;
            let insert = "INSERT INTO block_grams (rowid, text) VALUES (?1, ?2)";
            self.execute(insert, (block_id, grams::document(block)))?;
            first_line += memchr_iter(b'\n', block.as_bytes()).count();
        }
        let [first, last] = id_range(id, SYMBOL_BITS);
        for (id, symbol) in (first..=last).zip(content.iter().flat_map(|it| &it.symbols)) {
            self.execute(
                "INSERT INTO symbols (id, name, kind, container, line) VALUES (?1, ?2, ?3, ?4, ?5)",
                (
                    id,
                    &symbol.name,
                    &symbol.kind,
                    &symbol.container,
                    symbol.line,
                ),
            )?;
        }
        Ok(())
    }

    /// Removes some contents that no file has. Returns whether there were any to check.
    pub(super) fn remove_unreferenced(&self) -> Result<bool> {
        let checked = ids(self.db, "SELECT content FROM unreferenced LIMIT 200", [])?;
        let mut removed_blocks = Vec::new();
        for &id in &checked {
            self.execute("DELETE FROM unreferenced WHERE content = ?1", [id])?;
            let select = "SELECT id FROM files WHERE content = ?1 LIMIT 1";
            if !ids(self.db, select, [id])?.is_empty() {
                continue;
            }
            let delete = "DELETE FROM content_blocks WHERE id BETWEEN ?1 AND ?2 RETURNING id";
            removed_blocks.extend(ids(self.db, delete, id_range(id, BLOCK_BITS))?);
            let delete = "DELETE FROM symbols WHERE id BETWEEN ?1 AND ?2";
            self.execute(delete, id_range(id, SYMBOL_BITS))?;
            self.execute("DELETE FROM contents WHERE id = ?1", [id])?;
        }
        for id in removed_blocks {
            self.execute("DELETE FROM block_grams WHERE rowid = ?1", [id])?;
        }
        Ok(!checked.is_empty())
    }

    /// Merges some segments of the n-gram tables, which drops deleted rows. Returns whether it did.
    pub(super) fn merge_grams(&self) -> Result<bool> {
        let before = self.db.total_changes();
        self.db.execute_batch(
            "INSERT INTO block_grams (block_grams, rank) VALUES ('merge', 500); \
             INSERT INTO path_grams (path_grams, rank) VALUES ('merge', 500)",
        )?;
        // Each command counts as one change.
        Ok(self.db.total_changes() - before > 2)
    }
}

/// Replaces CRLF by LF, so that `$` matches at the end of every line.
fn without_carriage_returns(text: &str) -> String {
    let (mut plain, mut start) = (String::with_capacity(text.len()), 0);
    for at in memmem::find_iter(text.as_bytes(), b"\r\n") {
        plain.push_str(&text[start..at]);
        start = at + 1;
    }
    plain + &text[start..]
}

/// Splits text into blocks of whole lines, few enough for [`BLOCK_BITS`].
fn split(mut text: &str) -> Vec<&str> {
    let least = BLOCK_BYTES.max(text.len() >> BLOCK_BITS);
    let mut blocks = Vec::new();
    while !text.is_empty() {
        let tail = text.as_bytes().get(least..).unwrap_or_default();
        let end = memchr(b'\n', tail).map_or(text.len(), |at| least + at + 1);
        let (block, rest) = text.split_at(end);
        blocks.push(block);
        text = rest;
    }
    blocks
}
