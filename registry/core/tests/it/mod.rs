//! The registry's core, with a made-up package type, tested through its Rust and REST APIs.

mod deletion;
mod harness;
mod organizations;
mod rest;
mod visibility;
