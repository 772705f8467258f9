//! Check runs, check suites and commit statuses.

mod context;
mod input;
mod runs;
mod statuses;
mod suites;

use axum::extract::Path;
use ci_engine::Engine;
use github_core::Routes;

/// The id of a check run or a suite, after the owner and the repository.
type IdPath = Path<(String, String, i64)>;

/// A commit, a branch or a tag, after the owner and the repository.
type RefPath = Path<(String, String, String)>;

/// Returns the routes of checks and statuses.
pub fn check_routes(engine: &Engine) -> Routes {
    let path = |rest: &str| format!("/repos/{{owner}}/{{repo}}/{rest}");
    let run = |rest: &str| path("check-runs/{check_run_id}") + rest;
    let suite = |rest: &str| path("check-suites/{check_suite_id}") + rest;
    Routes::new()
        .post(&path("check-runs"), runs::create)
        .get(&run(""), runs::show)
        .patch(&run(""), runs::update)
        .get(&run("/annotations"), runs::annotations)
        .post(&run("/rerequest"), runs::rerequest)
        .post(&path("check-suites"), suites::create)
        .get(&suite(""), suites::show)
        .get(&suite("/check-runs"), runs::list_for_suite)
        .post(&suite("/rerequest"), suites::rerequest)
        .get(&path("commits/{*ref}/check-runs"), runs::list_for_ref)
        .get(&path("commits/{*ref}/check-suites"), suites::list)
        .get(&path("commits/{*ref}/status"), statuses::combined)
        .get(&path("commits/{*ref}/statuses"), statuses::list)
        // GitHub no longer describes this route, but `statuses_url` leads to it.
        .get(&path("statuses/{*sha}"), statuses::list)
        .post(&path("statuses/{*sha}"), statuses::create)
        .with(engine.clone())
}
