//! Limits and intervals.

use std::time::Duration;

/// The largest file whose content is searched.
pub(crate) const MAX_FILE_BYTES: u64 = git_services::limits::SEARCHED_BYTES;

/// The time after which a search returns what it has found.
pub(crate) const SEARCH_TIME: Duration = Duration::from_secs(3);

/// The most searches that run at once on a frontend.
pub(crate) const CONCURRENT_SEARCHES: u32 = 4;

/// The longest wait of a search for a permit.
pub(crate) const QUEUE_TIME: Duration = Duration::from_secs(10);

/// The most files or definitions on a page.
pub(crate) const MAX_PAGE_ITEMS: u32 = 200;

/// The default and the largest number of matching lines of a file in the REST API.
pub(crate) const DEFAULT_LINES: usize = 10;
pub(crate) const MAX_LINES: usize = 100_000;

/// The most lines before and after a matching line.
pub(crate) const MAX_CONTEXT_LINES: usize = 10;

/// The most repositories whose state a search reads linearizably, and that it waits for.
pub(crate) const FEW_REPOSITORIES: usize = 10;

/// How long searches wait for a repository, from the first one that did.
pub(crate) const INDEXING_WAIT: Duration = Duration::from_millis(1500);

/// How long a search waits to learn of recent pushes.
pub(crate) const REFRESH_TIME: Duration = Duration::from_secs(1);

/// How often the push feed is read after a change, and how long that may take.
pub(crate) const FEED_INTERVAL: Duration = Duration::from_secs(3);

/// The time without a successful read of the feed after which no repository counts as current.
pub(crate) const FEED_MAX_AGE: Duration =
    platform_db::IDLE_FEED_INTERVAL.saturating_add(Duration::from_secs(15));

/// The most groups whose feeds are read at once.
pub(crate) const CONCURRENT_FEEDS: usize = 16;

/// The most events in one read of a feed.
pub(crate) const FEED_PAGE: u32 = 128;

/// How often the list of repositories is compared with the index.
pub(crate) const LIST_INTERVAL: Duration = Duration::from_secs(60);

/// The most repositories in one read of the database.
pub(crate) const LIST_PAGE: usize = 5000;

/// The text, the files and the time after which a transaction is written. A push waits for one.
pub(crate) const BATCH_BYTES: usize = 2 << 20;
pub(crate) const BATCH_FILES: usize = 2000;
pub(crate) const BATCH_TIME: Duration = Duration::from_secs(2);

/// The share of the size limit that repositories may fill when they are first indexed. The rest is
/// for their updates.
pub(crate) const NEW_REPOSITORIES_PERCENT: u64 = 90;

/// The delay after a repository's first failure. It doubles up to [`MAX_RETRY_DELAY`].
pub(crate) const MIN_RETRY_DELAY: Duration = Duration::from_secs(5);

/// The longest such delay, and the one for a repository that did not fit.
pub(crate) const MAX_RETRY_DELAY: Duration = Duration::from_secs(3600);

/// How often a frontend checks whether the snapshot must be replaced.
pub(crate) const SNAPSHOT_CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// The age at which a snapshot is replaced if a repository was deleted since.
pub(crate) const SNAPSHOT_MIN_AGE: Duration = Duration::from_secs(3600);

/// The age at which it is replaced if anything has changed since.
pub(crate) const SNAPSHOT_MAX_AGE: Duration = Duration::from_secs(24 * 3600);

/// The bytes of a snapshot that are read from its file at once.
pub(crate) const SNAPSHOT_READ_BYTES: usize = 1 << 20;
