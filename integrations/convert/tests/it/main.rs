//! Integration tests. They check what converted workflows do, by evaluating them with the forge's own parser.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod bitbucket;
mod conformance;
mod fuzz;
mod gitlab;
mod input;
mod support;
