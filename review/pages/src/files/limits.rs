//! The limits of the tab with the changed files.

/// The most files on one page.
pub(super) const FILES_PER_PAGE: u32 = 100;
/// The most rows that come with the page. Further files load as the reader nears them.
pub(super) const INITIAL_ROWS: usize = 500;
/// The most levels of the file tree.
pub(super) const TREE_DEPTH: usize = 12;
/// The most bytes of changed lines on one page. Further files are shown on request.
pub(super) const PAGE_BYTES: usize = 4 << 20;
/// The most bytes of changed lines of one file on such a page.
pub(super) const FILE_BYTES: usize = 512 << 10;
/// The number of rows in each piece of a larger file.
pub(super) const ROWS_PER_PIECE: u32 = 1000;
/// The most characters of a line in such a piece.
pub(super) const LINE_CHARS: usize = 2000;
/// The most commits, from the newest, among which a range is chosen.
pub(super) const LISTED_COMMITS: usize = 250;
/// The most characters of their subjects.
pub(super) const SUBJECT_CHARS: usize = 60;
/// The memory for rendered diffs.
pub(super) const CACHE_BYTES: u64 = 128 << 20;
/// The most bytes of a form with a comment.
pub(super) const FORM_BYTES: usize = 1 << 20;
