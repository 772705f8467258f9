//! GitHub's GraphQL API, on a forge in memory.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod engine;
mod fixture;
mod lists;
mod objects;
mod sample;
mod walk;
