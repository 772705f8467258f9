//! A forge that serves package types, real clients to run against it, and the tests that every type passes.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]
#![expect(clippy::print_stdout, reason = "a skipped test prints its reason")]
#![expect(missing_docs, reason = "the shared tests are described by their names")]

pub mod fuzz;
pub mod harness;
pub mod suite;
