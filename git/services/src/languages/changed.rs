//! Lists the files that differ between two trees, with their languages and origins.

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Objects, ReadError, TreeEntry};

use super::generated::counts_as_generated;
use super::language_of;
use super::table::VENDORED;
use crate::attributes::{Attribute, Attributes};
use crate::cancel;
use crate::limits::DIFF_DEPTH;
use crate::mode::Mode;
use crate::tree::{Unfolding, expect_tree};

/// A regular file that was added, changed or removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFile {
    /// Its path.
    pub path: Vec<u8>,
    /// Its new blob and class; `None` if it was removed.
    pub new: Option<(ObjectId, FileClass)>,
}

/// A file's classification by its path and its `linguist-*` attributes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileClass {
    /// Its programming language. Data and prose have none, unless an attribute names one.
    pub language: Option<String>,
    /// Whether it is a copy of another project's code.
    pub is_vendored: bool,
    /// Whether a program wrote it.
    pub is_generated: bool,
}

/// Lists the regular files that differ between two trees, and all files below a changed
/// `.gitattributes`. Also returns whether the list is complete: it ends after
/// [`UNFOLDED_BYTES`](crate::limits::UNFOLDED_BYTES), and leaves out what is below [`DIFF_DEPTH`].
///
/// # Errors
///
/// A tree is missing or damaged, or the call was cancelled.
pub fn changed_files(
    objects: &Objects,
    old: Option<&ObjectId>,
    new: &ObjectId,
    cancel: &AtomicBool,
) -> Result<(Vec<ChangedFile>, bool), ReadError> {
    let mut walk = Walk {
        objects,
        cancel,
        attributes: Attributes::default(),
        unfolding: Unfolding::begin(objects, old.into_iter().chain([new]), cancel),
        depth: 0,
        changed: Vec::new(),
        is_complete: true,
    };
    walk.directory(&[], old, Some(new), false)?;
    Ok((walk.changed, walk.is_complete))
}

struct Walk<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    attributes: Attributes,
    unfolding: Unfolding<'a>,
    depth: usize,
    changed: Vec<ChangedFile>,
    is_complete: bool,
}

impl Walk<'_> {
    /// Compares a directory, whose path ends with a slash unless it is the root.
    fn directory(
        &mut self,
        path: &[u8],
        old: Option<&ObjectId>,
        new: Option<&ObjectId>,
        lists_all: bool,
    ) -> Result<(), ReadError> {
        cancel::check(self.cancel)?;
        if self.depth == DIFF_DEPTH {
            self.is_complete = false;
            return Ok(());
        }
        let objects = self.objects;
        let read = |id: Option<&ObjectId>| id.map_or(Ok(Vec::new()), |id| expect_tree(objects, id));
        let (old, new) = (read(old)?, read(new)?);
        let is_rules = |entry: &&TreeEntry| entry.name == b".gitattributes";
        let lists_all = lists_all || old.iter().find(is_rules) != new.iter().find(is_rules);
        let mut unmatched: HashMap<&[u8], &TreeEntry> = old
            .iter()
            .map(|entry| (entry.name.as_slice(), entry))
            .collect();
        self.attributes.enter(objects, path, &new)?;
        self.depth += 1;
        for entry in &new {
            let before = unmatched.remove(entry.name.as_slice());
            if lists_all || before != Some(entry) {
                self.entry(path, &entry.name, [before, Some(entry)], lists_all)?;
            }
        }
        for entry in &old {
            if unmatched.contains_key(entry.name.as_slice()) {
                self.entry(path, &entry.name, [Some(entry), None], lists_all)?;
            }
        }
        self.depth -= 1;
        self.attributes.leave();
        Ok(())
    }

    /// Compares the old and the new entry of one name.
    fn entry(
        &mut self,
        directory: &[u8],
        name: &[u8],
        sides: [Option<&TreeEntry>; 2],
        lists_all: bool,
    ) -> Result<(), ReadError> {
        let mut path = [directory, name].concat();
        if !self.unfolding.meets(path.len()) {
            self.is_complete = false;
            return Ok(());
        }
        let ids = |wanted: fn(Mode) -> bool| {
            sides.map(|side| side.filter(|it| wanted(Mode::of(it.mode))).map(|it| it.id))
        };
        let [old, new] = ids(Mode::is_file);
        if old.is_some() || new.is_some() {
            let new = new.map(|id| (id, self.classify(&path, name)));
            let path = path.clone();
            self.changed.push(ChangedFile { path, new });
        }
        let [old, new] = ids(|mode| mode == Mode::Directory);
        if old.is_some() || new.is_some() {
            path.push(b'/');
            self.directory(&path, old.as_ref(), new.as_ref(), lists_all)?;
        }
        Ok(())
    }

    fn classify(&self, path: &[u8], name: &[u8]) -> FileClass {
        let attributes = self.attributes.of(path, false);
        let language = match attributes.get("linguist-language") {
            Attribute::Value(language) => Some(String::from_utf8_lossy(&language).into_owned()),
            _ => language_of(&String::from_utf8_lossy(name)).map(str::to_owned),
        };
        let is_vendored = match attributes.get("linguist-vendored") {
            Attribute::Set => true,
            Attribute::Unset => false,
            Attribute::Value(value) => value != b"false",
            Attribute::Unspecified => {
                let path = String::from_utf8_lossy(path);
                let mut directories = path.rsplit('/').skip(1);
                directories.any(|directory| VENDORED.contains(&directory))
            }
        };
        FileClass {
            language,
            is_vendored,
            is_generated: counts_as_generated(name, &attributes),
        }
    }
}
