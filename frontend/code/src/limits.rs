//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// The largest file that a page shows, in bytes.
pub(crate) const SHOWN_FILE_BYTES: u64 = 1 << 20;

/// The largest README that is rendered, in bytes.
pub(crate) const README_BYTES: u64 = 512 << 10;

/// Entries of a directory that a page shows.
pub(crate) const SHOWN_ENTRIES: usize = 2_000;

/// The largest file that is put into JSON, in bytes.
pub(crate) const JSON_FILE_BYTES: u64 = 10 << 20;

/// The most entries of a tree that are listed with all that is below it.
pub(crate) const TREE_ENTRIES: usize = 100_000;

/// How many entries a page of such a listing has at most, and unless told otherwise.
pub(crate) const TREE_PAGE: usize = 1_000;

/// Files of a commit or comparison whose lines are compared.
pub(crate) const CHANGED_FILES: usize = 300;

/// Bytes of the lines that are shown of one comparison, in memory: some 20,000 lines.
pub(crate) const SHOWN_CHANGES_BYTES: usize = 2 << 20;

/// The same for one file of a patch.
pub(crate) const PATCHED_FILE_BYTES: usize = 128 << 20;

/// The largest patch that is sent, in bytes.
pub(crate) const PATCH_BYTES: usize = 32 << 20;

/// So much of a commit's message, and of each name in it, is told where commits are described.
pub(crate) const COMMIT_TEXT_BYTES: usize = 64 << 10;

/// The longest target of a link that is told, in bytes: no system follows a longer one.
pub(crate) const LINK_BYTES: u64 = 4096;

/// Commits of a comparison that are described.
pub(crate) const COMPARED_COMMITS: usize = 250;

/// Files that one request changes.
pub(crate) const CHANGED_AT_ONCE: usize = 1_000;

/// Lines that one search in a repository gives.
pub(crate) const FOUND_LINES: usize = 1_000;

/// The most bytes that are brought from a repository to its fork at once.
pub(crate) const UPSTREAM_BYTES: usize = 128 << 20;

/// The largest file that is changed on a page, in bytes.
pub(crate) const EDITED_BYTES: u64 = 512 << 10;

/// The most bytes of the form that changes it, in which some characters take three.
pub(crate) const EDIT_FORM_BYTES: usize = 2_000_000;

/// How long a search may take: some patterns match slowly.
pub(crate) const LONGEST_SEARCH: Duration = Duration::from_secs(60);
