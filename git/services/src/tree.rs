use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{ConnectivityError, Objects, ReadError, TreeEntry, check_tree_paths};

use crate::cancel;
use crate::limits::{TREE_DEPTH, UNCHECKED_ENTRIES, UNFOLDED_BYTES, UNFOLDED_ENTRY_BYTES};
use crate::mode::Mode;

/// An entry with the whole path to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathEntry {
    /// From the tree that was listed, without a slash at the end.
    pub path: Vec<u8>,
    /// What it is.
    pub mode: Mode,
    /// The object.
    pub id: ObjectId,
}

/// What is below a tree.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TreeListing {
    /// In the order of trees, each directory before what is in it.
    pub entries: Vec<PathEntry>,
    /// Whether a limit of number, size or depth left out entries.
    pub more: bool,
}

/// What one walk may still meet of all that trees unfold to. A tree can have another in it many times, and that one a
/// third: a push of a few kilobytes can stand for more paths than any memory holds.
#[derive(Debug)]
pub(crate) struct Unfolding<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    /// The trees that end the walk after [`UNCHECKED_ENTRIES`] if one is [oversized](is_oversized).
    roots: Vec<ObjectId>,
    entries: usize,
    left: usize,
}

impl<'a> Unfolding<'a> {
    /// Starts a walk below some trees that may meet [`UNFOLDED_BYTES`].
    pub(crate) fn begin<'r>(
        objects: &'a Objects,
        roots: impl IntoIterator<Item = &'r ObjectId>,
        cancel: &'a AtomicBool,
    ) -> Self {
        Self {
            objects,
            cancel,
            roots: roots.into_iter().copied().collect(),
            entries: 0,
            left: UNFOLDED_BYTES,
        }
    }

    /// Replaces the number of bytes that it may meet.
    pub(crate) fn within(self, left: usize) -> Self {
        Self { left, ..self }
    }

    /// Counts an entry whose path has so many bytes; whether it may still be looked at. After the first that may not,
    /// none may.
    pub(crate) fn meets(&mut self, path_bytes: usize) -> bool {
        self.entries += 1;
        if self.entries == UNCHECKED_ENTRIES + 1
            && (self.roots.iter()).any(|root| is_oversized(self.objects, root, self.cancel))
        {
            self.left = 0;
        }
        let left = self.left.checked_sub(path_bytes + UNFOLDED_ENTRY_BYTES);
        self.left = left.unwrap_or(0);
        left.is_some()
    }
}

/// Returns whether a tree expands to more than [`git_pack::MAX_TREE_PATHS`], as one that an earlier release stored may.
/// It reads each distinct tree at most once, and leaves it to the walk to report one that is unreadable.
pub(crate) fn is_oversized(objects: &Objects, tree: &ObjectId, cancel: &AtomicBool) -> bool {
    matches!(
        check_tree_paths(objects, *tree, cancel),
        Err(ConnectivityError::TooManyPaths(_))
    )
}

/// Lists a tree, and what is below it if that is asked for, up to a number of entries, and [`UNFOLDED_BYTES`]. Directories
/// nested deeper than [`TREE_DEPTH`] are not followed, and the listing of a tree over [`git_pack::MAX_TREE_PATHS`] ends early.
///
/// # Errors
///
/// A tree is missing or damaged, or nobody waits any more.
pub fn list_tree(
    objects: &Objects,
    tree: &ObjectId,
    recursive: bool,
    limit: usize,
    cancel: &AtomicBool,
) -> Result<TreeListing, ReadError> {
    let mut listing = TreeListing::default();
    let mut unfolding = Unfolding::begin(objects, recursive.then_some(tree), cancel);
    let mut open = vec![(Vec::new(), expect_tree(objects, tree)?.into_iter())];
    while let Some((directory, rest)) = open.last_mut() {
        let Some(entry) = rest.next() else {
            open.pop();
            continue;
        };
        let mut path = directory.clone();
        path.extend_from_slice(&entry.name);
        if listing.entries.len() == limit || !unfolding.meets(path.len()) {
            listing.more = true;
            break;
        }
        let mode = Mode::of(entry.mode);
        listing.entries.push(PathEntry {
            path: path.clone(),
            mode,
            id: entry.id,
        });
        if recursive && mode == Mode::Directory {
            if open.len() == TREE_DEPTH {
                listing.more = true;
                continue;
            }
            cancel::check(cancel)?;
            path.push(b'/');
            open.push((path, expect_tree(objects, &entry.id)?.into_iter()));
        }
    }
    Ok(listing)
}

/// The entries of a tree that something refers to.
pub(crate) fn expect_tree(objects: &Objects, id: &ObjectId) -> Result<Vec<TreeEntry>, ReadError> {
    let missing = || ReadError::Missing {
        id: *id,
        referrer: None,
    };
    objects.tree(id)?.ok_or_else(missing)
}

/// The result of [`read_root_file`].
pub(crate) enum RootFile {
    Absent,
    TooLarge,
    Content(Vec<u8>),
}

/// Reads a regular file of at most `limit` bytes from the root directory of a commit.
pub(crate) fn read_root_file(
    objects: &Objects,
    commit: &ObjectId,
    name: &[u8],
    limit: u64,
) -> Result<RootFile, ReadError> {
    let missing = |id| ReadError::Missing { id, referrer: None };
    let tree = objects.commit(commit)?.ok_or(missing(*commit))?.tree;
    let entry = objects.entry_at_path(&tree, name)?;
    let Some(entry) = entry.filter(|entry| Mode::of(entry.mode).is_file()) else {
        return Ok(RootFile::Absent);
    };
    if objects.header(&entry.id)?.ok_or(missing(entry.id))?.size > limit {
        return Ok(RootFile::TooLarge);
    }
    let blob = objects.read(&entry.id)?.ok_or(missing(entry.id))?;
    Ok(RootFile::Content(blob.data))
}
