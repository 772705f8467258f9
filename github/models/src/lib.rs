//! GitHub's JSON models of issues, pull requests, commits, releases and checks.

pub mod issues;
