//! Fixed limits of the manual's search.

/// The most characters of a query that are read.
pub(crate) const MAX_QUERY_CHARACTERS: usize = 200;

/// The most words of a query that are searched for.
pub(crate) const MAX_QUERY_WORDS: usize = 8;

/// The most pages that a search lists.
pub(crate) const MAX_RESULTS: usize = 30;

/// The most pages that are suggested in place of a missing one.
pub(crate) const MAX_SUGGESTIONS: usize = 5;

/// The length of a result's excerpt, in words.
pub(crate) const EXCERPT_WORDS: usize = 36;
