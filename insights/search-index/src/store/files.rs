//! Changing the files of repositories.

use rusqlite::{Connection, OptionalExtension};

use super::rows::tier;
use super::{FileChange, Index, NewFile, RepositoryState, Totals, Writer, contents, flags, ids};
use crate::IndexError;
use crate::error::Result;
use crate::grams;

impl Index {
    /// Returns the ids of all repositories.
    pub fn repositories(&self) -> Result<Vec<i64>> {
        self.read(|db| ids(db, "SELECT id FROM indexed_repositories", []))
    }

    /// Returns the commit at which a repository is indexed.
    pub fn repository(&self, id: i64) -> Result<Option<(RepositoryState, Totals)>> {
        self.read(|db| find(db, id))
    }
}

fn find(db: &Connection, id: i64) -> Result<Option<(RepositoryState, Totals)>> {
    let mut select = db.prepare_cached(
        "SELECT stamp, commit_id, tree_id, is_truncated, is_exportable, unsearched \
         FROM indexed_repositories WHERE id = ?1",
    )?;
    let found = select.query_row([id], |row| {
        let state = RepositoryState {
            id,
            stamp: row.get(0)?,
            commit: row.get(1)?,
            tree: row.get(2)?,
            is_truncated: row.get(3)?,
            is_exportable: row.get(4)?,
        };
        let unsearched = row.get(5)?;
        Ok((state, Totals { unsearched }))
    });
    Ok(found.optional()?)
}

impl Writer<'_> {
    /// Moves a repository to another commit, given the files that differ from the stored one.
    pub fn update_repository(
        &self,
        state: &RepositoryState,
        changes: &[FileChange],
    ) -> Result<Totals> {
        // The tiers are listed so that the index on the path is used.
        let select = "SELECT id FROM files WHERE repository = ?1 AND tier IN (0, 1, 2, 3, 4) \
                      AND path = ?2";
        let mut replaced = Vec::new();
        for change in changes {
            replaced.extend(ids(self.db, select, (state.id, &change.path))?);
        }
        self.remove_files(replaced)?;
        let last = self.last_file()?;
        for change in changes {
            if let Some(file) = &change.file {
                self.add_file(state.id, &change.path, file)?;
            }
        }
        self.finish(state, last)
    }

    /// Gives a repository the files of another that is at the same commit, such as its origin.
    /// Returns `None` if there is none. Only the id, the stamp, the commit and the permission to
    /// export are taken from `state`.
    pub fn copy_repository(
        &self,
        state: &RepositoryState,
    ) -> Result<Option<(RepositoryState, Totals)>> {
        let select =
            "SELECT id FROM indexed_repositories WHERE commit_id = ?1 AND id <> ?2 LIMIT 1";
        let origin = ids(self.db, select, (&state.commit, state.id))?.pop();
        let Some((origin, _)) = origin.map(|id| find(self.db, id)).transpose()?.flatten() else {
            return Ok(None);
        };
        self.remove_repository(state.id)?;
        let last = self.last_file()?;
        self.execute(
            "INSERT INTO files (repository, tier, path, name, language, flags, content, block_count) \
             SELECT ?1, tier, path, name, language, flags, content, block_count \
             FROM files WHERE repository = ?2",
            [state.id, origin.id],
        )?;
        let state = RepositoryState {
            tree: origin.tree,
            is_truncated: origin.is_truncated,
            ..state.clone()
        };
        let totals = self.finish(&state, last)?;
        Ok(Some((state, totals)))
    }

    /// Changes only the stamp of a repository.
    pub fn set_stamp(&self, id: i64, stamp: &str) -> Result<()> {
        let update = "UPDATE indexed_repositories SET stamp = ?2 WHERE id = ?1";
        self.execute(update, (id, stamp))
    }

    /// Removes a repository. Returns whether it was stored.
    pub fn remove_repository(&self, id: i64) -> Result<bool> {
        let select = "SELECT id FROM files WHERE repository = ?1";
        self.remove_files(ids(self.db, select, [id])?)?;
        let delete = "DELETE FROM indexed_repositories WHERE id = ?1 RETURNING id";
        Ok(!ids(self.db, delete, [id])?.is_empty())
    }

    fn last_file(&self) -> Result<i64> {
        let select = "SELECT id FROM files ORDER BY id DESC LIMIT 1";
        Ok(ids(self.db, select, [])?.pop().unwrap_or(0))
    }

    fn remove_files(&self, mut files: Vec<i64>) -> Result<()> {
        // FTS5 is fastest with rising ids, and without other writes in between.
        files.sort_unstable();
        files.dedup();
        if !files.is_empty() {
            self.set_mark(super::IS_ERASED, 0)?;
        }
        for &id in &files {
            let mark = "INSERT OR IGNORE INTO unreferenced SELECT content FROM files WHERE id = ?1";
            self.execute(mark, [id])?;
            self.execute("DELETE FROM files WHERE id = ?1", [id])?;
        }
        for id in files {
            self.execute("DELETE FROM path_grams WHERE rowid = ?1", [id])?;
        }
        Ok(())
    }

    fn add_file(&self, repository: i64, path: &str, file: &NewFile) -> Result<()> {
        let content = contents::find(self.db, &file.blob)?;
        let (content, flags, blocks) = content.ok_or(IndexError::MissingRow)?;
        let (flags, language) = (flags | file.kind.flags(), &file.language);
        let (name, tier) = (path.rsplit('/').next(), tier(flags));
        self.execute(
            "INSERT INTO files (repository, tier, path, name, language, flags, content, block_count) \
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
            (repository, tier, path, name, language, flags, content, blocks),
        )?;
        self.execute("DELETE FROM unreferenced WHERE content = ?1", [content])
    }

    /// Stores a repository's row, and indexes the paths of the files after `last`.
    fn finish(&self, state: &RepositoryState, last: i64) -> Result<Totals> {
        let select = "SELECT id, path FROM files WHERE id > ?1 ORDER BY id";
        let mut select = self.db.prepare_cached(select)?;
        let mut added = select.query([last])?;
        while let Some(row) = added.next()? {
            let (id, path): (i64, String) = row.try_into()?;
            let insert = "INSERT INTO path_grams (rowid, text) VALUES (?1, ?2)";
            self.execute(insert, (id, grams::document(&path)))?;
        }
        let count = "SELECT count(*) FROM files WHERE repository = ?1 AND (flags & ?2) <> 0";
        let parameters = [state.id, flags::UNSEARCHED];
        let unsearched: u64 = self.db.query_row(count, parameters, |row| row.get(0))?;
        self.execute(
            "INSERT OR REPLACE INTO indexed_repositories \
             (id, stamp, commit_id, tree_id, is_truncated, is_exportable, unsearched) \
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
            (
                state.id,
                &state.stamp,
                &state.commit,
                &state.tree,
                state.is_truncated,
                state.is_exportable,
                unsearched,
            ),
        )?;
        Ok(Totals { unsearched })
    }
}
