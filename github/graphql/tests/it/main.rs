//! GitHub's GraphQL API, on a forge in memory.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod engine;
mod fixture;
mod git;
mod lists;
mod mutations;
mod objects;
mod pull_mutations;
mod sample;
mod script;
mod walk;
