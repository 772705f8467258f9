//! Limits.

/// The longest query.
pub const MAX_QUERY_BYTES: usize = 4096;

/// The most terms and qualifiers of a query.
pub const MAX_TERMS: usize = 64;

/// The deepest nesting of parentheses and negations, in a query or in a regular expression.
pub const MAX_NESTING: u32 = 32;

/// The most characters and classes in all regular expressions of a query, with repetitions written
/// out. Matching takes at most this many steps for each byte.
pub const MAX_REGEX_POSITIONS: usize = 1000;

/// The largest compiled regular expression.
pub const MAX_REGEX_BYTES: usize = 8 << 20;

/// The most steps that a regular expression may need for one block. A match cannot be interrupted,
/// so a very long line is skipped if it could take more.
pub const MAX_BLOCK_STEPS: usize = 100_000_000;

/// The size from which a block ends at the next line break.
pub const BLOCK_BYTES: usize = 16 << 10;

/// The most bytes of a line in a result.
pub const MAX_LINE_BYTES: usize = 1000;

/// The most highlighted matches of one term in a line.
pub const MAX_LINE_RANGES: usize = 20;

/// The most lines in a page of results. The later files of the page then have one each.
pub const MAX_PAGE_LINES: usize = 200_000;

/// The number of files after a page at which counting stops.
pub const COUNTED_FILES: u64 = 1000;

/// The number of blocks that are read only to count the matches after a page.
pub const COUNTED_BLOCKS: u64 = 300;

/// The most candidates that are fetched and sorted. With more, files are visited in order of rank.
pub const SORTED_CANDIDATES: usize = 3000;

/// The number of definitions, in alphabetical order, that are ranked together.
pub const RANKED_SYMBOLS: usize = 500;

/// The most idle connections that are kept for searches.
pub const IDLE_READERS: usize = 4;
