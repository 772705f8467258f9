//! Fixed limits.

/// The largest page that is saved or shown, in bytes.
pub(crate) const PAGE_BYTES: usize = 1 << 20;

/// The largest request that carries a page, in bytes. Percent-encoding triples its size.
pub(crate) const REQUEST_BYTES: usize = 4 * PAGE_BYTES;

/// The longest file name of a page, in bytes: the limit of common file systems.
pub(crate) const FILE_NAME_BYTES: usize = 255;

/// The longest commit message, in bytes.
pub(crate) const MESSAGE_BYTES: usize = 4096;

/// The most files and directories of a wiki among which pages are looked for.
pub(crate) const TREE_ENTRIES: usize = 50_000;

/// The entries on one page of the page list or of a history.
pub(crate) const LIST_LENGTH: u32 = 50;

/// The most pages that are listed beside a page.
pub(crate) const SIDEBAR_PAGES: usize = 30;

/// The pushed commits that one read, which has a time limit, searches for pasted files.
pub(crate) const COMMITS_PER_READ: usize = 200;
