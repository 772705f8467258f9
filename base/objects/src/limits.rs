//! Bounds of what a call takes.

use std::time::Duration;

/// The least bytes that a part of an upload has, but for the last: what S3 asks for.
pub const MIN_PART_BYTES: usize = 5 << 20;

/// How long a connection may take to come about.
pub const CONNECT: Duration = Duration::from_secs(5);

/// How long one request may take, answer included.
pub const REQUEST: Duration = Duration::from_secs(30);

/// The same for who has time: 32 MiB take so long on a line of 1 Mbit/s.
pub const LONG_REQUEST: Duration = Duration::from_secs(5 * 60);
