//! Fixed limits.

use std::time::Duration;

/// The most refs of one push event that become activities.
pub(crate) const REFS_PER_PUSH: usize = 10;

/// The most commits stored with a push.
pub(crate) const COMMITS_PER_PUSH: usize = 5;

/// The number of a push's commits at which counting stops.
pub(crate) const COUNTED_COMMITS: usize = 1000;

/// The most characters stored of a commit's subject, a name or a title.
pub(crate) const TEXT_CHARS: usize = 200;

/// How often old activity is deleted.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// The activities on one page.
pub(crate) const FEED_ROWS: u32 = 20;

/// The repositories and the organisations in the dashboard's side bar.
pub(crate) const SIDEBAR_ROWS: u32 = 10;
