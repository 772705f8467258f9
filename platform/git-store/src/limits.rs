//! Fixed limits. Limits that an operator may change are settings instead.

use std::time::Duration;

use storage_node_api::limits::MAX_PACKS;

/// The number of repositories whose refs and open packs are kept in memory.
pub const OPEN_REPOSITORIES: usize = 256;

/// The objects of idle open repositories. The pack indexes take 32 bytes of memory for each.
pub const OPEN_OBJECTS: u64 = 16 << 20;

/// The number of recently used repositories that keep their readers, which hold up to 64 MiB each.
pub const REPOSITORIES_WITH_READERS: usize = 8;

/// The number of entries in the repository name cache.
pub const CACHED_NAMES: usize = 4096;

/// The number of repositories for which a process remembers that HEAD needs no repair.
pub const CHECKED_HEADS: usize = 100_000;

/// The number of parts of an oversized Raft command that are committed concurrently.
pub const CONCURRENT_STAGED_PARTS: usize = 16;

/// The total number of refs cached in memory, over all repositories.
pub const CACHED_REFS: usize = 1_000_000;

/// The number of packs of one repository that are downloaded concurrently.
pub const CONCURRENT_PACK_DOWNLOADS: usize = 4;

/// The size from which a pack is served while it is still downloading.
pub const MIN_STREAMED_PACK_BYTES: u64 = 8 << 20;

/// The highest fetch concurrency at which packs are served while still downloading. Each such fetch
/// can block two of the 512 threads of the blocking pool, which also writes the downloads. With
/// more fetches, the readers could occupy every thread and deadlock.
pub const MAX_STREAMING_FETCHES: u32 = 128;

/// How often an unchanged repository is checked for new derived files.
pub const ARTEFACTS_REFRESH_INTERVAL: Duration = Duration::from_secs(60);

/// How often the derived files of a repository in use are verified.
pub const ARTEFACTS_VERIFY_INTERVAL: Duration = Duration::from_secs(600);

/// Commit-graph and bitmaps are rebuilt once the objects that they do not cover reach both this
/// number and a quarter of the covered ones. Fewer objects are cheap to walk.
pub const MIN_UNCOVERED_OBJECTS: u64 = 5_000;

/// The number of attempts to store a push. An attempt fails if a garbage collection cycle or a
/// cluster map change invalidates its upload session.
pub const PUSH_ATTEMPTS: u32 = 4;

/// The most steps of one repair. It needs four, and more if the repository changes meanwhile.
pub const REPAIR_ROUNDS: u32 = 8;

/// The delay before a push or maintenance is retried: long enough for most nodes to learn of the
/// change that expired the session.
pub const RETRY_DELAY: Duration = Duration::from_millis(150);

/// How long after a linearizable permission check a stale read may confirm it. Later rechecks are
/// linearizable again.
pub const AUTHORIZATION_MAX_AGE: Duration = Duration::from_secs(1);

/// The maximum size of the ref commands in one Raft entry. More are staged in parts.
pub const COMMAND_PART_BYTES: usize = 24 << 10;

/// The maximum number of a parent's commits advertised to clients that push to a fork, so that they
/// need not send them.
pub const MAX_ALTERNATE_TIPS: usize = 64;

/// The maximum number of ref updates of one push that are applied to the cached refs. After a
/// larger push the refs are read again.
pub const MAX_CACHED_REF_UPDATES: usize = 256;

/// The maximum total size of a push's options.
pub const PUSH_OPTION_BYTES: usize = 8 << 10;

/// The most new commits that the checks of one push examine. Each takes about 300 bytes.
pub const NEW_COMMITS: usize = 2_000_000;

/// The bytes of changed files that the checks of one push share. Further commits are compared again
/// for each check.
pub const SHARED_CHANGE_BYTES: usize = 64 << 20;

/// The length of a frontend's maintenance queue. A repository that does not fit is queued when it
/// is next opened.
pub const MAINTENANCE_QUEUE_LENGTH: usize = 1024;

/// The number of attempts to maintain a repository that keeps changing.
pub const MAINTENANCE_ATTEMPTS: u32 = 4;

/// The duration of the lease on a repository's maintenance. A run that takes longer may be
/// duplicated by another frontend; only one of the two takes effect.
pub const MAINTENANCE_LEASE: Duration = Duration::from_secs(600);

/// The maximum number of packs that one Raft entry replaces.
pub const MAX_REPLACED_PACKS: usize = 512;

/// The most repacks of one purge: enough to merge the longest pack list, and to retry.
pub const DROP_ROUNDS: usize = 2 * MAX_PACKS as usize / MAX_REPLACED_PACKS;

/// The number of attempts to commit one repack of a purge between pushes.
pub const DROP_COMMIT_ATTEMPTS: u32 = 16;

/// The time limit for a purge's search through all objects of a repository.
pub const PURGE_SCAN_TIMEOUT: Duration = Duration::from_hours(6);

/// After a geometric repack, each pack has this many times the objects of all smaller packs
/// together.
pub const GEOMETRIC_FACTOR: u32 = 2;

/// The number of attempts to download a repository's packs, which can be replaced during the
/// download.
pub const LIST_ATTEMPTS: u32 = 3;

/// The number of attempts to make a server-side commit while others push to the same branch.
pub const WRITE_ATTEMPTS: u32 = 5;

/// The time limit for building a server-side commit, not counting its push.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

/// The largest pack that one server-side change copies from another repository, in bytes.
pub const MAX_COPIED_PACK_BYTES: usize = 128 << 20;

/// The maximum number of merge conflicts listed in an error message.
pub const SHOWN_CONFLICTS: usize = 20;

/// The time limit for reading and comparing objects for one request. Some results, such as the
/// number of commits of a path, take minutes on a very large repository and are then cached.
pub const READ_TIMEOUT: Duration = Duration::from_secs(10 * 60);
