//! Fixed limits on work and memory.

/// The capacity of the cache of rendered diffs, in bytes.
pub(crate) const CACHE_BYTES: u64 = 64 << 20;

/// The largest image that the server reads for its width and height. A script measures the others.
pub(crate) const MAX_MEASURED_IMAGE_BYTES: u64 = 4 << 20;

/// The most words and spaces in a block whose changed words are marked. A longer one is replaced.
pub(crate) const MAX_WORDS: usize = 50_000;

/// The leading words by which the similarity of two blocks or cells is judged.
pub(crate) const SAMPLED_WORDS: usize = 500;

/// The number of added items among which the new version of a removed one is sought.
pub(crate) const PAIRING_WINDOW: usize = 12;

/// The most lines in the line diffs of one notebook. Further cells are shown whole, old and new.
pub(crate) const MAX_NOTEBOOK_LINES: usize = 50_000;

/// The most of a source diff that the page shows, in bytes.
pub(crate) const MAX_SOURCE_DIFF_BYTES: usize = 2 << 20;
