//! GitHub's GraphQL API, on a forge in memory.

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
