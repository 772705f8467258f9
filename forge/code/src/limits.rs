//! Fixed limits. Limits that an operator may change are settings.

/// The largest file that a page shows, in bytes.
pub(crate) const MAX_DISPLAYED_FILE_BYTES: u64 = 1 << 20;

/// The most lines of a file that a page shows.
pub(crate) const MAX_DISPLAYED_LINES: usize = 50_000;

/// The most directory entries that a page shows.
pub(crate) const MAX_DISPLAYED_ENTRIES: usize = 2_000;

/// The most branches, and the most tags, in the switcher.
pub(crate) const MAX_MENU_REFS: usize = 50;

/// The most branches, and the most tags, that a text field suggests.
pub(crate) const MAX_SUGGESTED_REFS: usize = 500;

/// The number of branches whose distance from the default branch is cached.
pub(crate) const CACHED_DIVERGENCES: usize = 10_000;

/// The most files that "Go to file" shows.
pub(crate) const MAX_FOUND_FILES: usize = 50;

/// The capacity of each of the caches of file and directory pages and of rendered files, in bytes.
pub(crate) const LARGE_CACHE_BYTES: u64 = 64 << 20;

/// The largest file that the web editor opens, in bytes.
pub(crate) const MAX_EDITABLE_FILE_BYTES: u64 = 512 << 10;

/// The largest form that the web editor accepts, in bytes. Percent-encoding can triple the size.
pub(crate) const MAX_EDIT_FORM_BYTES: usize = 2_000_000;

/// The most entries of one directory in the tree beside a file.
pub(crate) const MAX_TREE_ENTRIES: usize = 300;

/// The most levels that this tree opens.
pub(crate) const MAX_TREE_DEPTH: usize = 16;

/// The most files of one upload.
pub(crate) const MAX_UPLOAD_FILES: usize = 100;

/// The largest total size of one upload, in bytes.
pub(crate) const MAX_UPLOAD_BYTES: u64 = 25 << 20;
