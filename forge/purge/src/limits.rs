//! Limits and intervals of purges.

use std::time::Duration;

/// The most commits, files and findings that one request names.
pub(crate) const NAMED_ITEMS: usize = 100;

/// The most objects that one purge blocks. They are stored in one batch.
pub(crate) const BLOCKED_OBJECTS: usize = 5000;

/// The most unfinished purges of a repository.
pub(crate) const UNFINISHED_PURGES: u32 = 20;

/// The fewest digits of an abbreviated id.
pub(crate) const ID_DIGITS: usize = 7;

/// The most refs, paths, forks or LFS objects in one list of a response.
pub(crate) const LISTED_ITEMS: usize = 100;

/// The most forks that a preview searches. Each search reads a whole repository.
pub(crate) const PREVIEWED_FORKS: u32 = 20;

/// The rows that one query reads, or one statement deletes. Each may be a parameter, of which there can be 2,000.
pub(crate) const PAGE_ROWS: usize = 1000;

/// The rows that one statement inserts.
pub(crate) const INSERTED_ROWS: usize = 250;

/// The targets or evictions that are handled together.
pub(crate) const PAGE_TARGETS: usize = 100;

/// The steps of one run of the job, after which other jobs get a turn.
pub(crate) const STEPS_PER_RUN: usize = 20;

/// The calls of a module's step in one run. One that needs more may be waiting for something, so the job then pauses.
pub(crate) const STEP_CALLS: usize = 200;

/// The length of that pause.
pub(crate) const STEP_PAUSE: Duration = Duration::from_secs(1);

/// How often one run tries to drop objects to which refs keep being added.
pub(crate) const DROP_ATTEMPTS: usize = 4;

/// How often the refs of waiting forks are compared.
pub(crate) const FORK_POLL: Duration = Duration::from_secs(60);

/// How far the clocks of two frontends may differ.
pub(crate) const CLOCK_MARGIN: Duration = Duration::from_secs(300);

/// The shortest and the longest time between two polls of frontends, nodes or a backup.
pub(crate) const POLL_DELAYS: (Duration, Duration) =
    (Duration::from_millis(250), Duration::from_secs(30));

/// How often a frontend reads the evictions without being woken.
pub(crate) const EVICTION_POLL: Duration = Duration::from_secs(60);

/// How long a frontend may be silent during an eviction before it counts as stopped.
pub(crate) const FRONTEND_WAIT: Duration = Duration::from_secs(150);

/// How often a frontend reports while it evicts, or has readers that a purge may wait for.
pub(crate) const FRONTEND_HEARTBEAT: Duration = Duration::from_secs(30);

/// How often the modules remove their copies, each time followed by an eviction and a wait for the work in progress. The
/// second round removes what that work has stored meanwhile, and the third what has been made of such a copy.
pub(crate) const REMOVAL_ROUNDS: u32 = 3;

/// How long a round waits for a request or job before it is repeated, by the number of earlier repetitions. A repetition
/// also waits for newer readers, so the times grow until a busy repository's work fits into one.
pub(crate) const READER_WAITS: [Duration; 5] = [
    Duration::from_secs(60),
    Duration::from_secs(10 * 60),
    Duration::from_secs(3600),
    Duration::from_secs(6 * 3600),
    Duration::from_secs(24 * 3600),
];

/// The erasures of the whole site that begin at once within [`ERASURE_WINDOW`].
pub(crate) const PROMPT_ERASURES: usize = 10;

/// How long an erasure counts towards that limit.
pub(crate) const ERASURE_WINDOW: Duration = Duration::from_secs(6 * 3600);

/// The time between erasures beyond that limit.
pub(crate) const ERASURE_INTERVAL: Duration = Duration::from_secs(3600);

/// How often a frontend renews its row. A row is deleted after three such periods.
pub(crate) const FRONTEND_RENEWAL: Duration = Duration::from_secs(24 * 3600);

/// How long after a purge a push may still rely on an LFS object that the purge has removed.
pub(crate) const LFS_PUSH_WINDOW: Duration = Duration::from_secs(3600);

/// The most commits of a refused push that are searched for the purged file.
pub(crate) const SEARCHED_COMMITS: usize = 1000;
