//! The limits that bound memory and time.

/// The farthest that a match of DEFLATE reaches back.
pub(crate) const WINDOW_BYTES: usize = 32 << 10;

/// The unpacked bytes after which a segment ends. It ends earlier at a flush, where parallel encoders start afresh.
pub(crate) const SEGMENT_BYTES: usize = 3 << 19;
pub(crate) const FLUSHED_SEGMENT_BYTES: usize = 1 << 19;

/// The blocks and zip records after which a segment ends.
pub(crate) const SEGMENT_ITEMS: usize = 8192;

/// The most unpacked bytes of one block. zlib's longest have 8.1 MiB.
pub(crate) const BLOCK_BYTES: usize = 9 << 20;

/// The most unpacked bytes of a segment, with its window.
pub(crate) const MAX_PLAIN_BYTES: usize = WINDOW_BYTES + SEGMENT_BYTES + BLOCK_BYTES;

/// The most bytes of a segment's recipe before its compression, and of an index.
pub(crate) const MAX_RECIPE_BYTES: usize = 32 << 20;

/// A file may unpack to this multiple of its size, and to [`FREE_BYTES`] more.
pub(crate) const EXPANSION: u64 = 32;
pub(crate) const FREE_BYTES: u64 = 16 << 20;

/// The most bytes that any file may unpack to.
pub(crate) const MAX_UNPACKED_BYTES: u64 = 64 << 30;
