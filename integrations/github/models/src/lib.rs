//! GitHub's JSON models of issues, pull requests, commits, releases and checks.

pub mod alerts;
pub mod commit;
pub mod diff;
pub mod issues;
pub mod release;
pub mod repository_search;
pub mod rules;
