//! GitHub's GraphQL API, on a forge in memory.

mod engine;
pub(crate) mod fixture;
mod git;
mod lists;
mod mutations;
mod objects;
mod pull_mutations;
mod reviewing;
mod sample;
mod script;
mod walk;
