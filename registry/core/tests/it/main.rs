//! The registry's core, with a made-up package type, tested through its Rust and REST APIs.

#![allow(clippy::unwrap_used, reason = "a test fails at the first error")]

mod deletion;
mod harness;
mod organizations;
mod rest;
mod visibility;
