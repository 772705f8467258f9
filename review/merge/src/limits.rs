//! Fixed limits and intervals.

use std::time::Duration;

/// The most characters of the title, and of the rest, of a commit message.
pub const MESSAGE_CHARS: usize = 65_536;

/// The most pull requests in one merge queue.
pub const QUEUE_LENGTH: usize = 100;

/// The most commits that the default message of a squash lists, and the most co-authors.
pub(crate) const LISTED_COMMITS: usize = 100;

/// The most names that a requirement's message lists.
pub(crate) const LISTED_NAMES: usize = 5;

/// The number of attempts to merge while other frontends and pushes move the base branch.
pub(crate) const ATTEMPTS: usize = 10;

/// The number of pull requests that one query of a job loads.
pub(crate) const PULLS_PER_QUERY: u32 = 100;

/// The time limit for computing a merge.
pub(crate) const BUILD_TIMEOUT: Duration = Duration::from_secs(60);

/// The delay of the job that completes an interrupted merge.
pub const RECOVERY_DELAY: Duration = Duration::from_secs(10);

/// How often a pending merge is checked for changes that have no event, such as that of a rule.
pub const RECHECK_INTERVAL: Duration = Duration::from_secs(120);

/// The most base branches that a search with `review:required` covers.
pub const BASE_BRANCHES: usize = 100;
/// How long the push of a merge can take that a CI job has left behind.
pub(crate) const JOB_TOKEN_LIFE: Duration = Duration::from_secs(600);

/// The most pull requests of a stack that are shown, merged together, or moved by one push.
pub const STACK_PULLS: usize = 50;

/// The most pull requests below one, and above it, among which its stack is searched.
pub(crate) const CHAINED_PULLS: u32 = 200;
