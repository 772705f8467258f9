//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// The size limit of a REST request body.
pub const JSON_BYTES: usize = 1 << 20;

/// How long the other frontends of a cluster may still serve a released file from their memory.
pub const CLUSTER_GRACE: Duration = Duration::from_secs(60);

/// Bytes of a rejected request's body that are discarded, so that the client reads the response.
pub const DRAINED_BYTES: usize = 1 << 20;

/// The longest that a client which resumes an upload waits until its earlier request's bytes are stored.
pub const UPLOAD_TAKE_OVER: Duration = Duration::from_secs(10);

/// The period in which a client must send at least [`PACE_BYTES`] of a body.
pub const PACE_WINDOW: Duration = Duration::from_secs(60);

/// Bytes that a client must send in each [`PACE_WINDOW`] in which the server waits for it.
pub const PACE_BYTES: u64 = 4 << 10;

/// How long a trusted proxy may take for its PROXY header, or for its first bytes if it sends none.
pub const PROXY_HEADER_TIMEOUT: Duration = Duration::from_secs(60);

/// The size limit of a PROXY header with its extensions.
pub const PROXY_HEADER_BYTES: usize = 4 << 10;

/// How long a shutdown waits for requests to end.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a request waits for a permit.
pub const QUEUE_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a fetch or push waits for a permit. Git does not retry at that point, and proxies time
/// out after a minute.
pub const GIT_QUEUE_TIMEOUT: Duration = Duration::from_secs(50);

/// The queueing time from which git's first request is refused, which makes git retry.
pub const LONG_QUEUE: Duration = Duration::from_secs(10);

/// The size above which an in-memory response holds its permit until it has been sent.
pub const SMALL_RESPONSE_BYTES: u64 = 64 << 10;

/// The interval at which a running request is checked for a slow client.
pub const SLOW_AFTER: Duration = Duration::from_secs(2);

/// Units of work with slow clients that are allowed per unit of capacity.
pub const LENT_PER_UNIT: u32 = 3;

/// The share of capacity that all programs may use, in percent. The rest stays free for people.
pub const PROGRAMS_PERCENT: u32 = 75;

/// The share of capacity that one repository may use, in percent.
pub const REPOSITORY_PERCENT: u32 = 75;

/// Requests of people that are admitted in a row while programs wait.
pub const PEOPLE_IN_A_ROW: u32 = 4;

/// Queued requests of one kind, per rank.
pub const WAITING: usize = 256;

/// Queued requests per tenant.
pub const WAITING_OF_TENANT: usize = 128;

/// The `Retry-After` of a refused request, in seconds.
pub const RETRY_AFTER_SECONDS: u64 = 5;

/// Wrong passwords for one account from one address in a [`THROTTLE_WINDOW`].
pub const FAILED_SIGN_INS: u32 = 10;

/// Wrong passwords from one address in a [`THROTTLE_WINDOW`].
pub const FAILED_SIGN_INS_OF_ADDRESS: u32 = 100;

/// How long wrong passwords count.
pub const THROTTLE_WINDOW: Duration = Duration::from_secs(300);

/// Failed sign-ins that a frontend writes to the audit log in an [`AUDITED_FAILURES_WINDOW`].
pub const AUDITED_FAILURES: usize = 100;

/// The share of one address in [`AUDITED_FAILURES`].
pub const AUDITED_FAILURES_OF_ADDRESS: usize = 10;

/// The period in which audited failures are counted.
pub const AUDITED_FAILURES_WINDOW: Duration = Duration::from_secs(3600);

/// How long the two-factor code may follow the password.
pub const PENDING_SIGN_IN_LIFE: Duration = Duration::from_secs(600);

/// Addresses and accounts whose failed sign-ins are remembered.
pub const THROTTLED: usize = 20_000;

/// The default page size of a listing.
pub const PAGE_DEFAULT: u32 = 30;

/// The maximum page size of a listing.
pub const PAGE_MAX: u32 = 50;

/// The largest file that is sent raw, in bytes.
pub const RAW_FILE_BYTES: u64 = 32 << 20;

/// Chunks of an archive, of up to 64 KiB each, that are buffered for a slow client.
pub const ARCHIVE_PIECES: usize = 8;

/// The compression level of archives: git's default.
pub const ARCHIVE_LEVEL: u32 = 6;

/// The size limit of a request that carries files.
pub const FILES_JSON_BYTES: usize = 32 << 20;

/// Repository records that one response reads from storage concurrently.
pub const RECORDS_READ: usize = 8;
