//! Tests of retention, export, import and replication, on forges in memory.

#![allow(clippy::unwrap_used, reason = "a test fails at the first error")]

mod bundles;
mod harness;
mod pages;
mod replication;
mod retention;
