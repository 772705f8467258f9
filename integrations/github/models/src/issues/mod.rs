//! The models of issues, pull requests and reviews, and the translation of issue searches.
//!
//! Loaders check no access. The viewer decides only which forks, teams and memberships are shown.

mod comment;
mod errors;
mod issue;
mod planning;
mod pull;
mod reactions;
mod review;
mod search;

use github_core::Context;
use review_merge::Merger;
use serde::Serialize;

pub use comment::{IssueComment, plain_text};
pub use errors::{merge_error, pull_error};
pub use issue::{Issue, LOCK_REASONS, known_lock_reason, lock_reason};
pub use planning::{Label, Milestone};
pub use pull::{PullRequest, ReviewRequests};
pub use review::{Review, ReviewComment};
pub use search::{IssueSearch, find_login, parse_sort};

/// Returns the use cases for one request. As on GitHub, a title has no effect on being a draft.
pub fn services(cx: &Context, merger: &Merger) -> Merger {
    let mut merger = merger.clone();
    let tracker = &mut merger.reviews.pulls.tracker;
    *tracker = tracker.with_base(cx.base()).with_plain_titles();
    merger
}

/// A member of `_links`.
#[derive(Clone, Debug, Serialize)]
struct Link {
    href: String,
}

impl Link {
    fn new(href: &str) -> Self {
        Self {
            href: href.to_owned(),
        }
    }
}
