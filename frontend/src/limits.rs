//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// The size limit of a request head, and of the read buffer.
pub const HTTP_BUFFER_BYTES: usize = 128 << 10;

/// The most header fields of a request.
pub const HTTP_HEADERS: usize = 100;

/// The size limit of an HTTP/2 request head, as RFC 9113 counts it.
pub const HTTP2_HEADER_BYTES: u32 = 32 << 10;

/// Concurrent requests per HTTP/2 connection.
pub const HTTP2_REQUESTS: u32 = 100;

/// Bytes of an HTTP/2 response that are buffered for its client, plus one chunk.
pub const HTTP2_UNSENT_BYTES: usize = 128 << 10;

/// The idle time after which an HTTP/2 client is pinged.
pub const HTTP2_IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// HTTP/2 requests that a client may reset before the response, beyond as many as it completes.
pub const ABANDONED_REQUESTS: u64 = 200;

/// The time limit of a TLS handshake.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The interval at which the TLS certificate is checked for renewal.
pub const CERTIFICATE_EVERY: Duration = Duration::from_secs(10);

/// Over-limit connections that get an error response at once; further ones are just closed.
pub const REFUSALS: usize = 32;

/// How long a client may take to send a request's head; also how long an idle
/// connection is kept.
pub const HEADER_TIMEOUT: Duration = Duration::from_secs(60);

/// The time within which a client must read some of a pending response.
pub const STALL_WINDOW: Duration = Duration::from_secs(120);

/// How long `/readyz` waits for the storage.
pub const READY_TIMEOUT: Duration = Duration::from_secs(2);

/// The interval at which modules write values gathered in memory.
pub const FLUSH_INTERVAL: Duration = Duration::from_secs(60);

/// The time between log messages while a module's migrations run.
pub const MIGRATION_REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// How often the disk budget is divided again.
pub(crate) const DISK_INTERVAL: Duration = Duration::from_secs(1);
