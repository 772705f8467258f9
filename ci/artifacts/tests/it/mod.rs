//! Integration tests.

mod actions;
mod artifacts;
mod caches;
mod clients;
mod quota;
mod runner;
mod support;
