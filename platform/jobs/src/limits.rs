//! Limits and intervals.

use std::time::Duration;

/// The largest JSON payload of a job or event. It holds the largest event of the push feed.
pub const MAX_PAYLOAD_BYTES: usize = 768 << 10;

/// The longest stored error message, in characters.
pub const MAX_ERROR_CHARS: usize = 2000;

/// The default number of attempts before a job is dead: about seven hours of retries.
pub const DEFAULT_MAX_ATTEMPTS: u32 = 16;

/// The default time limit of one attempt.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// How long a claim lasts without renewal, and so how long a crashed worker delays its jobs.
pub const LEASE: Duration = Duration::from_secs(60);

/// How often a running job's lease is renewed.
pub const LEASE_RENEWAL: Duration = Duration::from_secs(20);

/// How late an event's delivery must be for its subscriber to have a backlog.
pub const BACKLOG_DELAY: Duration = Duration::from_millis(250);

/// How many more deliveries of a backlog are claimed with the first, to save SQL writes.
pub const BACKLOG_FOLLOWERS: usize = 15;

/// The longest payload of those, in characters, which bounds the size of the claim's response.
pub const MAX_FOLLOWER_CHARS: usize = 16 << 10;

/// How long deliveries that were claimed together may run before the remaining ones are released.
pub const BACKLOG_TURN: Duration = Duration::from_secs(2);

/// The least time between two counts of the [`Backlog`](crate::Backlog).
pub const COUNT_INTERVAL: Duration = Duration::from_secs(1);

/// The delay after the first failure. It doubles with each further failure.
pub const MIN_BACKOFF: Duration = Duration::from_secs(5);

/// The longest delay between two attempts.
pub const MAX_BACKOFF: Duration = Duration::from_secs(3600);

/// How often an idle worker reads the queue without being woken, and refreshes the depth metric.
pub const POLL_INTERVAL: Duration = Duration::from_secs(30);

/// How long a worker pauses after a database error.
pub const ERROR_PAUSE: Duration = Duration::from_secs(5);

/// How long a stopping worker waits for its jobs to be released.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// How often the relay reads the bounds of the push feed.
pub const RELAY_INTERVAL: Duration = Duration::from_secs(1);

/// The time between polls of the push feed after a [`RelayHint`](crate::RelayHint).
pub const HINTED_INTERVAL: Duration = Duration::from_millis(15);

/// The number of those polls.
pub const HINTED_POLLS: u32 = 30;

/// How long other relays stand by after one has written.
pub const RELAY_LEASE: Duration = Duration::from_secs(10);

/// The most events that the relay takes from one slot in one pass.
pub const RELAY_PAGE: u32 = 128;

/// How often relayed events are removed from the push feed.
pub const TRUNCATE_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The most bulk jobs that a worker runs at once, apart from one for a tenant that has none.
pub const BULK_WORKERS: usize = 2;

/// The most queries of one search for the due jobs of other tenants.
pub const TENANT_PAGES: usize = 4;

/// The least time between two such searches while only one tenant has due jobs.
pub const TENANT_SEARCH_INTERVAL: Duration = Duration::from_millis(25);

/// The room in each read of the queue for deliveries that share a worker.
pub const SHARED_DELIVERIES: usize = 16;

/// How long a finished delivery waits for the others of its event, so that one write stores their outcomes. An
/// urgent one, which holds a reserved worker meanwhile, waits a fifth of it.
pub const OUTCOME_WAIT: Duration = Duration::from_millis(100);

/// How long a worker leaves new jobs to the process that enqueued them, once they have competed for a job.
pub const HEAD_START: Duration = Duration::from_millis(40);
