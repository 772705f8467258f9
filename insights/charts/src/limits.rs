//! The bounds of reports and of the index.

use std::time::Duration;

/// The longest period, and the days for which commits and complexity are kept.
pub(crate) const MAX_DAYS: u64 = 366;
/// The most repositories of an organisation that count: those with the latest pushes.
pub(crate) const MAX_REPOSITORIES: u64 = 1000;
/// The most values that medians are computed from. Beyond that they come from an even sample.
pub(crate) const MEDIAN_SAMPLE: u64 = 10_000;
/// The issues, pull requests and runs in a period from which their figures are cached.
pub(crate) const CACHED_FROM: u64 = 10_000;
/// The time for which they are cached.
pub(crate) const CACHE_LIFE: Duration = Duration::from_secs(300);
/// The most reports that a frontend caches.
pub(crate) const CACHED_REPORTS: usize = 256;
/// The most downloaded packages, among whose versions the most downloaded are found.
pub(crate) const RANKED_PACKAGES: u64 = 1000;
/// The most contributors or package versions that are listed.
pub(crate) const LISTED: usize = 20;
/// The most author addresses that are matched with accounts.
pub(crate) const MATCHED_AUTHORS: u64 = 500;

/// The most commits of a repository that are read.
pub(crate) const MAX_COMMITS: usize = 200_000;
/// The most authors of one day. The commits of further ones count as those of one unnamed author.
pub(crate) const AUTHORS_PER_DAY: usize = 1000;
/// The most bytes of an author's name or address.
pub(crate) const AUTHOR_BYTES: usize = 200;
/// The latest days that each get a sample of complexity. Earlier weeks get one each.
pub(crate) const DAILY_SAMPLE_DAYS: u64 = 31;
/// The most source files that are parsed for one sample.
pub(crate) const FILES_PER_SAMPLE: usize = 20_000;
/// The most bytes of those files.
pub(crate) const BYTES_PER_SAMPLE: u64 = 128 << 20;
/// The size above which a source file is left out.
pub(crate) const SOURCE_FILE_BYTES: u64 = 1 << 20;
/// The number of parsed files after which the job starts no further sample, and yields to other jobs.
pub(crate) const FILES_PER_ROUND: usize = 1000;
/// The time limit for reading commits, and that for measuring complexity.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(270);

/// The time between searches for repositories that have changed.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(600);
/// The most repositories that one search queues. Their jobs are spread over the interval.
pub(crate) const SWEEP_REPOSITORIES: u32 = 200;
