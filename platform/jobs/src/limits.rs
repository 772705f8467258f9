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

/// The most events that one batch routes. Each may need two statements, and a cursor of the push feed.
pub const ROUTED_EVENTS: usize = 50;

/// How long the router waits for the checks and consumers of a page.
pub const ROUTING_TIME: Duration = Duration::from_millis(250);

/// The most checks and consumers that the router runs at once.
pub const CONCURRENT_CONSUMERS: usize = 8;

/// How long the router waits for a batch with consumers' statements, which can wait for a locked row.
pub const CONSUMER_COMMIT_TIME: Duration = Duration::from_secs(2);

/// How long an event must wait before a router that stands by takes over.
pub const TAKEOVER_DELAY: Duration = Duration::from_millis(500);

/// The most events of one run of a delivery job. Their payloads fit into one response.
pub const DELIVERED_EVENTS: usize = 16;

/// The time that a subscriber has for all events of one run of a delivery job.
pub const DELIVERY_TIME: Duration = Duration::from_secs(5);

/// The attempts of a delivery job after which each subscriber gets a job of its own.
pub const SHARED_ATTEMPTS: u32 = 3;

/// The most changes that share a position in the event log.
pub const CHANGES_PER_POSITION: usize = 500;

/// How long changes stay in the event log. A follower that is away for longer may have to start again.
pub const CHANGE_LIFETIME: Duration = Duration::from_secs(3600);

/// The number of the newest changes that stay for any time.
pub const KEPT_CHANGES: usize = 10_000;

/// The most requesters whose share of the backlog is left out of a further count, because it hid the others.
pub const HEAVY_REQUESTERS: usize = 8;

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

/// How often the relay reads the bounds of the push feed after a change.
pub const RELAY_INTERVAL: Duration = Duration::from_secs(1);

/// The time between polls of the push feed after a [`RelayHint`](crate::RelayHint).
pub const HINTED_INTERVAL: Duration = Duration::from_millis(15);

/// The number of those polls.
pub const HINTED_POLLS: u32 = 30;

/// How long other relays stand by after one has written.
pub const RELAY_LEASE: Duration = Duration::from_secs(10);

const _: () = assert!(RELAY_LEASE.as_secs() < platform_db::ACTIVE_FEED_TIME.as_secs());

/// How often relayed events are removed from the push feed, and old changes from the event log.
pub const TRUNCATE_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The most bulk jobs that a worker runs at once, apart from one for a tenant that has none.
pub const BULK_WORKERS: usize = 2;

/// The most queries of one search for the due jobs of other tenants.
pub const TENANT_PAGES: usize = 4;

/// The least time between two such searches while only one tenant has due jobs.
pub const TENANT_SEARCH_INTERVAL: Duration = Duration::from_millis(25);

/// The room in each read of the queue for jobs that cannot start yet.
pub const SPARE_CANDIDATES: usize = 16;

/// How late a job may be for a lost claim to count as competition for new jobs.
pub const NEW_JOB_TIME: Duration = Duration::from_millis(250);

/// How long a worker leaves new jobs to the process that enqueued them, once they have competed for a job.
pub const HEAD_START: Duration = Duration::from_millis(40);
