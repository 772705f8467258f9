//! Limits of a job's output.

/// The longest row. The rest of a longer one is cut off.
pub const ROW_BYTES: usize = 256 << 10;

/// The size at which an excerpt ends.
pub const EXCERPT_BYTES: usize = 1 << 20;

/// The size at which the parts in SQL are merged into a blob.
pub(crate) const TAIL_BYTES: u64 = 128 << 10;

/// The least that one part counts against [`TAIL_BYTES`], which bounds their number.
pub(crate) const PART_MIN_BYTES: u64 = 256;

/// The size at which the rows of one call are split, which bounds what a reader loads.
pub(crate) const PART_BYTES: usize = 512 << 10;

/// The most annotations that are listed for a run.
pub const RUN_ANNOTATIONS: usize = 200;

/// The longest title and the longest path of an annotation.
pub const ANNOTATION_NAME_BYTES: usize = 512;

/// The most summaries of a job.
pub const JOB_SUMMARIES: usize = 20;

/// The most summaries that one call returns.
pub const LISTED_SUMMARIES: usize = 100;

/// The largest total of those.
pub const LISTED_SUMMARY_BYTES: u64 = 2 << 20;

/// The bytes that a frontend keeps for a slow Loki.
pub(crate) const LOKI_QUEUE_BYTES: usize = 16 << 20;
