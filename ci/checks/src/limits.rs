//! Limits of checks. Those of commit statuses bound the check runs of a commit.

/// The longest summary and the longest text, in bytes.
pub const OUTPUT_BYTES: usize = 65_535;

/// The longest external id and path, and the length at which a title is cut, in bytes.
pub const LINE_BYTES: usize = 1024;

/// The most bytes of the addresses and captions of a check run's images.
pub const IMAGES_BYTES: usize = 16 << 10;

/// The most annotations that one change adds.
pub const ANNOTATIONS_PER_CHANGE: usize = 50;

/// The most annotations that are added to a check run.
pub const ANNOTATIONS_PER_RUN: u64 = 2000;

/// The length at which an annotation's message and its details are cut, so that a change fits one batch.
pub const MESSAGE_BYTES: usize = 6 << 10;

/// The most annotations on one page of a diff.
pub const DIFF_ANNOTATIONS: usize = 200;

/// The annotations of check runs, and of logs, among which those of a diff are chosen.
pub(crate) const DIFF_CANDIDATES: usize = 1000;

/// The annotations on one page of a check run.
pub(crate) const ANNOTATIONS_PER_PAGE: u32 = 100;

/// The ids that one query looks up.
pub(crate) const IDS_PER_QUERY: usize = 100;

/// The CI runs whose jobs one query reads.
pub(crate) const RUNS_PER_QUERY: usize = 30;

/// The check runs, or suites, that one batch deletes.
pub(crate) const DELETIONS_PER_BATCH: u64 = 25;

/// How often a change is tried while others change the same check run.
pub(crate) const ATTEMPTS: usize = 8;
