//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// How long what git-lfs-authenticate gives stands for a key, and how long clients are told that
/// links of LFS last.
pub const LFS_GRANT_LIFE: Duration = Duration::from_secs(3600);

/// How long who comes back to an upload waits until what came before is kept.
pub const LFS_TAKE_OVER: Duration = Duration::from_secs(10);

/// The least bytes of a part in which a large file is sent, but for the last. Each costs some writes
/// to the repository's group and the facts.
pub const LFS_PART_BYTES: u64 = 16 << 20;

/// The most parts of a large file: those of a longer one are longer.
pub const LFS_PARTS: u64 = 100;

/// Lines of a request of LFS over SSH, before what follows it.
pub const LFS_ARGUMENTS: usize = 32;

/// How long the address of a stored pack lasts at most; half of it at least.
pub const PACK_LINK_LIFE: Duration = Duration::from_secs(3600);

/// How long a pack whose address was given out stays readable after another took its place.
pub const PACK_HELD: Duration = Duration::from_secs(600);

/// Packs that are held so.
pub const PACKS_HELD: usize = 32;

/// How long caches on the way may keep what is there.
pub const PACK_LINK_CACHED: Duration = Duration::from_secs(600);

/// Locks on one page.
pub const LFS_LOCK_PAGE: u32 = 100;

/// So much of a refused push is read away over SSH, so that the client gets to
/// reading the report.
pub const DRAINED_PACK_BYTES: u64 = 256 << 20;

/// How long after a server told what is to be signed a signed push may come: time to find the key,
/// and to type its passphrase.
pub const NONCE_LIFE: Duration = Duration::from_secs(600);

/// Words of `git archive --remote`.
pub const ARCHIVE_ARGUMENTS: usize = 256;

/// Their bytes.
pub const ARCHIVE_ARGUMENT_BYTES: usize = 64 << 10;
