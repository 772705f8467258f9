//! The limits of time tracking.

/// The most hours of one entry that is added by hand.
pub(crate) const ENTRY_HOURS: u64 = 10_000;

/// The most entries of one account on one issue, so that one batch can delete them. A stopwatch can
/// always be stopped, but not started beyond it.
pub(crate) const ENTRIES: usize = 1_000;
