//! The limits of the ref history.

use std::time::Duration;

/// How often expired entries are deleted. Lists leave them out at once.
pub(crate) const EXPIRY_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// The entries of one query that reads a whole push or history.
pub(crate) const SCANNED_ENTRIES: u32 = 5000;

/// The entries of one statement of a purge.
pub(crate) const PURGED_PER_STATEMENT: usize = 500;

/// The most entries that one call of a purge changes.
pub(crate) const PURGED_PER_CALL: usize = 10_000;

/// How long an undo refuses a push of which a part has no entries yet.
pub(crate) const RECORDING_TIME: Duration = Duration::from_secs(3600);

/// The most pushes that an undo tries. Each leaves out the refs that the one before was refused for.
pub(crate) const PUSH_ATTEMPTS: usize = 5;

/// The most skipped refs that the result of an undo names. It counts all.
pub(crate) const NAMED_SKIPS: usize = 1000;
