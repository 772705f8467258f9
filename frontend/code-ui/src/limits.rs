//! Fixed limits. Limits that an operator may change are settings.

/// The most commits that the page of a comparison lists.
pub(crate) const MAX_DISPLAYED_COMMITS: usize = 250;

/// The capacity of each of the caches of diffs, blames and file lists, in bytes.
pub const SMALL_CACHE_BYTES: u64 = 32 << 20;

/// The most files on one page of a diff.
pub(crate) const MAX_DIFF_FILES: u32 = 300;

/// The memory budget for the displayed lines of one diff, in bytes: about 20,000 lines.
pub(crate) const MAX_DISPLAYED_DIFF_BYTES: usize = 2 << 20;
