//! Fixed limits. Limits that an operator may change are settings.

use std::time::Duration;

/// The most entries in a recursive tree listing.
pub const MAX_TREE_ENTRIES: usize = 100_000;

/// The default and maximum page size of a tree listing.
pub(crate) const TREE_PAGE_SIZE: usize = 1_000;

/// The most commits that a comparison returns without paging.
pub(crate) const MAX_COMPARED_COMMITS: usize = 1_000;

/// The most matches of a repository search that are sorted by size or by their last push.
pub(crate) const MAX_SORTED_REPOSITORIES: u32 = 1_000;

/// The most file operations in one request.
pub const MAX_FILE_OPERATIONS: usize = 1_000;

/// The most matching lines that a code search returns.
pub const MAX_SEARCH_MATCHES: usize = 1_000;

/// The time limit of a code search, since some patterns match slowly.
pub const SEARCH_TIMEOUT: Duration = Duration::from_secs(60);
