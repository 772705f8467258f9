//! GitHub's JSON models of issues, pull requests, commits, releases and checks.

pub mod issues;
pub mod release;
