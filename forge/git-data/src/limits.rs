//! Fixed limits on pending objects.

use std::time::Duration;

/// How long an object waits for a ref.
pub const LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// The most pending objects of one repository.
pub const MAX_PENDING_OBJECTS: u64 = 20_000;

/// The most bytes of pending objects of one repository. A ref update holds them in memory.
pub const MAX_PENDING_BYTES: u64 = 128 << 20;

/// The most objects that one request creates. Their rows must fit in one batch.
pub const MAX_NEW_OBJECTS: usize = 4_000;

/// The most entries of a tree, or parents of a commit, that one request names.
pub const MAX_ENTRIES: usize = 20_000;

/// The longest chain of pending objects that is followed. Each link costs a query.
pub const MAX_DEPTH: usize = 2_000;

/// The most bytes of pending objects that a request loads without a permit for downloads.
pub const SMALL_OVERLAY_BYTES: u64 = 4 << 20;
