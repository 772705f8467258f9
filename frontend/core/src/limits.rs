//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// The most bytes of a REST request's body.
pub const JSON_BYTES: usize = 1 << 20;

/// So much of a refused request's body is read away, so that the client gets
/// to reading the answer.
pub const DRAINED_BYTES: usize = 1 << 20;

/// Over this long a client must send at least [`PACE_BYTES`] of a body.
pub const PACE_WINDOW: Duration = Duration::from_secs(60);

/// What a client must send of a body in a [`PACE_WINDOW`] in which the server
/// waits for it.
pub const PACE_BYTES: u64 = 4 << 10;

/// How long a shutdown waits for requests to end.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a request waits for its turn before it is turned away.
pub const QUEUE_TIMEOUT: Duration = Duration::from_secs(20);

/// The same for fetches and pushes: git gives up when it is turned away then.
/// Proxies wait for a minute.
pub const GIT_QUEUE_TIMEOUT: Duration = Duration::from_secs(50);

/// When requests have waited for this long, those that announce more of the kind
/// are turned away, which is when git comes back by itself.
pub const LONG_QUEUE: Duration = Duration::from_secs(10);

/// An answer that is in memory counts as a request that is served until its
/// client has taken it, if it has more bytes than this.
pub const SMALL_ANSWER_BYTES: u64 = 64 << 10;

/// After this long it is looked whether a client is slower than the server, so
/// that others may be served beside it.
pub const SLOW_AFTER: Duration = Duration::from_secs(2);

/// For each unit of work so many may be under way for clients that are slower
/// than the server.
pub const RESTING: u32 = 3;

/// How much of each kind of work programs may have together, in percent: the
/// rest is free when a person comes.
pub const PROGRAMS_PERCENT: u32 = 75;

/// How much of each kind of work one repository may have, in percent.
pub const REPOSITORY_PERCENT: u32 = 75;

/// People that are served one after another while programs wait.
pub const PEOPLE_IN_A_ROW: u32 = 4;

/// Those of one tenant.
pub const WAITING_OF_TENANT: usize = 128;

/// What a turned-away client is told to wait, in seconds.
pub const RETRY_AFTER_SECONDS: u64 = 5;

/// Wrong passwords for one account from one address in a [`THROTTLE_WINDOW`].
pub const FAILED_SIGN_INS: u32 = 10;

/// Wrong passwords from one address in a [`THROTTLE_WINDOW`].
pub const FAILED_SIGN_INS_OF_ADDRESS: u32 = 100;

/// How long wrong passwords count.
pub const THROTTLE_WINDOW: Duration = Duration::from_secs(300);

/// Addresses and accounts whose wrong passwords are remembered.
pub const THROTTLED: usize = 20_000;

/// How many items a page of a listing has unless told otherwise.
pub const PAGE_DEFAULT: u32 = 30;

/// How many items a page of a listing has at most.
pub const PAGE_MAX: u32 = 50;

/// The largest file that is sent raw, in bytes.
pub const RAW_FILE_BYTES: u64 = 32 << 20;

/// Pieces of an archive that may wait for a slow client, 64 KiB each at most.
pub const ARCHIVE_PIECES: usize = 8;

/// How hard archives are compressed, 0 to 9: git's own level.
pub const ARCHIVE_LEVEL: u32 = 6;

/// The most bytes of a request that brings files.
pub const FILES_JSON_BYTES: usize = 32 << 20;

/// Records of repositories that one answer reads from the storage at a time.
pub const RECORDS_READ: usize = 8;
