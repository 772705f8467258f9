//! Tests of retention, export, import and replication, on forges in memory.

#![allow(clippy::unwrap_used, reason = "a test fails at the first error")]

mod builds;
mod bundles;
mod harness;
mod keys;
mod pages;
mod promotion;
mod replication;
mod retention;
