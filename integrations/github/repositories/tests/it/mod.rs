//! Tests of the routes through HTTP and real git.

mod branches;
mod code_search;
mod commits;
mod contents;
pub(crate) mod fixture;
mod git;
mod properties;
mod releases;
mod repositories;
