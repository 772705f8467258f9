//! Fixed limits. Limits that an operator may change are settings.

use std::time::Duration;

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

/// The most commits that the page of a comparison lists.
pub(crate) const MAX_DISPLAYED_COMMITS: usize = 250;

/// The capacity of each of the caches of file and directory pages and of rendered files, in bytes.
pub(crate) const LARGE_CACHE_BYTES: u64 = 64 << 20;

/// The capacity of each of the caches of diffs, blames and file lists, in bytes.
pub(crate) const SMALL_CACHE_BYTES: u64 = 32 << 20;

/// The largest file whose content is included in a JSON response, in bytes.
pub(crate) const MAX_JSON_FILE_BYTES: u64 = 10 << 20;

/// The most entries in a recursive tree listing.
pub(crate) const MAX_TREE_ENTRIES: usize = 100_000;

/// The default and maximum page size of a tree listing.
pub(crate) const TREE_PAGE_SIZE: usize = 1_000;

/// The most files on one page of a diff.
pub(crate) const MAX_DIFF_FILES: u32 = 300;

/// The memory budget for the displayed lines of one diff, in bytes: about 20,000 lines.
pub(crate) const MAX_DISPLAYED_DIFF_BYTES: usize = 2 << 20;

/// The memory budget for the lines of one file in a patch, in bytes.
pub(crate) const MAX_PATCH_FILE_BYTES: usize = 128 << 20;

/// The largest patch that is sent, in bytes.
pub(crate) const MAX_PATCH_BYTES: usize = 32 << 20;

/// The length in bytes at which commit messages, author names and email addresses are truncated.
pub(crate) const MAX_COMMIT_TEXT_BYTES: usize = 64 << 10;

/// The longest symlink target that is returned, in bytes. No system follows a longer one.
pub(crate) const MAX_SYMLINK_BYTES: u64 = 4096;

/// The longest path that has a page, in bytes.
pub(crate) const MAX_PAGE_PATH_BYTES: usize = 4096;

/// The most symbolic links that are followed in one path.
pub(crate) const MAX_SYMLINK_HOPS: usize = 8;

/// The largest `.gitmodules` file that is read for the URLs of submodules, in bytes.
pub(crate) const MAX_GITMODULES_BYTES: u64 = 4 << 20;

/// The most commits that a comparison returns without paging.
pub(crate) const MAX_COMPARED_COMMITS: usize = 1_000;

/// The most files of a commit that REST lists and whose lines it counts.
pub(crate) const MAX_LISTED_FILES: usize = 3_000;

/// The most segments of a ref name that is followed by a path in a URL.
pub(crate) const MAX_REF_SEGMENTS: usize = 32;

/// The most objects that the error about an ambiguous id names.
pub(crate) const MAX_SHOWN_CANDIDATES: usize = 10;

/// The most matches of a repository search that are sorted by size or by their last push.
pub(crate) const MAX_SORTED_REPOSITORIES: u32 = 1_000;

/// The most file operations in one request.
pub(crate) const MAX_FILE_OPERATIONS: usize = 1_000;

/// The most matching lines that a code search returns.
pub(crate) const MAX_SEARCH_MATCHES: usize = 1_000;

/// The largest file that the web editor opens, in bytes.
pub(crate) const MAX_EDITABLE_FILE_BYTES: u64 = 512 << 10;

/// The largest form that the web editor accepts, in bytes. Percent-encoding can triple the size.
pub(crate) const MAX_EDIT_FORM_BYTES: usize = 2_000_000;

/// The time limit of a code search, since some patterns match slowly.
pub(crate) const SEARCH_TIMEOUT: Duration = Duration::from_secs(60);
