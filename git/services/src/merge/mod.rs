//! Merges without a working tree: texts, trees, and commits with all their common ancestors, as
//! `git merge-tree --write-tree` does it.
//!
//! A merge goes in four steps. [`paths`] finds the paths that differ and looks no further where one side left a
//! directory alone. [`renames`] follows files that moved, on one side or both, and [`directories`] what was put into
//! a directory that moved on the other side. [`entries`] decides path by path and builds the trees; where both sides
//! changed a file, [`content`] merges it. Several common ancestors are merged first ([`ancestors`]), with their
//! conflicts in them.
//!
//! Not here: merge drivers that are programs, renormalised line ends, submodules beyond the trivial cases.

mod ancestors;
mod conflict;
mod content;
mod directories;
mod entries;
mod entry;
mod markers;
mod paths;
mod renames;
mod text;

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::Draft;

pub use ancestors::merge_commits;
pub(crate) use ancestors::merge_on;
pub use conflict::{Conflict, ConflictKind, MergedTree, Unmerged, Version};
pub use text::{
    ConflictStyle, Labels, MergedPart, MergedText, TextOptions, merge_parts, merge_text,
};

use crate::change::ChangeError;
use entry::Entry;

/// How trees are merged.
#[derive(Clone, Copy, Debug)]
pub struct MergeOptions<'a> {
    /// What our side is called at conflicts.
    pub ours: &'a str,
    /// What their side is called.
    pub theirs: &'a str,
    /// How conflicts are written into files.
    pub style: ConflictStyle,
}

/// The base of a merge.
const BASE: usize = 0;
/// Our side.
const OURS: usize = 1;
/// Their side.
const THEIRS: usize = 2;

/// Merges two trees that come from a third. New objects are made in `draft`. Where there are conflicts, the merged
/// tree has files with both sides between markers.
///
/// # Errors
///
/// See [`ChangeError`]. Conflicts are none.
pub fn merge_trees(
    draft: &Draft,
    base: &ObjectId,
    ours: &ObjectId,
    theirs: &ObjectId,
    options: &MergeOptions<'_>,
    cancel: &AtomicBool,
) -> Result<MergedTree, ChangeError> {
    let context = Context {
        draft,
        cancel,
        base: "base",
        ours: options.ours,
        theirs: options.theirs,
        style: options.style,
        depth: 0,
        ancestors_left: &Cell::new(0),
        attributes: *ours,
    };
    context.merge([base, ours, theirs])
}

/// What does not change during a merge.
#[derive(Clone, Copy)]
struct Context<'a> {
    draft: &'a Draft,
    cancel: &'a AtomicBool,
    /// What the sides are called at conflicts.
    base: &'a str,
    ours: &'a str,
    theirs: &'a str,
    style: ConflictStyle,
    /// 0 for what was asked for, more for merges of common ancestors.
    depth: usize,
    /// How many of those may still be made.
    ancestors_left: &'a Cell<usize>,
    /// The tree whose `.gitattributes` count.
    attributes: ObjectId,
}

/// A merge on its way.
struct Merge<'a> {
    context: Context<'a>,
    /// All paths that were met.
    entries: HashMap<Vec<u8>, Entry>,
    unmerged: Vec<Unmerged>,
    conflicts: Vec<Conflict>,
}

impl Context<'_> {
    /// Merges the trees of base, our and their side.
    fn merge(self, trees: [&ObjectId; 3]) -> Result<MergedTree, ChangeError> {
        let found = paths::collect(self.draft.objects(), trees, self.cancel)?;
        let mut merge = Merge {
            context: self,
            entries: found.entries,
            unmerged: Vec::new(),
            conflicts: Vec::new(),
        };
        merge.follow_renames(found.changes, found.wanted)?;
        merge.finish()
    }
}
