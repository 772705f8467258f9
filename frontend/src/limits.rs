//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// The most bytes of the head of a request, and of what is read ahead of its
/// body.
pub const HTTP_BUFFER_BYTES: usize = 128 << 10;

/// The most header fields of a request.
pub const HTTP_HEADERS: usize = 100;

/// The most bytes of the head of a request over HTTP/2, as RFC 9113 counts them.
pub const HTTP2_HEADER_BYTES: u32 = 32 << 10;

/// Requests that one connection of HTTP/2 may have under way.
pub const HTTP2_REQUESTS: u32 = 100;

/// Bytes of an answer over HTTP/2 that may wait for its client, beside the piece
/// that is added when there is room.
pub const HTTP2_UNSENT_BYTES: usize = 128 << 10;

/// A client of HTTP/2 that sends nothing for this long is asked whether it is
/// there.
pub const HTTP2_IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Requests over HTTP/2 that a client may take back before they are answered,
/// beside as many as it lets be answered.
pub const ABANDONED_REQUESTS: u64 = 200;

/// How long a client may take to agree on encryption.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// How often it is looked whether the certificate of HTTPS was renewed.
pub const CERTIFICATE_EVERY: Duration = Duration::from_secs(10);

/// Connections over the limit of their address that are told so at the same
/// time; further ones are closed without a word.
pub const REFUSALS: usize = 32;

/// How long a client may take to send a request's head; also how long an idle
/// connection is kept.
pub const HEADER_TIMEOUT: Duration = Duration::from_secs(60);

/// Within this long a client must take something of an answer that waits for it.
pub const STALL_WINDOW: Duration = Duration::from_secs(120);

/// How long `/readyz` waits for the storage.
pub const READY_TIMEOUT: Duration = Duration::from_secs(2);

/// How often last-used times are written, sessions swept and unfinished
/// repositories taken up.
pub const FLUSH_INTERVAL: Duration = Duration::from_secs(60);

/// The pause between attempts to migrate while the cluster is being upgraded.
pub const MIGRATION_RETRY: Duration = Duration::from_millis(500);

/// How long a request waits for pending migrations, which covers a single node's own upgrade.
pub const MIGRATION_WAIT: Duration = Duration::from_secs(5);
