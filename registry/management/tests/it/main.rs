//! Tests through the HTTP interface.

#![allow(clippy::unwrap_used, reason = "a test fails at the first error")]

mod api;
mod harness;
mod linking;
mod pages;
mod registries;
mod storage;
