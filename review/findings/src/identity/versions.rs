//! The versions of files that findings are followed through. All functions block.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{DiffOptions, Mode, Services};
use scan_core::TextFile;

use super::lines::{Successor, follow};
use crate::files::{read_blob, tree_of};

/// The largest file in which a source places findings on lines.
const FILE_BYTES: u64 = 16 << 20;

/// The most decoded files that are kept.
const CACHED_FILES: usize = 4;

/// The most commits that one report is compared with to find renamed files.
const RENAME_SEARCHES: usize = 100;

/// A reader of files that remembers its latest results.
pub(super) struct Versions<'a> {
    services: &'a dyn Services,
    /// The commit that renames lead to.
    head: ObjectId,
    files: HashMap<ObjectId, Option<Rc<TextFile>>>,
    /// The blobs that `successors` belongs to.
    compared: Option<[ObjectId; 2]>,
    successors: HashMap<u32, Successor>,
    /// The commits that `renames` was filled from.
    searched: HashSet<ObjectId>,
    renames: HashMap<String, String>,
}

impl<'a> Versions<'a> {
    pub(super) fn new(services: &'a dyn Services, head: ObjectId) -> Self {
        Self {
            services,
            head,
            files: HashMap::new(),
            compared: None,
            successors: HashMap::new(),
            searched: HashSet::new(),
            renames: HashMap::new(),
        }
    }

    /// Returns the blob at a path, unless there is none or the commit has been pruned.
    pub(super) fn blob(
        &self,
        commit: Option<ObjectId>,
        path: &str,
    ) -> Result<Option<ObjectId>, ReadError> {
        let objects = self.services.objects();
        let Some(commit) = commit.filter(|_| !path.is_empty()) else {
            return Ok(None);
        };
        match tree_of(objects, &commit)
            .and_then(|tree| objects.entry_at_path(&tree, path.as_bytes()))
        {
            Err(ReadError::Missing { .. }) => Ok(None),
            entry => Ok(entry?
                .filter(|it| Mode::of(it.mode).is_file() && objects.contains(&it.id))
                .map(|it| it.id)),
        }
    }

    /// Returns the text of a blob, unless it is binary or too large.
    pub(super) fn text(&mut self, blob: ObjectId) -> Result<Option<Rc<TextFile>>, ReadError> {
        if let Some(file) = self.files.get(&blob) {
            return Ok(file.clone());
        } else if self.files.len() == CACHED_FILES {
            self.files.clear();
        }
        let file = read_blob(self.services.objects(), "", &blob, FILE_BYTES)?;
        let file = file.ok().map(Rc::new);
        self.files.insert(blob, file.clone());
        Ok(file)
    }

    /// Returns the [anchor](TextFile::anchor) of a line, if a blob has that line.
    pub(super) fn anchor(
        &mut self,
        blob: Option<ObjectId>,
        line: u32,
    ) -> Result<Option<String>, ReadError> {
        let file = blob.map(|it| self.text(it)).transpose()?.flatten();
        let file = file.filter(|it| (1..=it.line_count()).contains(&line));
        Ok(file.map(|it| it.anchor(line)))
    }

    /// Follows a line from one blob to another.
    pub(super) fn successor(
        &mut self,
        [old, new]: [ObjectId; 2],
        line: u32,
    ) -> Result<Option<Successor>, ReadError> {
        if old == new {
            return Ok(Some(Successor {
                line,
                has_same_context: true,
            }));
        } else if self.compared != Some([old, new]) {
            let files = self.text(old)?.zip(self.text(new)?);
            self.successors = files.map(|it| follow(&it.0, &it.1)).unwrap_or_default();
            self.compared = Some([old, new]);
        }
        Ok(self.successors.get(&line).copied())
    }

    /// Returns the path at the head of a file that was renamed since one of some commits.
    pub(super) fn renamed(
        &mut self,
        commits: &[Option<ObjectId>],
        path: &str,
    ) -> Result<Option<String>, ReadError> {
        let services = self.services;
        for &commit in commits.iter().flatten() {
            if self.renames.contains_key(path)
                || self.searched.len() == RENAME_SEARCHES
                || self.blob(Some(commit), path)?.is_none()
                || !self.searched.insert(commit)
            {
                continue;
            }
            let [old, new] = [commit, self.head].map(|it| tree_of(services.objects(), &it));
            let changes =
                match services.diff_trees(Some(&old?), Some(&new?), &DiffOptions::default()) {
                    // The findings of a moved file then count as new.
                    Err(ReadError::TooLarge(_)) => continue,
                    changes => changes?,
                };
            for change in changes {
                if let Some((old, new)) = change.before.zip(change.after)
                    && old.path != new.path
                {
                    let entry = self.renames.entry(decode_path(&old.path));
                    entry.or_insert_with(|| decode_path(&new.path));
                }
            }
        }
        Ok(self.renames.get(path).cloned())
    }
}
