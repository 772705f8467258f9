//! Tests of retention, export, import and replication, on forges in memory.

mod builds;
mod bundles;
mod caches;
mod harness;
mod in_use;
mod keys;
mod pages;
mod promotion;
mod replication;
mod retention;
