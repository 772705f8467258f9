//! The limits of reviews.

/// The most inline comments of a pull request, with those of one pending review.
pub const COMMENTS: u64 = 2500;
/// The most bytes of those comments, with the code that they quote.
pub const COMMENT_BYTES: u64 = 6 << 20;
/// The most comments that one request adds.
pub const COMMENTS_PER_REQUEST: usize = 100;
/// The most bytes of those comments, with the code that they quote.
pub const COMMENT_BYTES_PER_REQUEST: usize = 640 << 10;
/// The most suggestions in one commit.
pub const SUGGESTIONS_PER_COMMIT: usize = 100;
/// The most characters of the message of a dismissal or of a commit.
pub const MESSAGE_CHARS: usize = 2000;
/// The most files of a pull request that one account's marks are read for.
pub const VIEWED_FILES: u64 = 10_000;
/// The most reviewers in a summary. Those with write access come first.
pub const REVIEWERS: u64 = 500;

/// The most bytes of a JSON request.
pub(crate) const REQUEST_BYTES: usize = 1 << 20;
/// The most earlier heads that can still be reviewed.
pub(crate) const REVISIONS: u32 = 1000;
/// The number of lines that a thread quotes above its own.
pub(crate) const QUOTED_CONTEXT: u32 = 3;
/// The most lines in a thread's hunk, from the last.
pub(crate) const HUNK_LINES: usize = 40;
/// The most bytes of a line in that hunk.
pub(crate) const HUNK_LINE_BYTES: usize = 240;
/// The most bytes that a thread keeps of its own lines.
pub(crate) const QUOTED_BYTES: usize = 16 << 10;
/// The most reviews in one query, since each may hold a whole body.
pub(crate) const REVIEWS_PER_QUERY: usize = 50;
/// The most pull requests whose reviews one query summarises.
pub(crate) const PULLS_PER_QUERY: usize = 100;
/// The most rows that one batch of a job updates.
pub(crate) const UPDATES_PER_BATCH: usize = 100;
