//! Limits of the package API and pages.

use std::time::Duration;

use platform_db::Slice;

/// The files or dependencies that are shown with one version.
pub(crate) const VERSION_ITEMS: Slice = Slice {
    limit: 1024,
    offset: 0,
};

/// The most spellings of a package's name under which its dependents are found.
pub(crate) const MAX_SPELLINGS: u32 = 100;

/// The most packages that are considered as targets for the links of a version's dependencies.
pub(crate) const MAX_DEPENDENCY_TARGETS: u32 = 2048;

/// The most files of a site or an owner whose storage is measured within a request. A job measures larger ones.
pub(crate) const LARGE_SITE_ROWS: u64 = 8000;

/// The age of a large site's statistics from which a request has them measured again.
pub(crate) const STATISTICS_REFRESH: Duration = Duration::from_secs(10 * 60);

/// The age from which they are measured again without a request.
pub(crate) const STATISTICS_LIFE: Duration = Duration::from_secs(6 * 3600);

/// The interval at which the job checks that age.
pub(crate) const STATISTICS_INTERVAL: Duration = Duration::from_secs(3600);

/// The owners or packages whose space one query returns.
pub(crate) const SPACE_QUERY_ROWS: usize = 9000;

/// The owners or packages whose space one statement stores, which keeps it below the limit on parameters.
pub(crate) const SPACE_INSERT_ROWS: usize = 200;

/// The batches of the purge job that one run of a reclaim does.
pub(crate) const RECLAIM_PURGE_BATCHES: u32 = 64;

/// The shortest and the longest pause while a reclaim waits for a backup or for the storage nodes.
pub(crate) const RECLAIM_POLL: (Duration, Duration) =
    (Duration::from_secs(1), Duration::from_secs(60));

/// How long it waits for either.
pub(crate) const RECLAIM_PATIENCE: Duration = Duration::from_secs(24 * 3600);

/// How long a page waits for checksums that are computed on first request.
pub(crate) const CHECKSUM_WAIT: Duration = Duration::from_secs(2);
