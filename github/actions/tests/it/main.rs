//! Tests of GitHub's routes for Actions, checks, deployments and code scanning.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod artifacts;
mod checks;
mod code_scanning;
mod deployments;
mod runs;
mod settings;
mod site;
mod workflows;
