//! GitHub's REST routes of repositories, their git data, branches and releases.

mod branches;
mod commits;
mod contents;
mod git;
mod limits;
mod protection;
mod releases;
mod repositories;
mod request;
mod search;

use github_core::Routes;
use review_protection::Protection;
use review_pulls::Pulls;

pub use protection::{apply_protection, requires_reviews};
pub use releases::release_routes;
pub use search::code_search_routes;

/// Returns all routes but those of releases and of code search. Creating git objects needs the module `GitData`.
pub fn routes(pulls: &Pulls, protection: &Protection) -> Routes {
    branches::routes()
        .merge(protection::routes())
        .with(pulls.clone())
        .with(protection.clone())
        .merge(commits::routes())
        .merge(contents::routes())
        .merge(git::routes())
        .merge(repositories::routes())
        .merge(search::routes())
}
