//! Integration tests.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod action;
mod calls;
mod conformance;
mod expression;
mod filter;
mod matrix;
mod node;
mod parse;
