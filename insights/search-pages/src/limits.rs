//! The limits of the site's search.

use std::time::Duration;

/// The most characters of a query.
pub(crate) const QUERY_CHARS: usize = 1000;
/// The most words and qualifiers of a query.
pub(crate) const QUERY_TERMS: usize = 32;
/// The results on a page of one kind.
pub(crate) const PAGE_ROWS: u32 = 20;
/// The results of each kind in the overview and in suggestions.
pub(crate) const PREVIEW_ROWS: u32 = 4;
/// The matching lines of each file in the overview.
pub(crate) const PREVIEW_LINES: usize = 3;
/// The members of an organisation among whom people are searched.
pub(crate) const SEARCHED_MEMBERS: u32 = 2000;

/// How much history a search reads, since commits have no index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HistoryLimits {
    /// The most repositories, of which the last pushed come first.
    pub(crate) repositories: u32,
    /// The most commits, which the repositories share equally.
    pub(crate) commits: usize,
    /// The time after which unfinished repositories are left out.
    pub(crate) time: Duration,
}

/// The limits of the page of commits.
pub(crate) const FULL_HISTORY: HistoryLimits = HistoryLimits {
    repositories: 30,
    commits: 300_000,
    time: Duration::from_secs(20),
};
/// The limits of the overview and the side bar, which every search waits for.
pub(crate) const RECENT_HISTORY: HistoryLimits = HistoryLimits {
    repositories: 5,
    commits: 5000,
    time: Duration::from_secs(3),
};
/// The histories that one search reads at a time.
pub(crate) const CONCURRENT_HISTORIES: usize = 3;
/// The most matching commits of a repository.
pub(crate) const COMMIT_MATCHES: usize = 1000;
/// The fewest digits that are taken as the start of a commit's id.
pub(crate) const ID_DIGITS: usize = 4;
