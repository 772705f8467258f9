use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Objects, ReadError, TreeEntry};

use crate::cancel;
use crate::limits::{TREE_DEPTH, UNFOLDED_BYTES, UNFOLDED_ENTRY_BYTES};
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
    /// Whether there are more than were asked for.
    pub more: bool,
}

/// What one walk may still meet of all that trees unfold to. A tree can have another in it many times, and that one a
/// third: a push of a few kilobytes can stand for more paths than any memory holds.
#[derive(Debug)]
pub(crate) struct Unfolding {
    left: usize,
}

impl Unfolding {
    /// The beginning of a walk that may meet [`UNFOLDED_BYTES`].
    pub(crate) const fn begin() -> Self {
        Self::within(UNFOLDED_BYTES)
    }

    /// The beginning of one that may meet so many bytes.
    pub(crate) const fn within(left: usize) -> Self {
        Self { left }
    }

    /// Counts an entry whose path has so many bytes; whether it may still be looked at. After the first that may not,
    /// none may.
    pub(crate) fn meets(&mut self, path_bytes: usize) -> bool {
        let left = self.left.checked_sub(path_bytes + UNFOLDED_ENTRY_BYTES);
        self.left = left.unwrap_or(0);
        left.is_some()
    }
}

/// Lists a tree, and what is below it if that is asked for, up to a number of entries, and [`UNFOLDED_BYTES`]. Directories
/// nested deeper than [`TREE_DEPTH`] are not followed.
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
    let mut unfolding = Unfolding::begin();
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
        if recursive && mode == Mode::Directory && open.len() < TREE_DEPTH {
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
