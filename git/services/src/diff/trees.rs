//! Which paths differ between two trees.

use std::cmp::Ordering;
use std::iter::Peekable;
use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;
use std::vec;

use git_id::ObjectId;
use git_pack::{MAX_TREE_PATHS, Objects, ReadError, TreeEntry, TreeLimit};

use super::{FileChange, Side};
use crate::cancel;
use crate::limits::{
    DIFF_DEPTH, FURTHER_PARENT_ENTRIES, SCANNED_LIST_BYTES, UNCHECKED_ENTRIES,
    UNFOLDED_ENTRY_BYTES, VISITED_PATH_BYTES,
};
use crate::mode::Mode;
use crate::tree::{expect_tree, is_oversized};

/// Calls `visit` for every file that differs between two trees, at any depth and in the order of trees, until it breaks.
/// Either tree may be absent. A renamed file is one that is gone and one that is new, as is a file that became a directory.
///
/// Only the open directories are kept in memory. Use it wherever a missed file would defeat a check.
///
/// # Errors
///
/// An object is missing or damaged, the work was cancelled, or `visit` failed. [`ReadError::TooLarge`] if a long walk is
/// in a tree over [`MAX_TREE_PATHS`], which no push may add, or if the changed paths exceed [`VISITED_PATH_BYTES`].
pub fn visit_changes(
    objects: &Objects,
    before: Option<&ObjectId>,
    after: Option<&ObjectId>,
    cancel: &AtomicBool,
    visit: &mut dyn FnMut(FileChange) -> Result<ControlFlow<()>, ReadError>,
) -> Result<(), ReadError> {
    walk(objects, (before, after), &[], cancel, visit)
}

/// Like [`visit_changes`], for the files of a commit's tree that differ from the trees of all its parents. The old side
/// is the first parent's. Directories that any parent has unchanged are not read.
///
/// Parents past [`FURTHER_PARENT_ENTRIES`] are not compared, which can only add changes.
///
/// # Errors
///
/// As [`visit_changes`].
pub fn visit_own_changes(
    objects: &Objects,
    parents: &[ObjectId],
    tree: &ObjectId,
    cancel: &AtomicBool,
    visit: &mut dyn FnMut(FileChange) -> Result<ControlFlow<()>, ReadError>,
) -> Result<(), ReadError> {
    if parents.contains(tree) {
        return cancel::check(cancel);
    }
    let (roots, further) = ((parents.first(), Some(tree)), parents.get(1..));
    walk(objects, roots, further.unwrap_or_default(), cancel, visit)
}

/// Visits the changes between two trees, except where one of the `further` trees equals the new one.
fn walk(
    objects: &Objects,
    (before, after): (Option<&ObjectId>, Option<&ObjectId>),
    further: &[ObjectId],
    cancel: &AtomicBool,
    visit: &mut dyn FnMut(FileChange) -> Result<ControlFlow<()>, ReadError>,
) -> Result<(), ReadError> {
    cancel::check(cancel)?;
    if before == after {
        return Ok(());
    }
    let further = further.iter().copied().map(Some);
    let further = FurtherParents::read(objects, further, FURTHER_PARENT_ENTRIES)?;
    let mut open = vec![Directory::read(objects, before, after, further, 0)?];
    let (mut path, mut entries, mut path_bytes) = (Vec::new(), 0_usize, 0_u64);
    while let Some(directory) = open.last_mut() {
        cancel::check(cancel)?;
        path.truncate(directory.prefix);
        let (old, new) = directory.next_entries();
        let Some(entry) = old.as_ref().or(new.as_ref()) else {
            open.pop();
            continue;
        };
        entries += 1;
        let mut roots = before.into_iter().chain(after);
        if entries == UNCHECKED_ENTRIES + 1 && roots.any(|it| is_oversized(objects, it, cancel)) {
            return Err(TreeLimit::Paths(MAX_TREE_PATHS).into());
        }
        let value = |it: &TreeEntry| (Mode::of(it.mode), it.id);
        let is_same = |it: Option<&TreeEntry>| it.map(value) == new.as_ref().map(value);
        if is_same(old.as_ref()) || directory.further.versions(entry).any(is_same) {
            continue;
        }
        path.extend_from_slice(&entry.name);
        // The order of trees never pairs a directory with a file.
        if Mode::of(entry.mode) == Mode::Directory {
            path.push(b'/');
            let (old, new) = (old.as_ref().map(|it| &it.id), new.as_ref().map(|it| &it.id));
            let further = directory.further.enter(objects, entry)?;
            open.push(Directory::read(objects, old, new, further, path.len())?);
            continue;
        }
        path_bytes += path.len() as u64;
        if path_bytes > VISITED_PATH_BYTES {
            return Err(TreeLimit::PathBytes(VISITED_PATH_BYTES).into());
        }
        let side = |entry: TreeEntry| Side {
            path: path.clone(),
            mode: Mode::of(entry.mode),
            id: entry.id,
        };
        let change = FileChange {
            before: old.map(side),
            after: new.map(side),
            similarity: None,
        };
        if visit(change)?.is_break() {
            break;
        }
    }
    Ok(())
}

