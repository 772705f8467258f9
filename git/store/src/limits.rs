//! Fixed limits. Those that an operator may change are settings.

use std::time::Duration;

/// Requests of a kind that may wait for their turn, of people and of programs
/// each.
pub const WAITING: usize = 256;

/// Repositories whose refs and open packs are kept in memory.
pub const OPEN_REPOSITORIES: usize = 256;

/// Names of repositories of which it is remembered what they stand for.
pub const KNOWN_NAMES: usize = 4096;

/// How many parts of what is too long for one entry are committed at a time.
pub const STAGED_AT_ONCE: usize = 16;

/// Refs of all repositories that are kept in memory together.
pub const CACHED_REFS: usize = 1_000_000;

/// Packs of one repository that are fetched at the same time.
pub const PACKS_FETCHED: usize = 4;

/// Packs of so many bytes or more are read while they are fetched.
pub const EARLY_PACK_BYTES: u64 = 8 << 20;

/// Fetches at a time with which packs are read while they are fetched. Each may wait on two threads
/// of the 512 that there are for what blocks, and what is fetched is written by one of those too: with
/// more, all might wait for what nobody is left to write.
pub const EARLY_READERS: u32 = 128;

/// How long it is before somebody looks again whether more is derived from the packs of a repository
/// that does not change.
pub const ARTEFACTS_AGE: Duration = Duration::from_secs(60);

/// Commit-graph and bitmaps are made anew when they do not cover so many objects, and a quarter more
/// than they do. What is less is walked over in no time.
pub const UNCOVERED_OBJECTS: u64 = 5_000;

/// How often a push is stored again because the storage's collector or map
/// moved on meanwhile.
pub const PUSH_ATTEMPTS: u32 = 4;

/// How long to wait before a push is stored again: until most nodes have heard
/// what made its session too old.
pub const PUSH_PAUSE: Duration = Duration::from_millis(150);

/// A push whose rights were read no longer ago than this, as new as everything
/// acknowledged before, has them read again from the nearest replica; a longer
/// one as new as that again.
pub const AUTHORIZATION_MAX_AGE: Duration = Duration::from_secs(1);

/// The most bytes of ref commands in one entry; more are staged in parts.
pub const COMMAND_PART_BYTES: usize = 24 << 10;

/// Commits of a fork's origin that are named to those who push to the fork, so that they need not
/// send them.
pub const LENT_TIPS: usize = 64;

/// Refs of one push that a frontend changes in its own list; after longer ones it reads the list again.
pub const FOLLOWED_COMMANDS: usize = 256;

/// The most bytes of the push options of one push.
pub const PUSH_OPTION_BYTES: usize = 8 << 10;

/// Repositories that wait for maintenance by one frontend; further ones are asked for again when
/// they are next opened.
pub const MAINTENANCE_WAITING: usize = 1024;

/// How often maintenance of one repository begins again because it changed meanwhile.
pub const MAINTENANCE_ATTEMPTS: u32 = 4;

/// How long a frontend has a repository's maintenance to itself. One that takes longer may be done
/// twice, and of the two one counts.
pub const MAINTENANCE_LEASE: Duration = Duration::from_secs(600);

/// The most packs that one entry replaces.
pub const REPLACED_PACKS: usize = 512;

/// After maintenance each pack has so many times the objects of all smaller ones.
pub const GEOMETRIC_FACTOR: u32 = 2;

/// How often a pack list is read again because its packs were replaced while they were fetched.
pub const LIST_ATTEMPTS: u32 = 3;

/// How often a change is made anew because others push to the same branch.
pub const WRITE_ATTEMPTS: u32 = 5;

/// How long it may take to make a change, without pushing it.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

/// Conflicts that a client is told.
pub const SHOWN_CONFLICTS: usize = 20;

/// How long a page or a request may have objects read and compared for it. What is found once is kept, such
/// as how many commits a path has: on a very large repository that takes minutes.
pub const LONGEST_WORK: Duration = Duration::from_secs(10 * 60);
