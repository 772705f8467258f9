//! The limits of rule suites and replays.

use std::time::Duration;

/// How long suites are kept.
pub(super) const RETENTION: Duration = Duration::from_hours(30 * 24);

/// How often expired suites are deleted. Lists leave them out at once.
pub(super) const EXPIRY_INTERVAL: Duration = Duration::from_hours(24);

/// The most suites of one push that have the same results. The last one counts the others.
pub(super) const SUITES_PER_RESULT: usize = 100;

/// The size of a suite's stored outcomes. Violations come first.
pub(super) const OUTCOME_BYTES: usize = 16 << 10;

/// The most characters of one outcome's details.
pub(super) const DETAIL_CHARS: usize = 1000;

/// The most ref updates that a replay evaluates.
pub(super) const REPLAYED_UPDATES: usize = 100;

/// The newest changes of each repository among which a replay looks for the refs that a ruleset covers.
pub(super) const SCANNED_UPDATES: u32 = 500;

/// The most repositories whose pushes a replay reads.
pub(super) const REPLAYED_REPOSITORIES: usize = 20;

/// The most recently pushed repositories among which a replay looks for those that a ruleset selects.
pub(super) const SCANNED_REPOSITORIES: u64 = 2000;

/// The repositories of one query of that search.
pub(super) const REPOSITORIES_PER_SCAN: u32 = 200;

/// The time after which a replay returns what it has found.
pub(super) const REPLAY_TIME: Duration = Duration::from_secs(10);
