//! The runner: it fetches jobs from a server and runs their steps.

pub mod daemon;
pub mod job;