/// Lists the first `limit` changes that `is_wanted` accepts, among all that [`visit_changes`] finds.
///
/// # Errors
///
/// As [`visit_changes`], and [`ReadError::TooLarge`] if the list exceeds [`SCANNED_LIST_BYTES`].
pub fn select_changes(
    objects: &Objects,
    before: Option<&ObjectId>,
    after: Option<&ObjectId>,
    limit: usize,
    cancel: &AtomicBool,
    is_wanted: &dyn Fn(&FileChange) -> bool,
) -> Result<Vec<FileChange>, ReadError> {
    let (mut changes, mut bytes) = (Vec::new(), 0);
    visit_changes(objects, before, after, cancel, &mut |change| {
        if changes.len() < limit && is_wanted(&change) {
            bytes += change.path().len() + UNFOLDED_ENTRY_BYTES;
            if bytes > SCANNED_LIST_BYTES {
                return Err(TreeLimit::Changes(changes.len()).into());
            }
            changes.push(change);
        }
        Ok(match changes.len() < limit {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        })
    })?;
    Ok(changes)
}

/// Lists the changes that fit in `max_bytes` and [`DIFF_DEPTH`], and returns the limit that left out others.
pub(super) fn list_changes(
    objects: &Objects,
    before: Option<&ObjectId>,
    after: Option<&ObjectId>,
    max_bytes: usize,
    cancel: &AtomicBool,
) -> Result<(Vec<FileChange>, Option<TreeLimit>), ReadError> {
    let (mut changes, mut bytes, mut exceeded) = (Vec::new(), 0, None);
    let walked = visit_changes(objects, before, after, cancel, &mut |change| {
        let path = change.path();
        bytes += path.len() + UNFOLDED_ENTRY_BYTES;
        if bytes > max_bytes {
            return Err(TreeLimit::Changes(changes.len()).into());
        }
        match path.iter().filter(|byte| **byte == b'/').count() < DIFF_DEPTH {
            true => changes.push(change),
            false => exceeded = Some(TreeLimit::Depth(DIFF_DEPTH)),
        }
        Ok(ControlFlow::Continue(()))
    });
    match walked {
        Err(ReadError::TooLarge(limit)) => Ok((changes, exceeded.or(Some(limit)))),
        walked => walked.map(|()| (changes, exceeded)),
    }
}

/// The entries of a directory's two versions that are still to be compared.
struct Directory {
    /// The length of its path, with the final slash.
    prefix: usize,
    old: Peekable<vec::IntoIter<TreeEntry>>,
    new: Peekable<vec::IntoIter<TreeEntry>>,
    further: FurtherParents,
}

impl Directory {
    fn read(
        objects: &Objects,
        before: Option<&ObjectId>,
        after: Option<&ObjectId>,
        further: FurtherParents,
        prefix: usize,
    ) -> Result<Self, ReadError> {
        Ok(Self {
            prefix,
            old: read_sorted(objects, before)?.into_iter().peekable(),
            new: read_sorted(objects, after)?.into_iter().peekable(),
            further,
        })
    }

    /// Takes the old and the new entry of the next name. At the end there is neither.
    fn next_entries(&mut self) -> (Option<TreeEntry>, Option<TreeEntry>) {
        let order = match (self.old.peek(), self.new.peek()) {
            (Some(old), Some(new)) => tree_order(old, new),
            _ => Ordering::Equal,
        };
        (
            self.old.next_if(|_| order.is_le()),
            self.new.next_if(|_| order.is_ge()),
        )
    }
}

/// A directory's versions in the parents of a merge after the first.
struct FurtherParents {
    trees: Vec<Vec<TreeEntry>>,
    /// The number of entries that the directories below may hold.
    room: usize,
}

impl FurtherParents {
    fn read(
        objects: &Objects,
        ids: impl Iterator<Item = Option<ObjectId>>,
        mut room: usize,
    ) -> Result<Self, ReadError> {
        let mut trees = Vec::new();
        for id in ids {
            let entries = read_sorted(objects, id.as_ref())?;
            let Some(left) = room.checked_sub(entries.len() + 1) else {
                break;
            };
            room = left;
            trees.push(entries);
        }
        Ok(Self { trees, room })
    }

    /// Returns each parent's entry in the place of `entry`.
    fn versions<'a>(&'a self, entry: &'a TreeEntry) -> impl Iterator<Item = Option<&'a TreeEntry>> {
        self.trees.iter().map(move |tree| {
            let found = tree.binary_search_by(|it| tree_order(it, entry));
            found.ok().map(|index| &tree[index])
        })
    }

    /// Reads the parents' versions of a subdirectory.
    fn enter(&self, objects: &Objects, entry: &TreeEntry) -> Result<Self, ReadError> {
        let ids = self.versions(entry).map(|it| it.map(|it| it.id));
        Self::read(objects, ids, self.room)
    }
}

fn read_sorted(objects: &Objects, id: Option<&ObjectId>) -> Result<Vec<TreeEntry>, ReadError> {
    let entries = id.map(|id| expect_tree(objects, id)).transpose()?;
    let mut entries = entries.unwrap_or_default();
    // Old tools wrote unsorted trees.
    entries.sort_by(tree_order);
    Ok(entries)
}

/// The order of entries in a tree, in which the name of a directory ends with a slash.
fn tree_order(one: &TreeEntry, other: &TreeEntry) -> Ordering {
    let is_tree = |entry: &TreeEntry| Mode::of(entry.mode) == Mode::Directory;
    let end = |entry: &TreeEntry| is_tree(entry).then_some(b'/');
    let others = other.name.iter().copied().chain(end(other));
    let order = one.name.iter().copied().chain(end(one)).cmp(others);
    // In a malformed tree, the name of a file can end with a slash too.
    order.then(is_tree(one).cmp(&is_tree(other)))
}
