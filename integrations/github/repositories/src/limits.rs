//! Fixed limits.

/// The most files of a commit or a comparison that one response lists.
pub(crate) const MAX_FILES: u32 = 3_000;

/// The most commits of a comparison that is not paged.
pub(crate) const MAX_COMPARED_COMMITS: usize = 250;

/// The most refs of a list that is not paged.
pub(crate) const MAX_UNPAGED_REFS: usize = 100_000;

/// The most entries of a directory.
pub(crate) const MAX_DIRECTORY_ENTRIES: usize = 10_000;

/// The most repositories whose commits, or whose files without the index, are searched.
pub(crate) const MAX_SEARCHED_REPOSITORIES: usize = 5;

/// The most words of a code search without the index. Each is one pass over the files.
pub(crate) const MAX_CODE_WORDS: usize = 6;

/// The most matching lines of one word, or matching commits, that are found in one repository.
pub(crate) const MAX_MATCHES: usize = 10_000;
