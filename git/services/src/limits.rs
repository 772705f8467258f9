//! The bounds of what a service does for one request.

/// The largest `.gitattributes` that counts, in bytes.
pub const ATTRIBUTES_BYTES: u64 = 1 << 20;

/// The deepest that directories are followed.
pub const TREE_DEPTH: usize = 2048;

/// What one walk may meet of all that trees unfold to, in bytes of paths: some 500,000 files.
pub const UNFOLDED_BYTES: usize = 128 << 20;

/// What each entry counts there beside its path: about what is kept of it in memory.
pub const UNFOLDED_ENTRY_BYTES: usize = 200;

/// The same for an archive: some two million files. A zip's directory is kept in memory until its end.
pub const ARCHIVE_BYTES: usize = 512 << 20;

/// What the list of changes of a scan or a check may hold, counted like [`UNFOLDED_BYTES`]: some two million files.
pub const SCANNED_LIST_BYTES: usize = 512 << 20;

/// The most bytes of changed paths that a complete comparison visits: over 400 for each path of two trees at
/// [`git_pack::MAX_TREE_PATHS`]. Depth has no limit there, and the bytes can grow with its square.
pub const VISITED_PATH_BYTES: u64 = 4 << 30;

/// The most entries of a merge's further parents that a comparison holds at once.
pub const FURTHER_PARENT_ENTRIES: usize = 1 << 20;

/// The entries after which a walk checks its trees against [`git_pack::MAX_TREE_PATHS`]. Shorter walks save the check.
pub const UNCHECKED_ENTRIES: usize = 10_000;

/// The most bytes that `export-subst` may produce in one archive.
pub const EXPANDED_BYTES: usize = 64 << 20;

/// The bytes that each placeholder is charged there in addition to its value.
pub const PLACEHOLDER_COST_BYTES: usize = 256;

/// The longest text in the parentheses of a placeholder, in bytes.
pub const PLACEHOLDER_ARGUMENT_BYTES: usize = 1024;

/// The largest `.mailmap` that is read, in bytes.
pub const MAILMAP_BYTES: u64 = 1 << 20;

/// The most searches for an earlier name in the history of one file.
pub const RENAME_SEARCHES: usize = 200;

/// The largest file that is looked at to tell whether it was renamed and changed, in bytes.
pub const SIMILARITY_BYTES: u64 = 8 << 20;

/// The largest file that is compared line by line, in bytes; a larger one counts as binary.
pub const DIFF_BYTES: u64 = 16 << 20;

/// The most lines of such a file. Each takes some 50 bytes while it is compared, however short it is.
pub const DIFF_LINES: usize = 2 << 20;

/// What a line that is shown takes in memory beside its text.
pub const LINE_BYTES: usize = 64;

/// The most levels of a path in a list of changes, an edit or a merge, where each takes a part of a thread's stack.
pub const DIFF_DEPTH: usize = 256;

/// About how many bytes of results are remembered.
pub const CACHE_BYTES: usize = 64 << 20;

/// Commits that are looked at to find those that changed a directory's entries last.
pub const LAST_CHANGE_COMMITS: usize = 200_000;

/// The largest file that is searched, in bytes.
pub const SEARCHED_BYTES: u64 = 4 << 20;

/// Bytes of all files together that one search reads.
pub const SEARCHED_TOTAL_BYTES: u64 = 2 << 30;

/// The most bytes that a compiled pattern may take.
pub const PATTERN_BYTES: usize = 1 << 20;

/// The longest part of a line that a search gives, in bytes.
pub const FOUND_LINE_BYTES: usize = 1000;

/// Files and directories that one search looks at.
pub const SEARCHED_FILES: usize = 500_000;

/// The largest file that is traced back line by line, in bytes.
pub const BLAMED_BYTES: u64 = 4 << 20;

/// Commits that are looked at to trace a file's lines back.
pub const BLAMED_COMMITS: usize = 100_000;

/// The largest `.git-blame-ignore-revs` that is read, in bytes.
pub const IGNORE_REVS_BYTES: u64 = 1 << 20;

/// The steps that one blame spends on matching the lines of ignored commits, which take a few
/// seconds. Further lines stay with those commits.
pub const LINE_MATCHING_STEPS: usize = 1 << 30;

/// Paths that one merge looks at.
pub const MERGED_PATHS: usize = 500_000;

/// Merges of common ancestors that one merge may need; beyond that the newest ancestor counts alone.
pub const MERGED_ANCESTORS: usize = 100;

/// Commits that are put on top of another at once.
pub const PICKED_COMMITS: usize = 1_000;

/// Bytes of new objects that one change may make.
pub const DRAFT_BYTES: u64 = 256 << 20;

/// The largest patch that is applied, in bytes.
pub const APPLIED_PATCH_BYTES: usize = 32 << 20;
