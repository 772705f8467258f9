//! Commits, comparisons and merges.

mod compare;
mod list;
mod merge;
mod show;

use github_core::Routes;

pub(crate) use list::{Addresses, filtered_log};
pub(crate) use show::no_commit;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/commits", list::list)
        .get("/repos/{owner}/{repo}/commits/{*ref}", show::show)
        .get(
            "/repos/{owner}/{repo}/commits/{commit_sha}/comments",
            show::comments,
        )
        .get(
            "/repos/{owner}/{repo}/compare/{*basehead}",
            compare::compare,
        )
        .post("/repos/{owner}/{repo}/merges", merge::merge)
        .post(
            "/repos/{owner}/{repo}/merge-upstream",
            merge::merge_upstream,
        )
}
