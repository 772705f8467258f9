//! GitHub's REST routes of issues, pull requests and reviews.
//!
//! The routes of issues use the permission extractors of `tracker-api`, so on a pull request they need
//! the permission for pull requests and not that for issues.

mod api;
mod assignees;
mod comments;
mod events;
mod input;
mod issues;
mod labels;
mod lists;
mod media;
mod milestones;
mod pulls;
mod reactions;

use github_core::Routes;
use review_merge::Merger;

/// Returns the routes.
pub fn routes(merger: &Merger) -> Routes {
    Routes::new()
        .merge(assignees::routes())
        .merge(comments::routes())
        .merge(events::routes())
        .merge(issues::routes())
        .merge(labels::routes())
        .merge(lists::routes())
        .merge(milestones::routes())
        .merge(pulls::routes())
        .merge(reactions::routes())
        .with(merger.reviews.pulls.tracker.with_plain_titles())
        .with(merger.clone())
}
