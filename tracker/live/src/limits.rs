//! Fixed limits.

use std::time::Duration;

/// The most topics of one stream.
pub const TOPICS: usize = 8;

/// The most streams on one frontend of an account, or of the signed-out visitors at one address.
pub const STREAMS_PER_USER: usize = 16;

/// Streams may take one in this many connections, in all and of each address.
pub(crate) const CONNECTION_SHARE: usize = 2;

/// The most streams that query the database at once.
pub(crate) const CONCURRENT_CHECKS: usize = 8;

/// The pause after each read of the changes.
pub(crate) const READ_PAUSE: Duration = Duration::from_millis(100);

/// The interval at which changes are read without a wake-up, which may be lost.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The least time between two checks of one stream.
pub(crate) const CHECK_PAUSE: Duration = Duration::from_millis(250);

/// The interval of the pings that show proxies and clients that a quiet stream is alive.
pub(crate) const HEARTBEAT: Duration = Duration::from_secs(25);

/// How long a change is remembered. A page that was away for an hour refreshes in any case.
pub const RETENTION: Duration = Duration::from_secs(24 * 3600);
