//! Fixed limits. Limits that an operator may change are settings.

/// The most commits that the page of a comparison lists.
pub(crate) const MAX_DISPLAYED_COMMITS: usize = 250;

/// The capacity of each of the caches of diffs, blames and file lists, in bytes.
pub const SMALL_CACHE_BYTES: u64 = 32 << 20;

/// The most files on one page of a diff.
pub(crate) const MAX_DIFF_FILES: u32 = 300;

/// The memory budget for the displayed lines of one diff, in bytes: about 20,000 lines.
pub(crate) const MAX_DISPLAYED_DIFF_BYTES: usize = 2 << 20;

/// The most conflicts that an editor offers to resolve.
pub const MAX_EDIT_CONFLICTS: usize = 500;

/// The most conflicting text that an editor offers to resolve. Its form sends that text again.
pub const MAX_EDIT_CONFLICT_BYTES: usize = 256 << 10;
