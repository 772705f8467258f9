//! Fixed limits. Limits that an operator may change are settings instead.

use std::time::Duration;

/// How long what git-lfs-authenticate gives stands for a key, and how long clients are told that
/// links of LFS last.
pub const LFS_GRANT_LIFE: Duration = Duration::from_secs(3600);

/// The least bytes of a part in which a large file is sent, but for the last. Each costs some writes
/// to the repository's group and the facts.
pub const LFS_PART_BYTES: u64 = 16 << 20;

/// The most parts of a large file: those of a longer one are longer.
pub const LFS_PARTS: u64 = 100;

/// Lines of a request of LFS over SSH, before what follows it.
pub const LFS_ARGUMENTS: usize = 32;

/// The maximum lifetime of a pack URI. Each is valid for at least half of it.
pub const PACK_URI_LIFETIME: Duration = Duration::from_secs(3600);

/// How long a pack stays readable after its URI was issued, even if it is replaced.
pub const PACK_PIN_DURATION: Duration = Duration::from_secs(600);

/// The maximum number of packs pinned for their URIs.
pub const MAX_PINNED_PACKS: usize = 32;

/// How long HTTP caches may keep the response for a pack URI.
pub const PACK_URI_MAX_AGE: Duration = Duration::from_secs(600);

/// Locks on one page.
pub const LFS_LOCK_PAGE: u32 = 100;

/// The number of bytes of a rejected SSH push that are read and discarded, so that the client
/// finishes sending and reads the report.
pub const DRAINED_PACK_BYTES: u64 = 256 << 20;

/// How long the nonce for a signed push is valid: long enough to find the key and type its
/// passphrase.
pub const NONCE_LIFETIME: Duration = Duration::from_secs(600);

/// The maximum number of arguments of `git archive --remote`.
pub const ARCHIVE_ARGUMENTS: usize = 256;

/// The maximum total size of those arguments.
pub const ARCHIVE_ARGUMENT_BYTES: usize = 64 << 10;

/// The most LFS pointers that the new commits of one push may add.
pub const PUSHED_LFS_POINTERS: usize = 1_000_000;

/// The most characters of a path in the refusal of a push.
pub const SHOWN_PATH_CHARS: usize = 300;
