//! The limits of this crate.

use std::time::Duration;

pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The longest `@REF`, owner or repository name.
pub(crate) const NAME_BYTES: usize = 255;
/// The time after which a tag or a branch is resolved on the upstream again.
pub(crate) const REF_LIFETIME: Duration = Duration::from_secs(10 * 60);
/// The largest list of an upstream repository's refs.
pub(crate) const ADVERTISEMENT_BYTES: u64 = 32 << 20;
/// The time in which the upstream must report whether it has a repository.
pub(crate) const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest archive from the upstream.
pub(crate) const ARCHIVE_BYTES: u64 = 256 << 20;
/// The time for its download.
pub(crate) const ARCHIVE_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The most that is unpacked of an archive to find a workflow.
pub(crate) const UNPACKED_BYTES: u64 = 512 << 20;
/// The time after which an unused archive is removed.
pub(crate) const ARCHIVE_LIFETIME: Duration = Duration::from_secs(30 * DAY.as_secs());
/// The time for which an imported archive counts as used, because it cannot be downloaded again.
pub(crate) const IMPORTED_USE: Duration = Duration::from_secs(3650 * DAY.as_secs());
/// The total of cached archives, above which the least recently used are removed.
pub(crate) const CACHE_BYTES: u64 = 20 << 30;
/// The time between those removals.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(6 * 60 * 60);
/// The rows that one batch changes.
pub(crate) const BATCH_ROWS: usize = 100;

/// The size of packs above which a repository is not downloaded only to look for an action.
pub(crate) const INDEXED_BYTES: u64 = 64 << 20;
/// The characters that are kept of an action's name, of its description and of a search.
pub(crate) const TEXT_CHARS: usize = 300;
/// The words of a search.
pub(crate) const SEARCH_WORDS: usize = 8;
/// The days for which uses are counted.
pub(crate) const USAGE_DAYS: u64 = 30;
/// The actions whose uses a frontend holds in memory.
pub(crate) const PENDING_COUNTS: usize = 100_000;

/// The time for which an ID token is valid.
pub(crate) const ID_TOKEN_LIFETIME: Duration = Duration::from_secs(5 * 60);
/// The longest audience of an ID token.
pub(crate) const AUDIENCE_BYTES: usize = 1024;
