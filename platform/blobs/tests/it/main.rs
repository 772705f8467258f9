//! Tests of the blob service on in-memory storage with a simulated clock.

#![expect(clippy::unwrap_used, reason = "test helpers fail by panicking")]

mod cache;
mod collect;
mod convert;
mod probe;
mod serve;
mod sessions;
mod store;
mod unreadable;
mod world;
mod written;
